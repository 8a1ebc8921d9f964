// Package rollback is the workflow that reverts a resource to one of its snapshots:
//
//  1. A safety snapshot saves the current data.
//  2. All replicas are taken down, and then deleted. If one has been opened, the rollback fails; see opened.go.
//  3. Replicas are created from the snapshot on the nodes that hold it, and the other replicas sync from
//     them.
//  4. The safety snapshot is deleted once the new replicas have their data.
//
// Replicas on offline nodes are recreated when the nodes return, unless they have been replaced or deleted by then.
// They do not block the rest of the rollback.
//
// Invariants: an accepted rollback takes effect, waits with a stored reason, or is recorded as failed. The
// safety snapshot is deleted only when a replica that was created from a snapshot is complete.
package rollback

import (
	"cmp"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/definition"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/controller/core/protection"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/restoring"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Check returns the reason why a resource cannot be rolled back to a snapshot now, or nil.
func Check(w *model.World, d *model.Definition, s *model.SnapshotDefinition) error {
	if d.Deleting != nil || d.Rollback != nil {
		return rollbackError(d, s, v1.FailInUse, "a deletion or another rollback of the resource is in progress",
			"Wait until it has completed; 'explain resource "+d.Name+"' shows what it is waiting for.")
	}
	if d.Moves != nil && !d.RunningMove().ByPolicy {
		return rollbackError(d, s, v1.FailInUse, "its replicas are being moved",
			"Wait for operation "+d.Moves.Operation+", or cancel it.")
	}
	if protection.Covers(w, d) {
		return rollbackError(d, s, v1.FailInUse, "the resource is protected from deletion",
			"Restore into a new resource, or set its property "+prop.KeyDeleteProtection+" to false.")
	}
	if isGatewayTarget(w, d) && restoring.CheckVolumes(s, d) != nil {
		return rollbackError(d, s, v1.FailInvalidVolumeSize,
			"it is a gateway target whose volumes have changed since then",
			"Restore the snapshot into a new resource.")
	}
	parts, _, err := restoring.UsableParts(w, s, nil)
	if err != nil {
		return err
	}
	for _, n := range parts {
		if err := checkLayers(w, d, s, n); err != nil {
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
	if b := replica.OfflineWriter(w, d.Name); b != nil {
		return rollbackError(d, s, v1.FailNotConnected, b.Cause, b.Correction)
	}
	if !placed {
		return rollbackError(d, s, v1.FailNotFoundResource, "the resource has no replicas",
			"Use 'snapshot resource restore' to recreate it.")
	}
	if !slices.ContainsFunc(parts, func(n model.SnapshotNode) bool {
		r, ok := w.Resources.Get(d.Name, n.Node)
		return ok && r.Diskless == model.Diskful
	}) {
		return noDiskError(d, s, parts)
	}
	return checkConnections(w, d, s)
}

// noDiskError returns the error for a snapshot from which no replica would be created, so that all replicas
// would start empty.
func noDiskError(d *model.Definition, s *model.SnapshotDefinition, parts []model.SnapshotNode) error {
	return rollbackError(d, s, v1.FailNotFoundResource,
		"the snapshot is on "+describe.NodeNames(restoring.NodeNames(parts))+
			", where the resource has no diskful replica",
		"Create a replica there first, or restore the snapshot into a new resource.")
}

func rollbackError(d *model.Definition, s *model.SnapshotDefinition, code v1.Code, cause, fix string) *apierror.Error {
	return apierror.New(code, "Cannot roll back resource '%s' to snapshot '%s'.", d.Name, s.Name).Because("%s", cause).
		Fix("%s", fix).
		Ref("RscDfn", d.Name).Ref("Snapshot", s.Name)
}

// checkReplica returns the reason why a replica prevents the rollback of its resource, or nil.
func checkReplica(w *model.World, d *model.Definition, s *model.SnapshotDefinition, r *model.Resource) error {
	_, hasSnapshot := s.OnNode(r.Node)
	switch {
	case replica.MayBeInUse(w, r):
		return rollbackError(d, s, v1.FailInUse, "it is in use on node '"+r.Node+"'",
			"Unmount it or stop the application that uses it, or restore the snapshot into a new resource.").
			Ref("Node", r.Node)
	case r.Deleting != nil || r.Inactive || r.Toggle != model.ToggleNone:
		return rollbackError(d, s, v1.FailInUse, "its replica on node '"+r.Node+"' is inactive or is being changed",
			"Activate it, or wait until 'resource list -r "+d.Name+"' shows no pending change.").Ref("Node", r.Node)
	case slices.ContainsFunc(r.Volumes, func(v model.Volume) bool { return v.From != nil }):
		return rollbackError(d, s, v1.FailInUse, "its replica on node '"+r.Node+
			"' is still being created from a snapshot", "Repeat the command in a moment.").Ref("Node", r.Node)
	case r.DRBD == nil && !hasSnapshot:
		return rollbackError(d, s, v1.FailNotFoundSnapshot,
			"without DRBD, each node has its own data, and the snapshot is not on node '"+r.Node+"'",
			"Restore the snapshot into a new resource, or delete the disk on that node if its data is not needed.").
			Ref("Node", r.Node)
	case r.DRBD == nil && !w.Online(r.Node):
		return rollbackError(d, s, v1.FailNotConnected,
			"without DRBD, each node has its own data, and node '"+r.Node+"' is offline",
			"Bring the node back online, or restore the snapshot into a new resource.").Ref("Node", r.Node)
	}
	if r.DRBD == nil {
		if _, _, err := restoring.UsableParts(w, s, []string{r.Node}); err != nil {
			return err
		}
	}
	if blocking := snapshotting.SnapshotBlockingDeletion(w, r); blocking != nil {
		return rollbackError(d, s, v1.FailExistsSnapshot, "property "+snapshotting.KeyDeleteStrategy+
			" is Delete, and snapshots depend on the volume on node '"+r.Node+"'",
			"Set it to Dynamic for the resource definition.").Ref("Node", r.Node)
	}
	return nil
}

// stopReplicas takes down all replicas of a resource after the safety snapshot has been taken. inUse lists the
// nodes on which the resource was in use at that time.
func stopReplicas(
	tx *model.Tx, d *model.Definition, s, safety *model.SnapshotDefinition, operation string, inUse []string,
) error {
	if err := Check(tx.World, d, s); err != nil {
		return err
	}
	if len(inUse) > 0 {
		return rollbackError(d, s, v1.FailInUse, "it is in use on "+describe.NodeNames(inUse),
			"Unmount it or stop the application that uses it, or restore the snapshot into a new resource.").
			Ref("Node", inUse[0])
	}
	for _, n := range safety.Nodes {
		st, _ := tx.SnapshotStatus.Get(d.Name, n.Node)
		if rep, _ := st.Snapshot(n.UUID); rep.InUse {
			return rollbackError(d, s, v1.FailInUse, "it has been used on node '"+n.Node+"' since the command started",
				"Unmount it or stop the application that uses it.").Ref("Node", n.Node)
		}
	}
	next := *d
	next.Deleting = new(tx.Now)
	next.Rollback = &model.Rollback{Operation: operation, Snapshot: s.Name, SafetySnapshot: safety.Name, Stopping: true}
	tx.PutDefinition(&next)
	return checkRemoval(tx, &next, s)
}

// deleteReplicas deletes the replicas of a resource and records those that must be recreated.
func deleteReplicas(tx *model.Tx, d *model.Definition, rollback model.Rollback) {
	next, now := *d, tx.Now
	rollback.MissingReplicas = slices.Clone(rollback.MissingReplicas)
	for _, r := range slices.Collect(tx.Resources.Under(d.Name)) {
		if r.Deleting != nil {
			continue
		}
		if r.Diskless != model.Tiebreaker {
			rollback.MissingReplicas = append(rollback.MissingReplicas, *r)
		}
		deleted := *r
		deleted.Deleting = &now
		tx.PutResource(&deleted)
	}
	next.Deleting, next.Rollback = cmp.Or(d.Deleting, &now), &rollback
	tx.PutDefinition(&next)
}

// IsSnapshotNeeded reports whether a rollback in progress takes its data from the snapshot or may still do
// so.
func IsSnapshotNeeded(w *model.World, s *model.SnapshotDefinition) bool {
	d, ok := w.Definitions.Get(s.Definition)
	if !ok || d.Rollback == nil || d.Rollback.SafetySnapshot == "" {
		return false
	}
	return model.Key(s.Name) == model.Key(d.Rollback.Snapshot) ||
		model.Key(s.Name) == model.Key(d.Rollback.SafetySnapshot)
}

// OldReplicasRemoved reports whether the old replicas of a rollback have been removed from all online nodes.
func OldReplicasRemoved(w *model.World, definition string) bool {
	d, ok := w.Definitions.Get(definition)
	if !ok || d.Rollback == nil {
		return true
	}
	return !d.Rollback.Stopping && len(onlineNodes(w, d)) == 0
}

// recreateReplicas creates the replicas from the snapshot once the old replicas are gone, and later the
// replicas on nodes that were offline. It is called repeatedly until no replica is missing.
func recreateReplicas(tx *model.Tx, definition string) ([]v1.ApiCallRc, error) {
	d, ok := tx.Definitions.Get(definition)
	switch {
	case !ok || d.Rollback == nil:
		return nil, nil
	case d.Deleting == nil:
		return addRemainingReplicas(tx, forgetReplacedDisks(tx, d))
	case !OldReplicasRemoved(tx.World, definition):
		return nil, nil
	}
	s, ok := tx.Snapshots.Get(d.Name, d.Rollback.Snapshot)
	if !ok {
		return nil, apicall.NotFound(v1.FailNotFoundSnapshot, describe.SnapshotName(d.Name, d.Rollback.Snapshot),
			"RscDfn", d.Name, "Snapshot", d.Rollback.Snapshot)
	}
	parts, notes, err := restoring.UsableParts(tx.World, s, nil)
	if err != nil {
		return nil, err
	}
	if err := checkUnreplicated(tx.World, d, s); err != nil {
		return nil, err
	}
	if d, err = alignVolumes(tx, d.Name, s); err != nil {
		return nil, err
	}
	d = resetGeneration(tx, d)
	restored := slices.Clone(d.Rollback.RestoredUUIDs)
	for _, n := range parts {
		i := slices.IndexFunc(d.Rollback.MissingReplicas, func(r model.Resource) bool {
			return model.Key(r.Node) == model.Key(n.Node) && r.Diskless == model.Diskful
		})
		if r, exists := tx.Resources.Get(d.Name, n.Node); i < 0 || (exists && r.Deleting == nil) {
			continue // the node had no disk, or has kept it
		}
		rcs, err := restoring.CreateReplica(tx, restoring.Request{
			Snapshot: s,
			To:       d,
		}, n, restoring.NodeNames(parts), d.Rollback.MissingReplicas[i].Props)
		if err != nil {
			return nil, err
		}
		r, _ := tx.Resources.Get(d.Name, n.Node)
		notes = append(notes, rcs...)
		restored = append(restored, r.UUID)
	}
	if len(restored) == 0 {
		return nil, noDiskError(d, s, parts)
	}
	d, _ = tx.Definitions.Get(definition)
	next, rollback := *d, *d.Rollback
	rollback.RestoredUUIDs, next.Rollback = restored, &rollback
	tx.PutDefinition(&next)
	rcs, err := addRemainingReplicas(tx, &next)
	return append(notes, rcs...), err
}

// checkUnreplicated makes a resource without DRBD wait for all of its nodes. A disk that is not restored from
// its own snapshot has no peer to sync from and would be empty.
func checkUnreplicated(w *model.World, d *model.Definition, s *model.SnapshotDefinition) error {
	for _, r := range formerDisks(w, d) {
		if r.DRBD != nil {
			continue
		}
		if _, _, err := restoring.UsableParts(w, s, []string{r.Node}); err != nil {
			return err
		}
	}
	return nil
}

// resetGeneration resets a definition to the state of a new definition: its volumes have no data, and they
// get a new DRBD current UUID that is unrelated to the data on offline nodes.
func resetGeneration(tx *model.Tx, d *model.Definition) *model.Definition {
	next := *d
	next.Deleting, next.DRBD.FormerPeers = nil, nil
	next.Volumes = slices.Clone(d.Volumes)
	for i := range next.Volumes {
		v := &next.Volumes[i]
		v.Initialized, v.StartsBlank, v.SourceLost, v.Resize = false, false, false, nil
		v.Props = replica.WithProp(v.Props, drbdalloc.KeyWinner, "")
		v.Props = replica.WithProp(v.Props, definition.KeyCurrentGI, definition.NewCurrentGI(tx))
	}
	tx.PutDefinition(&next)
	for _, r := range replica.Replicas(tx.World, d.Name) {
		// The old replica remains only until its node has deleted it, which needs just its name. Without DRBD
		// settings, it is not a peer of the new replicas.
		old := *r
		old.DRBD = nil
		tx.PutResource(&old)
	}
	return &next
}

// addRemainingReplicas adds the replicas that sync from their peers or are diskless, on the nodes where the
// old replica is gone.
func addRemainingReplicas(tx *model.Tx, d *model.Definition) ([]v1.ApiCallRc, error) {
	var stillMissing []model.Resource
	var out []v1.ApiCallRc
	for _, old := range d.Rollback.MissingReplicas {
		current, exists := tx.Resources.Get(d.Name, old.Node)
		if exists && current.Deleting == nil {
			continue
		}
		if _, known := tx.Nodes.Get(old.Node); !known {
			continue
		}
		if exists || !tx.Online(old.Node) {
			stillMissing = append(stillMissing, old)
			continue
		}
		if replica.IsNodeVacating(tx.World, old.Node) {
			out = append(out, v1.ApiCallRc{RetCode: v1.MaskWarn,
				Message:    "The " + describe.ResourceName(d.Name, old.Node) + " is not created again.",
				Cause:      "The node is being evacuated or deleted.",
				Correction: "Create a replica on another node."})
			continue
		}
		spec := replica.Spec{
			Definition: d.Name,
			Node:       old.Node,
			Stack:      old.Stack,
			Diskless:   old.Diskless,
			Props:      old.Props,
			Restored:   map[int]model.Volume{},
		}
		spec.DRBD.Client = old.DRBD != nil && old.DRBD.Client
		for _, v := range old.Volumes {
			spec.Restored[v.Number] = model.Volume{Pool: v.Pool}
			spec.Pool = cmp.Or(spec.Pool, v.Pool) // for volumes that the rollback has brought back
		}
		rcs, err := replica.Add(tx, spec)
		if err != nil {
			return nil, err
		}
		out = append(out, rcs...)
	}
	current, _ := tx.Definitions.Get(d.Name)
	if len(stillMissing) != len(current.Rollback.MissingReplicas) {
		next, rollback := *current, *current.Rollback
		rollback.MissingReplicas = stillMissing
		next.Rollback = &rollback
		tx.PutDefinition(&next)
	}
	return out, nil
}

// advance deletes the safety snapshot once the new replicas have all the data, and ends the rollback when no
// replica is missing.
func advance(tx *model.Tx, d *model.Definition) {
	if d = forgetLostNodes(tx, ensureOperation(tx, d)); d.Rollback != nil && d.Rollback.Stopping {
		advanceStopping(tx, d)
	}
	if d.Rollback == nil || d.Deleting != nil {
		return
	}
	d = forgetWithoutSource(tx, d)
	next, rollback := *d, *d.Rollback
	if rollback.SafetySnapshot != "" && !hasRestoredReplica(tx.World, d) {
		recordFailure(tx, d, failureError(d, "the replicas that were being created from the snapshot were deleted").
			Fix("Restore snapshot '%s', which has the previous data.", rollback.SafetySnapshot))
		next.Rollback = nil
		tx.PutDefinition(&next)
		operation.End(tx, rollback.Operation, nil)
		return
	}
	if rollback.SafetySnapshot != "" {
		if !isRestored(tx.World, d) {
			return
		}
		releaseSafetySnapshot(tx, d)
		rollback.SafetySnapshot = ""
	} else if len(rollback.MissingReplicas) > 0 {
		return
	}
	next.Rollback = &rollback
	if len(rollback.MissingReplicas) == 0 {
		next.Rollback = nil
		operation.End(tx, rollback.Operation, nil)
	}
	tx.PutDefinition(&next)
}

// forgetLostNodes stops a rollback from waiting for the replicas of deleted nodes. A new node with the same name
// has neither their data nor their snapshots.
func forgetLostNodes(tx *model.Tx, d *model.Definition) *model.Definition {
	return forgetMissing(tx, d, func(r model.Resource) bool { _, exists := tx.Nodes.Get(r.Node); return !exists })
}

func forgetMissing(tx *model.Tx, d *model.Definition, matches func(model.Resource) bool) *model.Definition {
	if d.Rollback == nil || !slices.ContainsFunc(d.Rollback.MissingReplicas, matches) {
		return d
	}
	next, rollback := *d, *d.Rollback
	rollback.MissingReplicas = slices.DeleteFunc(slices.Clone(rollback.MissingReplicas), matches)
	next.Rollback = &rollback
	tx.PutDefinition(&next)
	return &next
}

// forgetReplacedDisks stops a rollback from recreating the disks of offline nodes once the resource has enough others.
func forgetReplacedDisks(tx *model.Tx, d *model.Definition) *model.Definition {
	want := replica.DesiredCount(tx.World, d)
	if want == 0 || replica.EventualDiskfulCount(tx.World, d.Name) < want {
		return d
	}
	return forgetMissing(tx, d, func(r model.Resource) bool { return r.DRBD != nil && r.Diskless == model.Diskful })
}

// isRestored reports whether no replica remains to be created from the snapshot and at least one replica is
// usable.
func isRestored(w *model.World, d *model.Definition) bool {
	usable := false
	for r := range w.Resources.Under(d.Name) {
		if r.Deleting != nil || r.Diskless != model.Diskful {
			continue
		}
		if slices.ContainsFunc(r.Volumes, func(v model.Volume) bool { return v.From != nil }) {
			return false
		}
		if r.Created != nil && (r.DRBD == nil || replica.IsUpToDate(w, r)) {
			usable = true
		}
	}
	return usable && !replica.AreConnecting(w, d.Name)
}
