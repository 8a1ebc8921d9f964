// Package rollback is the flow by which a resource goes back to one of its snapshots:
//
//  1. A safety snapshot keeps what is there.
//  2. All replicas are removed.
//  3. Replicas are made from the snapshot on the nodes that hold it; other replicas sync from them.
//  4. The safety snapshot goes once all new replicas have their data.
//
// Replicas on nodes that are away get their successors when the nodes are back. Until then
// nothing holds the rest up.
//
// Invariant: an accepted rollback takes effect, waits with a stored reason, or is recorded as failed.
// The safety snapshot is deleted only when a replica that was created from a snapshot is complete.
package rollback

import (
	"cmp"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/definition"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/restoring"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Check says why a resource cannot be taken back to a snapshot now; nil where it can.
func Check(w *model.World, d *model.Definition, s *model.SnapshotDefinition) error {
	if d.Deleting != nil || d.Rollback != nil {
		return refused(d, s, v1.FailInUse, "a deletion or another rollback of the resource is under way", "Wait until it is done; 'explain resource "+d.Name+"' says what it waits for.")
	}
	if err := restoring.CheckVolumes(s, d); err != nil {
		return err
	}
	parts, _, err := restoring.Holders(w, s, nil)
	if err != nil {
		return err
	}
	for _, n := range parts {
		if _, err := restoring.StackFor(s, d, n); err != nil {
			return err
		}
	}
	placed := false
	for r := range w.Resources.Under(d.Name) {
		placed = true
		if err := checkReplica(w, d, s, r); err != nil {
			return err
		}
	}
	if !placed {
		return refused(d, s, v1.FailNotFoundResource, "the resource is on no node", "Use 'snapshot resource restore' to make it anew.")
	}
	if !slices.ContainsFunc(parts, func(n model.SnapshotNode) bool {
		r, ok := w.Resources.Get(d.Name, n.Node)
		return ok && r.Diskless == model.Diskful
	}) {
		return withoutDisk(d, s, parts)
	}
	return nil
}

// withoutDisk refuses a snapshot that no replica would be made from: all would begin empty.
func withoutDisk(d *model.Definition, s *model.SnapshotDefinition, parts []model.SnapshotNode) error {
	return refused(d, s, v1.FailNotFoundResource, "the snapshot is on "+describe.NodeNames(restoring.Nodes(parts))+", where the resource has no replica with a disk",
		"Create a replica there first; or restore the snapshot into a new resource.")
}

func refused(d *model.Definition, s *model.SnapshotDefinition, code v1.Code, why, fix string) *apierror.Fault {
	return apierror.New(code, "Resource '%s' is not taken back to snapshot '%s'.", d.Name, s.Name).Because("%s", why).Fix("%s", fix).
		Ref("RscDfn", d.Name).Ref("Snapshot", s.Name)
}

// checkReplica says why a replica does not let its resource be taken back.
func checkReplica(w *model.World, d *model.Definition, s *model.SnapshotDefinition, r *model.Resource) error {
	_, kept := s.On(r.Node)
	switch {
	case replica.InUse(w, r), snapshotting.MayWrite(w, r):
		return refused(d, s, v1.FailInUse, "it is in use on node '"+r.Node+"'", "Unmount it or stop what uses it; or restore the snapshot into a new resource.").Ref("Node", r.Node)
	case r.Deleting != nil || r.Inactive || r.Toggle != model.ToggleNone:
		return refused(d, s, v1.FailInUse, "its replica on node '"+r.Node+"' is inactive, or about to change", "Activate it, or wait until 'resource list -r "+d.Name+"' shows no change.").Ref("Node", r.Node)
	case slices.ContainsFunc(r.Volumes, func(v model.Volume) bool { return v.From != nil }):
		return refused(d, s, v1.FailInUse, "its replica on node '"+r.Node+"' is still being made from a snapshot", "Repeat the command in a moment.").Ref("Node", r.Node)
	case r.DRBD == nil && !kept:
		return refused(d, s, v1.FailNotFoundSnapshot, "without DRBD each node has data of its own, and the snapshot is not on node '"+r.Node+"'",
			"Restore the snapshot into a new resource; or delete the disk on that node if its data is not needed.").Ref("Node", r.Node)
	case r.DRBD == nil && !w.Online(r.Node):
		return refused(d, s, v1.FailNotConnected, "without DRBD each node has data of its own, and node '"+r.Node+"' is not online",
			"Bring the node back; or restore the snapshot into a new resource.").Ref("Node", r.Node)
	}
	if held := snapshotting.Holding(w, r); held != nil {
		return refused(d, s, v1.FailExistsSnapshot, "property "+snapshotting.KeyDeleteStrategy+" is Delete, and snapshots depend on the volume on node '"+r.Node+"'",
			"Set it to Dynamic for the resource definition.").Ref("Node", r.Node)
	}
	return nil
}

// Begin has all replicas of a resource removed, after the safety snapshot was taken. used are the
// nodes where it was in use then.
func Begin(tx *model.Tx, d *model.Definition, s, safety *model.SnapshotDefinition, used []string) error {
	if err := Check(tx.World, d, s); err != nil {
		return err
	}
	if len(used) > 0 {
		return refused(d, s, v1.FailInUse, "it is in use on "+describe.NodeNames(used), "Unmount it or stop what uses it; or restore the snapshot into a new resource.").Ref("Node", used[0])
	}
	for _, n := range safety.Nodes {
		st, _ := tx.SnapshotStatus.Get(d.Name, n.Node)
		if rep, _ := st.Snapshot(n.UUID); rep.InUse {
			return refused(d, s, v1.FailInUse, "it has been used on node '"+n.Node+"' since the command began", "Unmount it or stop what uses it.").Ref("Node", n.Node)
		}
	}
	clearFailures(tx, d.Name)
	deleteReplicas(tx, d, model.Rollback{Snapshot: s.Name, Safety: safety.Name})
	return nil
}

// deleteReplicas starts a rollback's first phase, and notes the replicas that are to be recreated.
func deleteReplicas(tx *model.Tx, d *model.Definition, rollback model.Rollback) {
	next, now := *d, tx.Now
	rollback.Lacking = slices.Clone(rollback.Lacking)
	for _, r := range slices.Collect(tx.Resources.Under(d.Name)) {
		if r.Deleting != nil {
			continue
		}
		if r.Diskless != model.Tiebreaker {
			rollback.Lacking = append(rollback.Lacking, *r)
		}
		going := *r
		going.Deleting = &now
		tx.PutResource(&going)
	}
	next.Deleting, next.Rollback = cmp.Or(d.Deleting, &now), &rollback
	tx.PutDefinition(&next)
}

// Needed tells whether a rollback that is under way takes its data from a snapshot, or may yet.
func Needed(w *model.World, s *model.SnapshotDefinition) bool {
	d, ok := w.Definitions.Get(s.Definition)
	if !ok || d.Rollback == nil || d.Rollback.Safety == "" {
		return false
	}
	return model.Key(s.Name) == model.Key(d.Rollback.Snapshot) || model.Key(s.Name) == model.Key(d.Rollback.Safety)
}

// Cleared tells whether the former replicas of a rollback are gone, but for those on nodes
// that are away.
func Cleared(w *model.World, definition string) bool {
	for r := range w.Resources.Under(definition) {
		if w.Online(r.Node) {
			return false
		}
	}
	return true
}

// refill makes the replicas from the snapshot once the former ones are gone, and later the
// successors of those that were away. It is repeated until nothing is lacking.
func refill(tx *model.Tx, definition string) ([]v1.ApiCallRc, error) {
	d, ok := tx.Definitions.Get(definition)
	switch {
	case !ok || d.Rollback == nil:
		return nil, nil
	case d.Deleting == nil:
		return succeed(tx, d)
	case !Cleared(tx.World, definition):
		return nil, nil
	}
	s, ok := tx.Snapshots.Get(d.Name, d.Rollback.Snapshot)
	if !ok {
		return nil, apicall.NotFound(v1.FailNotFoundSnapshot, describe.SnapshotName(d.Name, d.Rollback.Snapshot), "RscDfn", d.Name, "Snapshot", d.Rollback.Snapshot)
	}
	parts, notes, err := restoring.Holders(tx.World, s, nil)
	if err != nil {
		return nil, err
	}
	if err := checkUnreplicated(tx.World, d, s); err != nil {
		return nil, err
	}
	d = anew(tx, d)
	var restored []string
	for _, n := range parts {
		i := slices.IndexFunc(d.Rollback.Lacking, func(r model.Resource) bool {
			return model.Key(r.Node) == model.Key(n.Node) && r.Diskless == model.Diskful
		})
		if i < 0 {
			continue // It had no disk there.
		}
		rcs, err := restoring.Replica(tx, restoring.Request{Snapshot: s, To: d}, n, restoring.Nodes(parts), nil, d.Rollback.Lacking[i].Props)
		if err != nil {
			return nil, err
		}
		r, _ := tx.Resources.Get(d.Name, n.Node)
		notes, restored = append(notes, rcs...), append(restored, r.UUID)
	}
	if len(restored) == 0 {
		return nil, withoutDisk(d, s, parts)
	}
	d, _ = tx.Definitions.Get(definition)
	next, rollback := *d, *d.Rollback
	rollback.Restored, next.Rollback = restored, &rollback
	tx.PutDefinition(&next)
	rcs, err := succeed(tx, &next)
	return append(notes, rcs...), err
}

// checkUnreplicated makes a resource without DRBD wait for all its nodes: a disk that is not
// restored from its own snapshot has no peer to synchronize from, and would be empty.
func checkUnreplicated(w *model.World, d *model.Definition, s *model.SnapshotDefinition) error {
	for _, r := range formerDisks(w, d) {
		if r.DRBD != nil {
			continue
		}
		if _, _, err := restoring.Holders(w, s, []string{r.Node}); err != nil {
			return err
		}
	}
	return nil
}

// anew lets a definition begin like a new one: nobody has data, and what nodes that are away
// still have is nothing that the new data descends from.
func anew(tx *model.Tx, d *model.Definition) *model.Definition {
	next := *d
	next.Deleting, next.DRBD.Former, next.Volumes = nil, nil, slices.Clone(d.Volumes)
	for i := range next.Volumes {
		v := &next.Volumes[i]
		v.Initialized, v.Resize = false, nil
		v.Props = replica.WithProp(v.Props, drbdalloc.KeyWinner, "")
		v.Props = replica.WithProp(v.Props, definition.KeyCurrentGI, definition.CurrentGI(tx))
	}
	tx.PutDefinition(&next)
	for _, r := range replica.Replicas(tx.World, d.Name) {
		// It goes by its name alone: the new replicas know nothing of it.
		away := *r
		away.DRBD = nil
		tx.PutResource(&away)
	}
	return &next
}

// succeed adds the replicas that get their data from others, or have none, where the former
// ones are gone.
func succeed(tx *model.Tx, d *model.Definition) ([]v1.ApiCallRc, error) {
	var left []model.Resource
	var out []v1.ApiCallRc
	for _, was := range d.Rollback.Lacking {
		now, there := tx.Resources.Get(d.Name, was.Node)
		if there && now.Deleting == nil {
			continue
		}
		if _, known := tx.Nodes.Get(was.Node); !known {
			continue
		}
		if there || !tx.Online(was.Node) {
			left = append(left, was)
			continue
		}
		nr := replica.New{Definition: d.Name, Node: was.Node, Stack: was.Stack, Diskless: was.Diskless, Props: was.Props, From: map[int]model.Volume{}}
		nr.DRBD.Client = was.DRBD != nil && was.DRBD.Client
		for _, v := range was.Volumes {
			nr.From[v.Number] = model.Volume{Pool: v.Pool}
		}
		rcs, err := replica.Add(tx, nr)
		if err != nil {
			return nil, err
		}
		out = append(out, rcs...)
	}
	now, _ := tx.Definitions.Get(d.Name)
	if len(left) != len(now.Rollback.Lacking) {
		next, rollback := *now, *now.Rollback
		rollback.Lacking = left
		next.Rollback = &rollback
		tx.PutDefinition(&next)
	}
	return out, nil
}

// advance gives up the safety snapshot once the new replicas have all data, and ends
// the rollback when nothing is lacking.
func advance(tx *model.Tx, d *model.Definition) {
	if d.Rollback == nil || d.Deleting != nil {
		return
	}
	next, rollback := *d, *d.Rollback
	if rollback.Safety != "" && !hasRestoredReplica(tx.World, d) {
		recordFailure(tx, d, "the replicas that were being created from the snapshot were deleted")
		next.Rollback = nil
		tx.PutDefinition(&next)
		return
	}
	if rollback.Safety != "" {
		if !restored(tx.World, d) {
			return
		}
		if s, ok := tx.Snapshots.Get(d.Name, rollback.Safety); ok && !Failed(s) {
			snapshotting.Abandon(tx, s)
		}
		rollback.Safety = ""
	} else if len(rollback.Lacking) > 0 {
		return
	}
	next.Rollback = &rollback
	if len(rollback.Lacking) == 0 {
		next.Rollback = nil
	}
	tx.PutDefinition(&next)
}

// restored tells whether no replica has to be made from the snapshot any more, and one can be
// used.
func restored(w *model.World, d *model.Definition) bool {
	good := false
	for r := range w.Resources.Under(d.Name) {
		if r.Deleting != nil || r.Diskless != model.Diskful {
			continue
		}
		if slices.ContainsFunc(r.Volumes, func(v model.Volume) bool { return v.From != nil }) {
			return false
		}
		good = good || r.Created != nil && (r.DRBD == nil || replica.UpToDate(w, r))
	}
	return good
}
