package redundancy

import (
	"maps"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Node properties that record where the replicas of an evacuating node may be moved.
const (
	keyTargets  = "Internal/Evacuate/Target"
	keyExcluded = "Internal/Evacuate/DoNotTarget"
)

const willRetry = "The evacuation is retried automatically."

// StartEvacuation marks a node as evacuating and starts moving its replicas. It returns a warning for each replica
// that is blocked.
func StartEvacuation(tx *model.Tx, n *model.Node, targets, excluded []string) []v1.ApiCallRc {
	next := *n
	next.Evacuating = true
	next.Props = replica.WithProp(next.Props, keyTargets, strings.Join(targets, ","))
	next.Props = replica.WithProp(next.Props, keyExcluded, strings.Join(excluded, ","))
	tx.PutNode(&next)
	blockers := Meet(tx, startVacating(tx, &next)).blockers
	var out []v1.ApiCallRc
	for _, resource := range slices.Sorted(maps.Keys(blockers)) {
		out = append(out, v1.ApiCallRc{
			RetCode:    v1.WarnNotEvacuating,
			Message:    "Resource '" + resource + "' remains on node '" + n.Name + "'.",
			Cause:      blockers[resource].Cause,
			Correction: strings.TrimSpace(blockers[resource].Correction + " " + willRetry),
			ObjRefs:    map[string]string{"RscDfn": resource, "Node": n.Name},
		})
	}
	return out
}

// evacuationNeeds asks to delete the replicas on evacuating nodes, and to replace the disks that are not surplus.
func evacuationNeeds(w *model.World, d *model.Definition) (needs []Need) {
	for r := range w.Resources.Under(d.Name) {
		n, ok := w.Nodes.Get(r.Node)
		isLeaving := d.Deleting != nil || r.Deleting != nil || replica.IsRemovingDisk(r)
		if !ok || vacatingKind(n) != kindEvacuation || isLeaving {
			continue
		}
		target := replica.MigrationTarget(replica.Replicas(w, d.Name), n.Name)
		if target != nil && (!isComplete(w, target) || isRemovedByPlan(d, target)) {
			continue
		}
		want := replica.DesiredCount(w, d)
		isSurplus := want > 0 && replica.EventualDiskfulCount(w, d.Name) >= want && !isOnlyDiskInZone(w, d, r)
		needs = append(needs, Need{Reason: kindEvacuation, Resource: d.Name, From: n.Name,
			Adds:    r.Diskless == model.Diskful && target == nil && !isSurplus,
			Targets: splitList(n.Props[keyTargets]), Excluded: splitList(n.Props[keyExcluded])})
	}
	return needs
}

func splitList(v string) []string {
	if v == "" {
		return nil
	}
	return strings.Split(v, ",")
}

// Restore returns an evacuating or evicted node to service. It cancels migrations away from the node and
// removes migration targets that are not UpToDate yet.
func Restore(tx *model.Tx, n *model.Node) {
	next := *n
	next.Evacuating, next.Evicted = false, false
	next.Props = replica.WithProp(next.Props, keyTargets, "")
	next.Props = replica.WithProp(next.Props, keyExcluded, "")
	tx.PutNode(&next)
	cancelVacating(tx, n.Name)
	for _, r := range slices.Collect(tx.ResourcesOn(n.Name)) {
		if n.Evicted {
			r = reactivate(tx, r)
		}
		for {
			target := replica.MigrationTarget(replica.Replicas(tx.World, r.Definition), n.Name)
			if target == nil {
				break
			}
			cancelMigration(tx, r, target)
		}
	}
}

// cancelMigration keeps the source of a migration. A target that is UpToDate is kept too, and balancing later
// decides which replica is surplus.
func cancelMigration(tx *model.Tx, source, target *model.Resource) {
	target = replica.SetProp(tx, target, replica.KeyMigrateFrom, "")
	targetComplete := replica.HasActiveDisk(target) && replica.IsUpToDate(tx.World, target)
	switch {
	case !replica.HasActiveDisk(source) || targetComplete || replica.IsInUse(tx.World, target): // both stay
	case replica.IsAddingDisk(target):
		// Removing a disk that is still being added cannot fail.
		_, _ = replica.StartRemoveDisk(tx, target, model.DRBDDiskless)
	case replica.OtherUpToDate(tx.World, target.Definition, target.Node) != nil:
		replica.Delete(tx, target)
	}
}
