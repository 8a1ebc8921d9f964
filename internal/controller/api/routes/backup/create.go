package backup

import (
	"fmt"
	"slices"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/resourcedefinition"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/snapshot"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/restoring"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// keySuffix is the property with the text after the names of backups.
const keySuffix = "BackupShipping/S3KeySuffix"

// create takes a snapshot, or uses one that there is, and queues it for a remote.
func create(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	rem, err := bucket(tx.World, r)
	if err != nil {
		return nil, err
	}
	return order(tx, r, rem, r.Body.(*v1.BackupCreate), &model.Transfer{})
}

// order stores a backup that is to be made. like has what is known of it already: the run of a
// schedule, or what another cluster makes of it.
func order(tx *model.Tx, r *routes.Request, rem *model.Remote, in *v1.BackupCreate, like *model.Transfer) ([]v1.ApiCallRc, error) {
	d, err := resourcedefinition.Find(tx.World, in.RscName)
	if err != nil {
		return nil, err
	}
	t := &model.Transfer{ID: tx.NewUUID(), Kind: model.TransferBackup, Remote: rem.Name, Definition: d.Name, Snapshot: in.SnapName,
		PreferredNode: in.NodeName, Incremental: in.Incremental == nil || *in.Incremental, Phase: model.TransferQueued, Requested: tx.Now, Schedule: like.Schedule, Retries: like.Retries, To: like.To}
	if err := nodeAble(tx.World, d, in.NodeName); err != nil {
		return nil, err
	}
	var out []v1.ApiCallRc
	s, there := tx.Snapshots.Get(d.Name, in.SnapName)
	if err := checkSource(tx.World, t, s); err != nil {
		return nil, err
	}
	if in.SnapName == "" || !there {
		if s, out, err = taken(tx, r, t); err != nil {
			return nil, err
		}
	} else if f := whole(s); f != nil {
		return nil, f
	} else {
		t.Taken = s.DataTime()
	}
	// A schedule's renames apply to many resources, each of which may use only some of the pools.
	if t.To != nil && t.Schedule == "" {
		if err := restoring.CheckRenamed(s, t.To.Pools); err != nil {
			return nil, err
		}
	}
	t.Snapshot, t.SnapshotUUID = s.Name, s.UUID
	n := backupName(tx, t)
	t.Backup = n.ID()
	if t.To == nil {
		t.Objects = []string{Claim(t)}
	}
	tx.PutTransfer(t)
	began := v1.ApiCallRc{RetCode: v1.Created, Message: fmt.Sprintf("Backup of resource '%s' to remote '%s' began.", d.Name, rem.Name),
		Details: "Its snapshot is '" + s.Name + "', its id '" + t.Backup + "'. See 'backup list " + rem.Name + "'.",
		ObjRefs: map[string]string{"RscDfn": d.Name, "Snapshot": s.Name, "Remote": rem.Name, "UUID": s.UUID}}
	return append([]v1.ApiCallRc{began}, out...), nil
}

// checkSource refuses a backup of unreplicated disks that does not say which disk is meant, or whose
// snapshot is not of that disk. s is nil if the snapshot is yet to be taken.
func checkSource(w *model.World, t *model.Transfer, s *model.SnapshotDefinition) error {
	nodes := replica.Unreplicated(w, t.Definition)
	if s != nil {
		nodes = replica.UnreplicatedSnapshot(s)
	}
	if t.PreferredNode == "" && nodes != nil {
		option := "--node"
		if t.To != nil && t.Schedule == "" {
			option = "--source-node"
		}
		return replica.NodeRequired(t.Definition, nodes, option)
	}
	if s == nil || own(t, s) == "" {
		return nil
	}
	if n, ok := s.On(t.PreferredNode); ok && n.Deleting == nil {
		return nil
	}
	return apierror.New(v1.FailNotFoundSnapshot, "Snapshot '%s' of resource '%s' is not on node '%s'.", s.Name,
		s.Definition, t.PreferredNode).
		Because("the resource is not replicated, so the snapshot on another node has different data").
		Fix("Name a node that 'snapshot list -r %s' shows for it.", s.Definition).Ref("RscDfn", s.Definition)
}

// taken has a new snapshot taken for a backup.
func taken(tx *model.Tx, r *routes.Request, t *model.Transfer) (*model.SnapshotDefinition, []v1.ApiCallRc, error) {
	n := t.Snapshot
	for at := tx.Now; n == ""; at = at.Add(time.Second) {
		// Names have whole seconds.
		if _, used := tx.Snapshots.Get(t.Definition, backupmanifest.SnapshotName(at)); !used {
			n = backupmanifest.SnapshotName(at)
		}
	}
	r.TakeSnapshots = tx.NewUUID()
	want := v1.Snapshot{ResourceName: t.Definition, Name: n}
	if t.Schedule == periodic || replica.Unreplicated(tx.World, t.Definition) != nil {
		want.Nodes = []string{t.PreferredNode}
	}
	_, notes, err := snapshot.Order(tx, want, r.TakeSnapshots)
	if err != nil {
		return nil, nil, err
	}
	t.OwnsSnapshot, t.Phase = true, model.TransferPreparing
	id, definition := t.ID, t.Definition
	r.Then = func(tx *model.Tx, _ *routes.Request) ([]v1.ApiCallRc, error) {
		if t, ok := tx.Transfers.Get(definition, id); ok && t.Phase == model.TransferPreparing {
			next := *t
			next.Phase = model.TransferQueued
			tx.PutTransfer(&next)
		}
		return nil, nil
	}
	r.Undo = func(tx *model.Tx) error {
		t, ok := tx.Transfers.Get(definition, id)
		if !ok || t.Phase != model.TransferPreparing {
			return nil
		}
		if s, ok := tx.Snapshots.Get(definition, t.Snapshot); ok && s.UUID == t.SnapshotUUID {
			snapshotting.Abort(tx, s)
		}
		tx.DeleteTransfer(t)
		return nil
	}
	s, _ := tx.Snapshots.Get(t.Definition, n)
	return s, notes, nil
}

// backupName is a name that no other backup of the resource has.
func backupName(tx *model.Tx, t *model.Transfer) backupmanifest.Name {
	n := backupmanifest.Name{Resource: t.Definition, Time: t.Snapshot, Suffix: tx.Props()[keySuffix]}
	if _, stamped := backupmanifest.ParseManifestKey(backupmanifest.Name{Resource: t.Definition, Time: t.Snapshot}.ManifestKey()); !stamped || !t.OwnsSnapshot {
		n.Time, n.Snapshot = backupmanifest.SnapshotName(tx.Now), t.Snapshot
	}
	return n
}

// whole refuses a snapshot that is not there on any node.
func whole(s *model.SnapshotDefinition) error {
	if s.Deleting == nil && s.Group == "" && slices.ContainsFunc(s.Nodes, func(n model.SnapshotNode) bool { return n.Created != nil && n.Deleting == nil }) {
		return nil
	}
	return apierror.New(v1.FailNotFoundSnapshot, "Snapshot '%s' of resource '%s' cannot be backed up.", s.Name, s.Definition).
		Because("it has not been taken, or is being deleted").Fix("See 'snapshot list'. Without a name a new one is taken.").Ref("RscDfn", s.Definition).Ref("Snapshot", s.Name)
}

// nodeAble refuses resources of which no copy can be shipped, and a wanted node without one.
func nodeAble(w *model.World, d *model.Definition, wanted string) error {
	if wanted != "" {
		r, ok := w.Resources.Get(d.Name, wanted)
		if !ok {
			return apicall.NotFound(v1.FailNotFoundResource, describe.ResourceName(d.Name, wanted), "RscDfn", d.Name, "Node", wanted)
		}
		if why := cannotShip(w, r); why != "" {
			return unable(d.Name, why).Ref("Node", r.Node)
		}
		return nil
	}
	first := "it has no replica with a disk"
	for r := range w.Resources.Under(d.Name) {
		if r.Diskless != model.Diskful || r.Deleting != nil {
			continue
		}
		why := cannotShip(w, r)
		if why == "" {
			return nil
		}
		first = why
	}
	return unable(d.Name, first)
}

func unable(definition, why string) *apierror.Error {
	return apierror.New(v1.FailSnapshotsNotSupported, "Resource '%s' cannot be backed up.", definition).Because("%s", why).
		Fix("Use storage pools of kind %s.", capability.Names(capability.Shippable|capability.Thin)).Ref("RscDfn", definition)
}

// cannotShip says why the data of a replica cannot be shipped; empty where it can.
func cannotShip(w *model.World, r *model.Resource) string {
	if r.Diskless != model.Diskful {
		return "it has no disk on node '" + r.Node + "'"
	}
	for _, v := range r.Volumes {
		if p, ok := w.Pools.Get(r.Node, v.Pool); !ok || !capability.Of(p.Kind).Has(capability.Shippable) {
			return fmt.Sprintf("volume %d on node '%s' is in storage pool '%s', whose kind cannot be shipped", v.Number, r.Node, v.Pool)
		}
	}
	return ""
}
