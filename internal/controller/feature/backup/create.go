package backup

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/remote"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/restoring"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// keyNameSuffix is the property that contains the suffix of backup names.
const keyNameSuffix = "BackupShipping/S3KeySuffix"

// create takes a snapshot, or uses an existing snapshot, and queues it for upload to a remote.
func create(tx *model.Tx, r *route.Request, in *v1.BackupCreate) ([]v1.ApiCallRc, error) {
	rem, err := findS3Remote(tx.World, r.Param("remote"))
	if err != nil {
		return nil, err
	}
	id, rcs, err := Start(tx, Spec{Resource: in.RscName, Remote: rem, Snapshot: in.SnapName, Node: in.NodeName,
		Incremental: in.Incremental == nil || *in.Incremental})
	r.Operation = id
	return rcs, err
}

// Spec describes a new backup.
type Spec struct {
	Resource string
	Remote   *model.Remote
	// Snapshot is taken if it is empty or does not exist. Node is the preferred sender, if any.
	Snapshot, Node string
	Incremental    bool
	// Schedule and Retries are those of model.Transfer, for the run of a schedule.
	Schedule string
	Retries  int
	// To is the destination in a cluster. It is nil for a bucket.
	To *model.Destination
}

// Start adds the transfer for a new backup, and returns the ID of its operation.
func Start(tx *model.Tx, spec Spec) (id string, _ []v1.ApiCallRc, _ error) {
	d, err := apicall.FindDefinition(tx.World, spec.Resource)
	if err := cmp.Or(err, remote.CheckWritable(spec.Remote, false)); err != nil {
		return "", nil, err
	}
	t := &model.Transfer{
		ID:            tx.NewUUID(),
		Kind:          model.TransferBackup,
		Remote:        spec.Remote.Name,
		Definition:    d.Name,
		Snapshot:      spec.Snapshot,
		PreferredNode: spec.Node,
		Incremental:   spec.Incremental,
		Phase:         model.TransferQueued,
		Requested:     tx.Now,
		Schedule:      spec.Schedule,
		Retries:       spec.Retries,
		To:            spec.To,
	}
	if err := checkShippable(tx.World, d, spec.Node); err != nil {
		return "", nil, err
	}
	var out []v1.ApiCallRc
	s, exists := tx.Snapshots.Get(d.Name, spec.Snapshot)
	if err := checkSource(tx.World, t, s); err != nil {
		return "", nil, err
	}
	if spec.Snapshot == "" || !exists {
		if s, out, err = requestSnapshot(tx, t); err != nil {
			return "", nil, err
		}
	} else if f := checkAvailable(s); f != nil {
		return "", nil, f
	} else {
		t.Taken = s.DataTime()
	}
	// The pool renames of a schedule are not checked: they apply to many resources, each of which may use
	// only some of the pools.
	if t.To != nil && t.Schedule == "" {
		if err := restoring.CheckPoolRenames(s, t.To.Pools); err != nil {
			return "", nil, err
		}
	}
	t.Snapshot, t.SnapshotUUID = s.Name, s.UUID
	n := backupName(tx, t)
	t.Backup = n.ID()
	if t.To == nil {
		t.Objects = []string{ClaimKey(t)}
	}
	backingup.Start(tx, t)
	warnIfAllSuspect(tx, s)
	started := v1.ApiCallRc{
		RetCode: v1.Created,
		Message: fmt.Sprintf("Backup of resource '%s' to remote '%s' started.", d.Name, spec.Remote.Name),
		Details: "The snapshot is '" + s.Name + "' and the backup ID is '" + t.Backup + "'. See 'backup list " +
			spec.Remote.Name + "'.",
		ObjRefs: map[string]string{"RscDfn": d.Name, "Snapshot": s.Name, "Remote": spec.Remote.Name, "UUID": s.UUID},
	}
	return t.ID, append([]v1.ApiCallRc{started}, out...), nil
}

// checkSource rejects a backup of an unreplicated resource if the request does not specify a node, or if the
// snapshot is not on that node. s is nil if the snapshot has not been taken yet.
func checkSource(w *model.World, t *model.Transfer, s *model.SnapshotDefinition) error {
	nodes := replica.UnreplicatedNodes(w, t.Definition)
	if s != nil {
		nodes = replica.UnreplicatedSnapshotNodes(s)
	}
	if t.PreferredNode == "" && nodes != nil {
		option := "--node"
		if t.To != nil && t.Schedule == "" {
			option = "--source-node"
		}
		return replica.NodeRequiredError(t.Definition, nodes, option)
	}
	if s == nil || requiredNode(t, s) == "" {
		return nil
	}
	if n, ok := s.OnNode(t.PreferredNode); ok && n.Deleting == nil {
		return nil
	}
	return apierror.New(v1.FailNotFoundSnapshot, "Snapshot '%s' of resource '%s' is not on node '%s'.", s.Name,
		s.Definition, t.PreferredNode).
		Because("the resource is not replicated, so the snapshot on another node has different data").
		Fix("Specify a node that 'snapshot list -r %s' shows for it.", s.Definition).Ref("RscDfn", s.Definition)
}

// requestSnapshot requests a new snapshot for a backup.
func requestSnapshot(tx *model.Tx, t *model.Transfer) (*model.SnapshotDefinition, []v1.ApiCallRc, error) {
	n := t.Snapshot
	for at := tx.Now; n == ""; at = at.Add(time.Second) {
		// Snapshot names have a resolution of one second.
		if _, used := tx.Snapshots.Get(t.Definition, backupmanifest.SnapshotName(at)); !used {
			n = backupmanifest.SnapshotName(at)
		}
	}
	want := v1.Snapshot{ResourceName: t.Definition, Name: n}
	if t.Schedule == periodicSchedule || replica.UnreplicatedNodes(tx.World, t.Definition) != nil {
		want.Nodes = []string{t.PreferredNode}
	}
	_, notes, err := snapshot.Request(tx, want, t.ID)
	if err != nil {
		return nil, nil, err
	}
	t.OwnsSnapshot, t.Phase = true, model.TransferPreparing
	s, _ := tx.Snapshots.Get(t.Definition, n)
	return s, notes, nil
}

// backupName returns a name that is unique among the backups of the resource.
func backupName(tx *model.Tx, t *model.Transfer) backupmanifest.Name {
	n := backupmanifest.Name{Resource: t.Definition, Time: t.Snapshot, Suffix: tx.Props()[keyNameSuffix]}
	plain := backupmanifest.Name{Resource: t.Definition, Time: t.Snapshot}
	_, nameIsTimestamp := backupmanifest.ParseManifestKey(plain.ManifestKey())
	if !nameIsTimestamp || !t.OwnsSnapshot {
		n.Time, n.Snapshot = backupmanifest.SnapshotName(tx.Now), t.Snapshot
	}
	return n
}

// checkAvailable rejects a snapshot that is not available on any node.
func checkAvailable(s *model.SnapshotDefinition) error {
	if s.Deleting == nil && s.Group == "" && slices.ContainsFunc(s.Nodes, func(n model.SnapshotNode) bool {
		return n.Created != nil && n.Deleting == nil
	}) {
		return nil
	}
	return apierror.New(v1.FailNotFoundSnapshot, "Snapshot '%s' of resource '%s' cannot be backed up.",
		s.Name, s.Definition).
		Because("it has not been taken, or is being deleted").
		Fix("See 'snapshot list', or omit the snapshot name to take a new snapshot.").Ref("RscDfn", s.Definition).
		Ref("Snapshot", s.Name)
}

// checkShippable returns an error unless the replica on the given node can be shipped. If node is empty, any
// shippable replica is sufficient.
func checkShippable(w *model.World, d *model.Definition, node string) error {
	if node != "" {
		r, ok := w.Resources.Get(d.Name, node)
		if !ok {
			return apicall.NotFound(v1.FailNotFoundResource, describe.ResourceName(d.Name, node), "RscDfn", d.Name,
				"Node", node)
		}
		if reason := unshippableReason(w, r); reason != "" {
			return unshippableError(d.Name, reason).Ref("Node", r.Node)
		}
		return nil
	}
	lastReason := "it has no diskful replica"
	for r := range w.Resources.Under(d.Name) {
		if r.Diskless != model.Diskful || r.Deleting != nil {
			continue
		}
		reason := unshippableReason(w, r)
		if reason == "" {
			return nil
		}
		lastReason = reason
	}
	return unshippableError(d.Name, lastReason)
}

func unshippableError(definition, reason string) *apierror.Error {
	return apierror.New(v1.FailSnapshotsNotSupported, "Resource '%s' cannot be backed up.", definition).
		Because("%s", reason).
		Fix("Use storage pools of kind %s.", capability.Names(capability.Shippable|capability.Thin)).
		Ref("RscDfn", definition)
}

// unshippableReason returns why the data of a replica cannot be shipped, or "" if it can.
func unshippableReason(w *model.World, r *model.Resource) string {
	if r.Diskless != model.Diskful {
		return "it has no disk on node '" + r.Node + "'"
	}
	for _, v := range r.Volumes {
		if p, ok := w.Pools.Get(r.Node, v.Pool); !ok || !capability.Of(p.Kind).Has(capability.Shippable) {
			return fmt.Sprintf("volume %d on node '%s' is in storage pool '%s', whose kind does not support backups",
				v.Number, r.Node, v.Pool)
		}
	}
	return ""
}
