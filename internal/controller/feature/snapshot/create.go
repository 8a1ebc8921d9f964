package snapshot

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/protection"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// create takes a snapshot of one resource.
func create(tx *model.Tx, r *route.Request, body *v1.Snapshot) ([]v1.ApiCallRc, error) {
	in := *body
	in.ResourceName = r.Param("resource")
	return startSnapshots(tx, r, in)
}

// createMulti takes snapshots of several resources at the same point in time.
func createMulti(tx *model.Tx, r *route.Request, in *v1.CreateMultiSnapshotRequest) ([]v1.ApiCallRc, error) {
	if len(in.Snapshots) == 0 {
		return nil, apierror.New(v1.FailInvalidRequest, "The request specifies no snapshots.").
			Because("field 'snapshots' is empty").Fix("Specify at least one resource and a snapshot name.")
	}
	return startSnapshots(tx, r, in.Snapshots...)
}

func startSnapshots(tx *model.Tx, r *route.Request, snapshots ...v1.Snapshot) ([]v1.ApiCallRc, error) {
	r.Operation = tx.NewUUID()
	var out []v1.ApiCallRc
	for _, s := range snapshots {
		created, notes, err := request(tx, s, r.Operation, sourceOptions{acceptsStale: len(s.Nodes) > 0})
		if err != nil {
			return nil, err
		}
		out = append(append(out, created), notes...)
	}
	snapshotting.Start(tx, r.Operation, snapshots...)
	return out, nil
}

// Request records a snapshot that is to be taken. It fails if any required replica cannot be snapshotted. The
// notes are warnings about skipped nodes.
func Request(tx *model.Tx, in v1.Snapshot, group string) (created v1.ApiCallRc, notes []v1.ApiCallRc, err error) {
	return request(tx, in, group, sourceOptions{})
}

// sourceOptions widens the choice of replicas for a snapshot.
type sourceOptions struct {
	// isTemporary is set if the snapshot exists only while a clone is being created.
	isTemporary bool
	// acceptsStale is set if the snapshot preserves what the disks have, rather than the resource's latest data.
	acceptsStale bool
}

// request implements Request.
func request(
	tx *model.Tx, in v1.Snapshot, group string, opts sourceOptions,
) (created v1.ApiCallRc, notes []v1.ApiCallRc, err error) {
	d, err := apicall.FindDefinition(tx.World, in.ResourceName)
	if err != nil {
		return created, nil, err
	}
	if f := name.CheckSnapshot(in.Name); f != nil {
		return created, nil, f
	}
	if _, exists := tx.Snapshots.Get(d.Name, in.Name); exists {
		return created, nil, apicall.AlreadyExists(v1.FailExistsSnapshotDefinition,
			describe.SnapshotName(d.Name, in.Name)).
			Ref("RscDfn", d.Name).Ref("Snapshot", in.Name)
	}
	replicas, notes, err := sourceReplicas(tx.World, d, in.Nodes, opts)
	if err != nil {
		return created, nil, err
	}
	if replica.HasUnfinishedVolume(tx.World, d) {
		notes = append(notes, v1.ApiCallRc{RetCode: v1.MaskWarn,
			Message: "The new volume of resource '" + d.Name + "' is not included.",
			Cause:   "It is still being added, and has no data yet."})
	}
	s := snapshotting.Request(tx, d, in.Name, replicas)
	next := *s
	next.Group, next.Props = group, maps.Clone(s.Props)
	maps.Copy(next.Props, in.SnapshotDefinitionProps)
	next.Props[snapshotting.KeySequence] = s.Props[snapshotting.KeySequence]
	next.Nodes = slices.Clone(s.Nodes)
	for i, part := range next.Nodes {
		if r, _ := tx.Resources.Get(d.Name, part.Node); replica.MayHaveMissedWrites(tx.World, r) {
			next.Nodes[i].Suspicion = cmp.Or(part.Suspicion, model.SuspicionUnverified)
			notes = append(notes, v1.ApiCallRc{RetCode: v1.MaskWarn, Cause: causeNoQuorum,
				Message: "The snapshot on node '" + r.Node + "' may lack the latest writes."})
		}
	}
	tx.PutSnapshot(&next)
	return apicall.Created(describe.SnapshotName(d.Name, s.Name, nodesOf(replicas)...), s.UUID, "RscDfn", d.Name,
		"Snapshot", s.Name), notes, nil
}

func nodesOf(replicas []*model.Resource) []string {
	var out []string
	for _, r := range replicas {
		out = append(out, r.Node)
	}
	return out
}

// sourceReplicas returns the replicas to snapshot. If nodes are specified, all of their replicas must be
// usable. Otherwise it returns all usable replicas and a warning for each skipped replica.
func sourceReplicas(
	w *model.World, d *model.Definition, nodes []string, opts sourceOptions,
) ([]*model.Resource, []v1.ApiCallRc, error) {
	var out []*model.Resource
	var notes []v1.ApiCallRc
	if len(nodes) > 0 {
		for i, n := range nodes {
			if slices.ContainsFunc(nodes[:i], func(o string) bool { return model.Key(o) == model.Key(n) }) {
				continue // duplicate node name
			}
			if _, ok := w.Nodes.Get(n); !ok {
				return nil, nil, apicall.NotFound(v1.FailNotFoundNode, "node '"+n+"'", "Node", n)
			}
			r, ok := w.Resources.Get(d.Name, n)
			if !ok {
				return nil, nil, apicall.NotFound(v1.FailNotFoundResource, describe.ResourceName(d.Name, n), "RscDfn",
					d.Name, "Node", n)
			}
			if f := checkSource(w, r, opts); f != nil {
				return nil, nil, f
			}
			out = append(out, r)
		}
		return out, nil, nil
	}
	var firstErr *apierror.Error
	for r := range w.Resources.Under(d.Name) {
		if r.Diskless != model.Diskful || r.Deleting != nil {
			continue
		}
		f := checkSource(w, r, opts)
		if f == nil {
			out = append(out, r)
			continue
		}
		if replica.UnreplicatedNodes(w, d.Name) != nil {
			// No other disk has this data, so a snapshot without it would not protect the resource.
			return nil, nil, f
		}
		// An online node has the more specific cause.
		if firstErr == nil || (w.Online(r.Node) && !w.Online(firstErr.Refs["Node"])) {
			firstErr = f
		}
		rc := f.RC()
		rc.RetCode = rc.RetCode&^v1.MaskBitsType | v1.MaskWarn
		rc.Message = "The snapshot is taken without node '" + r.Node + "'. " + rc.Message
		notes = append(notes, rc)
	}
	switch {
	case len(out) > 0:
		return out, notes, nil
	case firstErr != nil:
		return nil, nil, firstErr
	}
	return nil, nil, apierror.New(v1.FailNotFoundResource, "Resource '%s' has no diskful replica.", d.Name).
		Because("a snapshot is taken of the storage of a diskful replica").
		Fix("Create a replica first.").Ref("RscDfn", d.Name)
}

// maxUsedPercent is the pool usage above which no snapshot is taken, because writes after a snapshot need
// additional space.
const maxUsedPercent = 98

// usedPercent returns the data or metadata usage of a pool, whichever is higher.
func usedPercent(st *model.PoolStatus) float64 {
	out := max(0, st.DataPercent, st.MetaPercent)
	if st.TotalKiB > 0 {
		out = max(out, 100*float64(st.TotalKiB-st.FreeKiB)/float64(st.TotalKiB))
	}
	return out
}

const causeNoQuorum = "the replica has no quorum, so other nodes may have newer data"

// checkSource returns the reason why a replica cannot be snapshotted now, or nil if it can.
func checkSource(w *model.World, r *model.Resource, opts sourceOptions) *apierror.Error {
	reject := func(code v1.Code, reason, fix string) *apierror.Error {
		return apierror.New(code, "Cannot take a snapshot of %s.", describe.ResourceName(r.Definition, r.Node)).
			Because("%s", reason).Fix("%s", fix).Ref("RscDfn", r.Definition).Ref("Node", r.Node)
	}
	if !w.Online(r.Node) {
		return reject(v1.FailNotConnected, "node '"+r.Node+"' is not online: "+describe.OfflineReason(w, r.Node),
			"Bring its satellite online.")
	}
	if reason := replica.CacheObstacle(w, r); reason != "" {
		return reject(v1.FailSnapshotsNotSupported, reason,
			"Snapshots need an active replica with WRITECACHE below DRBD, or with CACHE in the mode writethrough.")
	}
	if reason := snapshotting.UnsupportedReason(w, r, opts.isTemporary); reason != "" {
		return reject(v1.FailSnapshotsNotSupported, reason,
			"Use a storage pool of a kind that supports snapshots: "+capability.Names(capability.Snapshots)+".")
	}
	if slices.ContainsFunc(r.Volumes, func(v model.Volume) bool { return v.From != nil }) {
		return reject(v1.FailSnapshotNotUpToDate, "it is still being created from another snapshot",
			"Wait until 'operation list' shows that its clone or restore has ended.")
	}
	if model.HasLayer(r.Stack, v1.LayerTypeDrbd) && r.Inactive {
		return reject(v1.FailSnapshotNotUpToDate, "it is inactive, so DRBD cannot confirm that its data is up to date",
			"Run '"+replica.ActivateCommand(w, r)+"' first.")
	}
	if model.HasLayer(r.Stack, v1.LayerTypeDrbd) && !replica.IsUpToDate(w, r) {
		return reject(v1.FailSnapshotNotUpToDate, "its data is not up to date",
			"Wait until 'resource list' shows it as UpToDate.")
	}
	if !opts.acceptsStale && replica.MayHaveMissedWrites(w, r) {
		return reject(v1.FailSnapshotNotUpToDate, causeNoQuorum, "Reconnect its peers. To save this disk as it is, "+
			"run 'snapshot create "+r.Node+" "+r.Definition+" NAME'.")
	}
	if reason := snapshotting.FullCopyReason(w, r); reason != "" {
		if node := nodeUsing(w, r); node != "" {
			return reject(v1.FailInUse, "its pool takes snapshots by copying the whole volume ("+reason+"), "+
				"which needs the volume to be unused, but it is in use on node '"+node+"'",
				"Stop the application that uses it and repeat the command, or store such volumes on btrfs, "+
					"on xfs with reflink=1, or in a pool of another kind.")
		}
	}
	return checkPools(w, r, reject)
}

// checkPools returns the result of reject if a pool of a replica has failed or is full, and otherwise nil.
func checkPools(
	w *model.World, r *model.Resource, reject func(code v1.Code, reason, fix string) *apierror.Error,
) *apierror.Error {
	for _, v := range r.Volumes {
		st, ok := w.PoolStatus.Get(r.Node, v.Pool)
		if ok && st.Problem != nil {
			return reject(st.Problem.RetCode, st.Problem.Message+": "+st.Problem.Cause, st.Problem.Correction)
		}
		if ok && usedPercent(st) > maxUsedPercent {
			return reject(v1.FailNotEnoughFreeSpace,
				fmt.Sprintf("storage pool '%s' is %.0f %% full, and writes after a snapshot need additional space",
					v.Pool, usedPercent(st)), "Extend the pool, or delete old snapshots.")
		}
	}
	return nil
}

// nodeUsing returns a node that uses the data of a replica, or "".
func nodeUsing(w *model.World, r *model.Resource) string {
	for _, o := range replica.Replicas(w, r.Definition) {
		sameData := r.DRBD != nil || o.Node == r.Node
		if sameData && replica.MayBeInUse(w, o) {
			return o.Node
		}
	}
	return ""
}

// modify changes the properties of a snapshot.
func modify(tx *model.Tx, r *route.Request, in *v1.SnapshotModify) ([]v1.ApiCallRc, error) {
	rd, snap := r.Param("resource"), r.Param("snapshot")
	s, ok := tx.Snapshots.Get(rd, snap)
	if !ok {
		return nil, apicall.NotFound(v1.FailNotFoundSnapshot, describe.SnapshotName(rd, snap), "RscDfn", rd,
			"Snapshot", snap)
	}
	for key := range in.OverrideProps {
		if strings.EqualFold(key, snapshotting.KeySequence) {
			return nil, apierror.New(v1.FailInvalidProp, "Property '%s' of a snapshot cannot be set.", key).
				Because("it determines the order of a resource's snapshots").Fix("Omit the property.")
		}
	}
	props, out, err := apicall.ModifyProps(prop.Snapshot, s.Props, in.OverrideProps, in.DeleteProps,
		in.DeleteNamespaces)
	if err != nil {
		return nil, err
	}
	if protection.IsSet(props) && !protection.IsSet(s.Props) && isTransient(tx.World, s) {
		return nil, apierror.New(v1.FailInUse, "Cannot protect snapshot '%s' of resource '%s'.", s.Name, s.Definition).
			Because("it is being deleted, or a running operation may delete it").
			Fix("Wait for the operation; see 'operation list'.")
	}
	next := *s
	next.Props = props
	tx.PutSnapshot(&next)
	return append([]v1.ApiCallRc{
		apicall.Modified(describe.SnapshotName(s.Definition, s.Name), s.UUID, "RscDfn", s.Definition,
			"Snapshot", s.Name),
	}, out...), nil
}

// isTransient reports whether a snapshot is being deleted, or is used by work that may delete it when it ends.
func isTransient(w *model.World, s *model.SnapshotDefinition) bool {
	if t, ok := w.TargetOf(s.Definition); ok && t.Deleting != nil {
		return true
	}
	return s.Deleting != nil || snapshotting.IsTemporary(w, s) || checkDeletable(w, s, nil) != nil
}
