package snapshot

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/resourcedefinition"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// create takes a snapshot of one resource.
func create(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	in := *r.Body.(*v1.Snapshot)
	in.ResourceName = r.Param("resource")
	r.TakeSnapshots = tx.NewUUID()
	created, notes, err := Order(tx, in, r.TakeSnapshots)
	return append([]v1.ApiCallRc{created}, notes...), err
}

// createMulti takes snapshots of several resources at the same moment.
func createMulti(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	in := r.Body.(*v1.CreateMultiSnapshotRequest)
	if len(in.Snapshots) == 0 {
		return nil, apierror.New(v1.FailInvalidRequest, "No snapshots are asked for.").
			Because("field 'snapshots' is empty").Fix("Name at least one resource and the snapshot's name.")
	}
	r.TakeSnapshots = tx.NewUUID()
	var out []v1.ApiCallRc
	for _, s := range in.Snapshots {
		created, notes, err := Order(tx, s, r.TakeSnapshots)
		if err != nil {
			return nil, err
		}
		out = append(append(out, created), notes...)
	}
	return out, nil
}

// Order stores what snapshot is to be taken; nothing is taken where any part is impossible.
// The notes are about nodes that are left out.
func Order(tx *model.Tx, in v1.Snapshot, group string) (created v1.ApiCallRc, notes []v1.ApiCallRc, err error) {
	d, err := resourcedefinition.Find(tx.World, in.ResourceName)
	if err != nil {
		return created, nil, err
	}
	if f := name.CheckSnapshot(in.Name); f != nil {
		return created, nil, f
	}
	if _, taken := tx.Snapshots.Get(d.Name, in.Name); taken {
		return created, nil, apicall.Exists(v1.FailExistsSnapshotDefinition, describe.SnapshotName(d.Name, in.Name)).Ref("RscDfn", d.Name).Ref("Snapshot", in.Name)
	}
	replicas, notes, err := sources(tx.World, d, in.Nodes)
	if err != nil {
		return created, nil, err
	}
	s := snapshotting.Request(tx, d, in.Name, replicas)
	next := *s
	next.Group, next.Props = group, maps.Clone(s.Props)
	maps.Copy(next.Props, in.SnapshotDefinitionProps)
	next.Props[snapshotting.KeySequence] = s.Props[snapshotting.KeySequence]
	tx.PutSnapshot(&next)
	return apicall.Created(describe.SnapshotName(d.Name, s.Name, nodesOf(replicas)...), s.UUID, "RscDfn", d.Name, "Snapshot", s.Name), notes, nil
}

func nodesOf(replicas []*model.Resource) []string {
	var out []string
	for _, r := range replicas {
		out = append(out, r.Node)
	}
	return out
}

// sources are the replicas of which a snapshot is taken: those on the nodes asked for, all of
// which must be able to, or all good ones. What is left out is told.
func sources(w *model.World, d *model.Definition, nodes []string) ([]*model.Resource, []v1.ApiCallRc, error) {
	var out []*model.Resource
	var notes []v1.ApiCallRc
	if len(nodes) > 0 {
		for i, n := range nodes {
			if slices.ContainsFunc(nodes[:i], func(o string) bool { return model.Key(o) == model.Key(n) }) {
				continue // it was named twice
			}
			r, ok := w.Resources.Get(d.Name, n)
			if !ok {
				return nil, nil, apicall.NotFound(v1.FailNotFoundResource, describe.ResourceName(d.Name, n), "RscDfn", d.Name, "Node", n)
			}
			if f := unfit(w, r); f != nil {
				return nil, nil, f
			}
			out = append(out, r)
		}
		return out, nil, nil
	}
	var first *apierror.Error
	for r := range w.Resources.Under(d.Name) {
		if r.Diskless != model.Diskful || r.Deleting != nil {
			continue
		}
		f := unfit(w, r)
		if f == nil {
			out = append(out, r)
			continue
		}
		if replica.Unreplicated(w, d.Name) != nil {
			// No other disk has this data, so a snapshot without it would not protect the resource.
			return nil, nil, f
		}
		if first == nil {
			first = f
		}
		rc := f.RC()
		rc.RetCode = rc.RetCode&^v1.MaskBitsType | v1.MaskWarn
		rc.Message = "The snapshot is taken without node '" + r.Node + "'. " + rc.Message
		notes = append(notes, rc)
	}
	switch {
	case len(out) > 0:
		return out, notes, nil
	case first != nil:
		return nil, nil, first
	}
	return nil, nil, apierror.New(v1.FailNotFoundResource, "Resource '%s' has no replica with a disk.", d.Name).
		Because("a snapshot is taken of the storage of a replica").Fix("Create a replica first.").Ref("RscDfn", d.Name)
}

// fullPercent is the fill of a thin pool beyond which no snapshot is taken: what is written
// afterwards needs new space.
const fullPercent = 98

// filled is how full a pool is, in percent: its data or its metadata.
func filled(st *model.PoolStatus) float64 {
	out := max(0, st.DataPercent, st.MetaPercent)
	if st.TotalKiB > 0 {
		out = max(out, 100*float64(st.TotalKiB-st.FreeKiB)/float64(st.TotalKiB))
	}
	return out
}

// unfit says why no snapshot can be taken of a replica now; nil where it can.
func unfit(w *model.World, r *model.Resource) *apierror.Error {
	bad := func(code v1.Code, why, fix string) *apierror.Error {
		return apierror.New(code, "No snapshot can be taken of %s.", describe.ResourceName(r.Definition, r.Node)).
			Because("%s", why).Fix("%s", fix).Ref("RscDfn", r.Definition).Ref("Node", r.Node)
	}
	if !w.Online(r.Node) {
		return bad(v1.FailNotConnected, "node '"+r.Node+"' is not online: "+describe.OfflineReason(w, r.Node), "Bring its satellite back, or name other nodes.")
	}
	if why := snapshotting.UnsupportedReason(w, r); why != "" {
		return bad(v1.FailSnapshotsNotSupported, why, "Use a storage pool whose kind takes snapshots: "+capability.Names(capability.Snapshots)+".")
	}
	if model.HasLayer(r.Stack, v1.LayerTypeDrbd) && !replica.IsUpToDate(w, r) {
		return bad(v1.FailSnapshotNotUptodate, "its data is not up to date", "Wait until 'resource list' shows it as UpToDate, or name other nodes.")
	}
	if why := snapshotting.FullCopyReason(w, r); why != "" {
		if by := user(w, r); by != "" {
			return bad(v1.FailInUse, "all its data would have to be copied while nobody writes, and it is in use on node '"+by+"' ("+why+")",
				"Stop what uses it and repeat the command; or keep such volumes on btrfs, on xfs made with reflink=1, or in a pool of another kind.")
		}
	}
	for _, v := range r.Volumes {
		st, ok := w.PoolStatus.Get(r.Node, v.Pool)
		if ok && st.Problem != nil {
			return bad(st.Problem.RetCode, st.Problem.Message+": "+st.Problem.Cause, st.Problem.Correction)
		}
		if ok && filled(st) > fullPercent {
			return bad(v1.FailNotEnoughFreeSpace, fmt.Sprintf("storage pool '%s' is %.0f %% full, and what is written after a snapshot needs new space",
				v.Pool, filled(st)), "Extend the pool, or delete old snapshots.")
		}
	}
	return nil
}

// user is a node that uses the data of a replica; empty for none.
func user(w *model.World, r *model.Resource) string {
	for _, o := range replica.Replicas(w, r.Definition) {
		shared := r.DRBD != nil || o.Node == r.Node
		if shared && (replica.IsInUse(w, o) || snapshotting.MayBePrimary(w, o)) {
			return o.Node
		}
	}
	return ""
}

// modify changes the properties of a snapshot.
func modify(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	rd, snap := r.Param("resource"), r.Param("snapshot")
	s, ok := tx.Snapshots.Get(rd, snap)
	if !ok {
		return nil, apicall.NotFound(v1.FailNotFoundSnapshot, describe.SnapshotName(rd, snap), "RscDfn", rd, "Snapshot", snap)
	}
	in := r.Body.(*v1.SnapshotModify)
	for key := range in.OverrideProps {
		if strings.EqualFold(key, snapshotting.KeySequence) {
			return nil, apierror.New(v1.FailInvalidProp, "Property '%s' of a snapshot cannot be set.", key).
				Because("it orders the snapshots of a resource").Fix("Leave it out.")
		}
	}
	props, out, err := apicall.ModifyProps(prop.Snapshot, s.Props, in.OverrideProps, in.DeleteProps, in.DeleteNamespaces)
	if err != nil {
		return nil, err
	}
	next := *s
	next.Props = props
	tx.PutSnapshot(&next)
	return append([]v1.ApiCallRc{apicall.Modified(describe.SnapshotName(s.Definition, s.Name), s.UUID, "RscDfn", s.Definition, "Snapshot", s.Name)}, out...), nil
}
