package maintenance

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/core/risk"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// risksOf describes the resources that would be harmed if a node went offline, or returns "".
func risksOf(w *model.World, node string, stopUnreplicated bool) string {
	var risks []string
	for r := range w.ResourcesOn(node) {
		if stopUnreplicated && isConfinedToNode(w, r) {
			continue
		}
		if d, ok := w.Definitions.Get(r.Definition); ok && isServing(r) {
			if harm := riskOf(w, d, r); harm != "" {
				risks = append(risks, "resource '"+d.Name+"' "+harm)
			}
		}
	}
	return summarize(risks)
}

// isConfinedToNode reports whether a disk has no replica elsewhere that waiting could bring up to date, and no user
// on another node.
func isConfinedToNode(w *model.World, r *model.Resource) bool {
	dependsOnIt := func(o *model.Resource) bool {
		switch {
		case o.Node == r.Node:
			return false
		case o.Diskless == model.Diskful:
			return r.DRBD != nil // without DRBD, the disks are independent
		}
		return o.Diskless != model.Tiebreaker || replica.MayBeInUse(w, o)
	}
	return r.Diskless == model.Diskful && !slices.ContainsFunc(replica.Replicas(w, r.Definition), dependsOnIt)
}

func summarize(items []string) string {
	const limit = 10
	if len(items) > limit {
		items = append(items[:limit:limit], fmt.Sprintf("and %d more", len(items)-limit))
	}
	return strings.Join(items, "; ")
}

func isActive(r *model.Resource) bool { return r.Deleting == nil && !r.Inactive && len(r.Volumes) > 0 }

// isServing also includes a replica whose deletion waits because its data or its vote is still needed.
func isServing(r *model.Resource) bool { return isActive(r) || membership.IsDeletionDeferred(r) }

// survivorsOf returns the other replicas that are expected to stay online.
func survivorsOf(w *model.World, r *model.Resource) []*model.Resource {
	return slices.DeleteFunc(replica.Replicas(w, r.Definition), func(o *model.Resource) bool {
		isOnline := w.Online(o.Node) && !w.InMaintenance(o.Node)
		return o.Node == r.Node || !isActive(o) || !isOnline
	})
}

func riskOf(w *model.World, d *model.Definition, r *model.Resource) string {
	l := risk.Of(w, d)
	leaves := func(node string) bool { return node == r.Node || w.InMaintenance(node) }
	if !l.IsAffectedBy(func(node string) bool { return node == r.Node }) {
		return ""
	}
	st, _ := w.ResourceStatus.Get(d.Name, r.Node)
	mayDiffer := w.ReplicasMayDiffer(d) ||
		replica.HasOutOfSyncMarks(st, link.MarksDiffer, link.MarksVerifying, link.MarksUnresolved)
	if mayDiffer && r.Diskless == model.Diskful {
		return "may have different data on its replicas, which DRBD could resync in the wrong direction (see " +
			"'scrub status " + d.Name + "')"
	}
	impact := l.Without(leaves)
	if !impact.Stops() {
		// DRBD counts the vote of a disk that is resyncing, but planned work should not depend on it.
		impact = l.Without(func(node string) bool { return leaves(node) || slices.Contains(l.Incomplete(), node) })
	}
	switch {
	case !impact.Stops():
		return ""
	case r.DRBD == nil:
		return "is not replicated"
	case impact.Outcome == v1.FailureNoData:
		return "would have no up-to-date replica" + describeAbsences(w, r)
	}
	return "would lose quorum: " + impact.Cause + describeAbsences(w, r)
}

// describeAbsences names the other nodes of a resource that do not count, or returns "".
func describeAbsences(w *model.World, r *model.Resource) string {
	var absences []string
	for o := range w.Resources.Under(r.Definition) {
		switch {
		case o.Node == r.Node:
		case w.InMaintenance(o.Node):
			absences = append(absences, "node '"+o.Node+"' is in maintenance mode")
		case !w.Online(o.Node):
			absences = append(absences, "node '"+o.Node+"' is offline")
		}
	}
	if absences == nil {
		return ""
	}
	return " (" + strings.Join(absences, ", ") + ")"
}
