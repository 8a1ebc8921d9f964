package monitor

import (
	"maps"
	"slices"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/monitoring/notification"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// minSightings keeps a state that passes within one poll from becoming an event.
const minSightings = 2

// problem identifies an alert for one of its resources.
type problem struct{ kind, node, pool, resource string }

// poll finds the events that are too costly to look for at every change.
func (d *detector) poll(w *model.World) {
	maps.DeleteFunc(d.syncing, func(id [2]string, _ bool) bool {
		_, exists := w.Resources.Get(id[:]...)
		return !exists
	})
	d.recovering = slices.DeleteFunc(d.recovering, func(node string) bool {
		return !w.Online(node) || d.recordRecovery(w, node)
	})
	if time.Since(d.started) > connectTime {
		d.recordMissingNodes(w)
		d.recordAlerts(w)
	}
}

// recordMissingNodes records, once, the outages that began before this controller became the leader.
func (d *detector) recordMissingNodes(w *model.World) {
	if d.hasCheckedNodes {
		return
	}
	d.hasCheckedNodes = true
	for n := range w.Nodes.All {
		if d.hasFailed(w, n.Name) && !d.Offline[n.UUID] {
			d.Offline[n.UUID] = true
			d.add(v1.ClusterEvent{Node: n.Name, Warning: true}, "Node %s is offline.", n.Name)
		}
	}
}

// hasFailed reports whether a node is offline, rather than about to connect to a new leader.
func (d *detector) hasFailed(w *model.World, node string) bool {
	n, exists := w.Nodes.Get(node)
	st, hasStatus := w.NodeStatus.Get(node)
	if !exists || !hasStatus || w.Online(node) {
		return false
	}
	return d.Offline[n.UUID] || st.Attempts > 0
}

// recordRecovery reports whether a node has caught up. Its event also covers resyncs that are too short to be seen.
func (d *detector) recordRecovery(w *model.World, node string) bool {
	hasReplicas := false
	for r := range w.ResourcesOn(node) {
		definition, ok := w.Definitions.Get(r.Definition)
		if !ok || r.DRBD == nil || !replica.HasActiveDisk(r) {
			continue
		}
		// A disk can be UpToDate merely because it has not reached its peers yet.
		if hasReplicas = true; !health.Of(w, definition).IsSynced() {
			return false
		}
	}
	if hasReplicas {
		d.add(v1.ClusterEvent{Node: node}, "All replicas on %s are in sync again.", node)
	}
	return true
}

// sighting is an alert that consecutive polls have found.
type sighting struct {
	polls   int
	message string
}

// recordAlerts records the start and the end of each critical alert and of each alert about a pool.
func (d *detector) recordAlerts(w *model.World) {
	if w != d.evaluated {
		d.evaluated, d.alerts = w, d.status(w).Alerts
	}
	previous := d.sightings
	d.sightings = map[problem]sighting{}
	record := func(a v1.Alert, resource, message string) {
		p := problem{a.Kind, a.Node, a.StoragePool, resource}
		if _, isRepeated := d.sightings[p]; isRepeated {
			return
		}
		s := previous[p]
		s.polls++
		if s.polls == minSightings {
			s.message = message
			d.add(v1.ClusterEvent{Warning: true, Node: a.Node, Resource: resource}, "%s", message)
		}
		d.sightings[p] = s
	}
	for _, a := range d.alerts {
		isNotable := a.Severity == v1.AlertCritical || a.StoragePool != ""
		if !isNotable || a.Kind == v1.AlertNode { // an outage has an event of its own
			continue
		}
		if len(a.Resources) == 0 {
			record(a, a.Resource, a.Message)
		}
		for _, resource := range a.Resources {
			record(a, resource, resource+": "+a.Message)
		}
	}
	d.recordResolutions(w, previous)
}

// recordResolutions records the end of the problems that the previous poll had, and this poll has not.
func (d *detector) recordResolutions(w *model.World, previous map[problem]sighting) {
	for p, s := range previous {
		if _, continues := d.sightings[p]; continues || s.message == "" {
			continue
		}
		if d.isVerifiable(w, p) {
			d.add(v1.ClusterEvent{Node: p.node, Resource: p.resource}, "Resolved: %s", s.message)
		} else {
			d.sightings[p] = s
		}
	}
}

// isVerifiable reports whether the absence of an alert shows that its problem has ended. It may also be absent because
// a node does not report, or because an alert lists only some of its resources.
func (d *detector) isVerifiable(w *model.World, p problem) bool {
	definition, hasResource := w.Definitions.Get(p.resource)
	if hasResource && (p.kind == v1.AlertSuspended || p.kind == v1.AlertUnavailable) {
		h := health.Of(w, definition)
		return h.Usable > 0 && len(h.Suspended) == 0
	}
	isTruncated := func(a v1.Alert) bool { return a.Kind == p.kind && a.Count > max(len(a.Resources), 1) }
	concerned := v1.Alert{Node: p.node, Resource: p.resource}
	return len(notification.OfflineNodesOf(w, concerned)) == 0 && !slices.ContainsFunc(d.alerts, isTruncated)
}
