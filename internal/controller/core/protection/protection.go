// Package protection enforces the delete protection of resources and snapshots. It checks the result of a request
// instead of the request, so that it covers every route.
package protection

import (
	"fmt"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// IsSet reports whether an object's own properties protect it.
func IsSet(props map[string]string) bool { return prop.IsTrue(props[prop.KeyDeleteProtection]) }

// Covers reports whether a resource is protected by its own property or that of its group. An unfinished clone is
// not, so that it can be canceled.
func Covers(w *model.World, d *model.Definition) bool {
	value, _ := w.Prop(d, prop.KeyDeleteProtection)
	isCloning := d.Clone != nil && d.Clone.Snapshot != ""
	return prop.IsTrue(value) && !isCloning
}

// Check rejects a transaction that deletes protected data, or protects data whose deletion has begun.
func Check(tx *model.Tx) error {
	var names []string
	for _, name := range tx.Touched().Definitions {
		names = append(names, name)
	}
	if tx.Touched().Files {
		for t := range tx.Targets.All {
			names = append(names, t.Definition)
		}
	}
	slices.Sort(names)
	for _, name := range names {
		if err := checkResource(tx, name); err != nil {
			return err
		}
		for s := range tx.Base().UserSnapshots(name) {
			if IsViolated(tx.World, s) || (IsSet(s.Props) && losesCandidate(tx.World, s)) {
				return apierror.New(v1.FailInUse, "Snapshot '%s' of resource '%s' is protected.", s.Name, name).
					Because("the request would delete its data").Ref("RscDfn", name).Ref("Snapshot", s.Name).
					Fix("Run 'snapshot set-property %s %s %s false' first.", name, s.Name, prop.KeyDeleteProtection)
			}
		}
	}
	return nil
}

func checkResource(tx *model.Tx, name string) error {
	old, existed := tx.Base().Definitions.Get(name)
	if !existed {
		return nil
	}
	if !Covers(tx.Base(), old) {
		d, exists := tx.Definitions.Get(name)
		if isRequested := exists && IsSet(d.Props) && !IsSet(old.Props); isRequested && isDeletionPending(tx.World, d) {
			return apierror.New(v1.FailInUse, "Cannot protect resource '%s'.", name).Ref("RscDfn", name).
				Because("its data is being deleted or rolled back").Fix("See 'explain resource %s'.", name)
		}
		return nil
	}
	loss := lossOf(tx.Base(), tx.World, old)
	if loss == "" {
		return nil
	}
	return apierror.New(v1.FailInUse, "Resource '%s' is protected.", name).Because("the request would %s", loss).
		Fix("Run 'resource-definition set-property %s %s false' first.", name, prop.KeyDeleteProtection).
		Ref("RscDfn", name)
}

// isDeleted reports whether a resource or its gateway target is being deleted. A rollback counts, because it
// deletes the replicas.
func isDeleted(w *model.World, name string) bool {
	if t, ok := w.TargetOf(name); ok && t.Deleting != nil {
		return true
	}
	d, ok := w.Definitions.Get(name)
	return !ok || d.Deleting != nil || d.Rollback != nil
}

func isDeletionPending(w *model.World, d *model.Definition) bool {
	replicas := slices.Collect(w.Resources.Under(d.Name))
	losesLastDisk := !slices.ContainsFunc(replicas, keepsDisk) &&
		slices.ContainsFunc(replicas, func(r *model.Resource) bool { return r.Diskless == model.Diskful })
	return isDeleted(w, d.Name) || losesLastDisk ||
		slices.ContainsFunc(d.Volumes, func(vd model.VolumeDefinition) bool { return vd.Deleting != nil })
}

// lossOf describes the data of a resource that is kept in before but not in after, or returns "".
func lossOf(before, after *model.World, old *model.Definition) string {
	switch {
	case isDeleted(before, old.Name):
		return ""
	case isDeleted(after, old.Name):
		return "delete it, or replace its data"
	}
	d, _ := after.Definitions.Get(old.Name)
	for _, vd := range old.Volumes {
		now, exists := d.Volume(vd.Number)
		if isKept := exists && now.Deleting == nil; !isKept && vd.Deleting == nil {
			return fmt.Sprintf("delete its volume %d", vd.Number)
		}
	}
	for r := range before.Resources.Under(d.Name) {
		if losesDisk(after, r) && !hasSubstitute(before, after, old, r) {
			return "delete the disk on node '" + r.Node + "', and no other replica is known to have the same data"
		}
	}
	return ""
}

// losesDisk reports whether the disk of r is being deleted in after, or its record is dropped.
func losesDisk(after *model.World, r *model.Resource) bool {
	now, exists := after.Resources.Get(r.Definition, r.Node)
	if !exists {
		isStillNeeded := r.Deleting == nil || membership.IsDeletionDeferred(r)
		return r.Diskless == model.Diskful && isStillNeeded
	}
	return keepsDisk(r) && !keepsDisk(now)
}

// hasSubstitute reports whether a replica that remains is known to have the data of r.
func hasSubstitute(before, after *model.World, d *model.Definition, r *model.Resource) bool {
	if r.DRBD != nil {
		// DRBD cannot say whether a deactivated replica has newer data than the others.
		n, _ := before.Nodes.Get(r.Node)
		isDeactivated := r.Inactive && !n.Evicted
		if isDeactivated || before.ReplicasMayDiffer(d) || replica.OtherUpToDate(before, d.Name, r.Node) == nil {
			return false
		}
	}
	return slices.ContainsFunc(slices.Collect(after.Resources.Under(d.Name)), func(o *model.Resource) bool {
		isUpToDate := !o.Inactive && replica.IsUpToDate(before, o) && replica.Doubt(before, r, o) == ""
		isCurrent := o.DRBD == nil || isUpToDate
		return keepsDisk(o) && isCurrent && replica.HoldSameData(before, r, o)
	})
}

func keepsDisk(r *model.Resource) bool {
	return r.Diskless == model.Diskful && r.Deleting == nil && !replica.IsRemovingDisk(r)
}

// IsViolated reports whether old is a protected snapshot whose data is being deleted in after.
func IsViolated(after *model.World, old *model.SnapshotDefinition) bool {
	return IsSet(old.Props) && losesSnapshot(after, old)
}

// losesSnapshot reports whether data of a complete snapshot is being deleted in after.
func losesSnapshot(after *model.World, old *model.SnapshotDefinition) bool {
	had, hadIntact := liveParts(old)
	var has, hasIntact int
	if s, ok := after.Snapshots.Get(old.Definition, old.Name); ok {
		has, hasIntact = liveParts(s)
	}
	onlySuspectRemain := hadIntact > 0 && hasIntact == 0
	isIrreplaceable := has == 0 || onlySuspectRemain || replica.UnreplicatedSnapshotNodes(old) != nil
	return old.Group == "" && has < had && isIrreplaceable
}

// losesCandidate reports whether a snapshot whose parts are all suspect loses one, which may be the intact one.
func losesCandidate(after *model.World, old *model.SnapshotDefinition) bool {
	s, ok := after.Snapshots.Get(old.Definition, old.Name)
	if !ok || old.Group != "" {
		return false
	}
	had, hadIntact := liveParts(old)
	has, _ := liveParts(s)
	return hadIntact == 0 && has < had
}

func liveParts(s *model.SnapshotDefinition) (all, intact int) {
	for _, part := range s.Nodes {
		if part.Created == nil || part.Deleting != nil || part.Incoming {
			continue
		}
		all++
		if part.Suspicion == "" {
			intact++
		}
	}
	return all, intact
}
