package monitor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// memory is the part of a detector's state that is saved with the events. With it, the next leader can tell what has
// changed since the failure of its predecessor, whose host is often a node, too.
type memory struct {
	// Offline is the set of the UUIDs of the nodes whose outage is an event already.
	Offline map[string]bool
	// LastUser holds the node that last used a definition, by the definition's UUID.
	LastUser map[string]string
}

func (m memory) clone() memory {
	out := memory{make(map[string]bool, len(m.Offline)), make(map[string]string, len(m.LastUser))}
	maps.Copy(out.Offline, m.Offline)
	maps.Copy(out.LastUser, m.LastUser)
	return out
}

// detector derives events from successive Worlds.
type detector struct {
	memory
	status  func(*model.World) v1.ClusterStatus
	started time.Time
	// hasCheckedNodes is set once the nodes that did not connect to this leader have been recorded.
	hasCheckedNodes bool
	// syncing holds the resource and the node of each resync that has not finished.
	syncing map[[2]string]bool
	// recovering lists the nodes that are online again, but whose replicas are not all up to date.
	recovering []string
	// alerts are those of evaluated. sightings holds the problems of the last poll.
	evaluated *model.World
	alerts    []v1.Alert
	sightings map[problem]sighting
	found     []v1.ClusterEvent
	// refused holds the refused destructions that are events already.
	refused []model.Destruction
}

func (d *detector) add(e v1.ClusterEvent, format string, args ...any) {
	e.Timestamp, e.Message = time.Now().UnixMilli(), fmt.Sprintf(format, args...)
	d.found = append(d.found, e)
}

func (d *detector) compare(c change) {
	d.recordDestructions(c.touched.Destructions)
	for name := range c.touched.Nodes {
		if n, ok := c.world.Nodes.Get(name); ok {
			d.compareNode(c.old, c.world, n)
		}
	}
	for key := range c.touched.Definitions {
		if _, exists := c.world.Definitions.Get(key); exists {
			for r := range c.world.Resources.Under(key) {
				d.compareReplica(c.old, c.world, r)
			}
		} else if deleted, existed := c.old.Definitions.Get(key); existed {
			delete(d.LastUser, deleted.UUID)
		}
	}
	for _, id := range slices.Compact(slices.Sorted(slices.Values(c.touched.Operations))) {
		op, exists := c.world.Operations.Get(id)
		if before, ok := c.old.Operations.Get(id); !exists || (ok && !before.Running()) {
			continue
		}
		if isRoutine := op.Scheduled && op.Problem == nil; !op.Running() && !isRoutine {
			d.recordOperation(c.world, op)
		}
	}
}

// recordOperation records the end of an operation, with its problem or its first warning.
func (d *detector) recordOperation(w *model.World, op *model.Operation) {
	e := v1.ClusterEvent{Resource: op.Resources[0], Warning: op.State() == v1.OperationFailed}
	if n, ok := w.Nodes.Get(op.Subject); ok && e.Resource == "" {
		e.Node = n.Name
	}
	outcome := "succeeded."
	switch {
	case op.Canceled:
		outcome = "was canceled."
	case op.Problem != nil:
		outcome = "failed: " + cmp.Or(op.Problem.Cause, op.Problem.Message)
	case len(op.Warnings) > 0:
		e.Warning, outcome = true, "ended with a warning: "+op.Warnings[0].Message
	}
	d.add(e, "The %s %s %.250s.", operationPhrase(op.Kind), op.Subject, strings.TrimSuffix(outcome, "."))
}

// operationPhrase returns the words that precede the subject of an operation.
func operationPhrase(kind string) string {
	switch kind {
	case "gateway":
		return "change to export"
	case "verify":
		return "verification of"
	case "delete-backup":
		return "backup deletion of"
	case "restore-all":
		return "restore of all"
	}
	return strings.ReplaceAll(kind, "-", " ") + " of"
}

func (d *detector) compareNode(old, now *model.World, n *model.Node) {
	e, isOnline := v1.ClusterEvent{Node: n.Name}, now.Online(n.Name)
	wasOffline := d.Offline[n.UUID]
	switch {
	case isOnline && wasOffline:
		delete(d.Offline, n.UUID)
		if !slices.Contains(d.recovering, n.Name) {
			d.recovering = append(d.recovering, n.Name)
		}
		d.add(e, "Node %s is online again.", n.Name)
	case isOnline && !old.Online(n.Name) && time.Since(d.started) > connectTime:
		d.add(e, "Node %s is online.", n.Name)
	case !isOnline && old.Online(n.Name):
		d.Offline[n.UUID], e.Warning = true, true
		d.add(e, "Node %s went offline.", n.Name)
	}
	if isOnline && !old.Online(n.Name) {
		d.recordEarlyReports(now, n, wasOffline)
	}
	if before, ok := old.Nodes.Get(n.Name); ok && n.Evicted && !before.Evicted {
		e.Warning = true
		d.add(e, "Node %s was evicted.", n.Name)
	}
}

func (d *detector) compareReplica(old, now *model.World, r *model.Resource) {
	before, _ := old.ResourceStatus.Get(r.Definition, r.Node)
	after, _ := now.ResourceStatus.Get(r.Definition, r.Node)
	if before == after || after == nil || !now.Online(r.Node) {
		return
	}
	if replica.IsInUse(now, r) && (before == nil || !replica.IsInUse(old, r)) {
		d.recordUser(now, r)
	}
	d.recordResync(now, r)
	if before == nil {
		return
	}
	if was, ok := old.Resources.Get(r.Definition, r.Node); ok && !replica.HasFailedDisk(old, was) {
		if replica.HasFailedDisk(now, r) {
			e := v1.ClusterEvent{Node: r.Node, Resource: r.Definition, Warning: true}
			d.add(e, "The disk of %s on %s failed.", r.Definition, r.Node)
		}
	}
}

// recordUser records that a replica is in use, which is an event if another node used its resource last.
func (d *detector) recordUser(w *model.World, r *model.Resource) {
	definition, ok := w.Definitions.Get(r.Definition)
	if !ok {
		return
	}
	e := v1.ClusterEvent{Node: r.Node, Resource: r.Definition}
	switch last := d.LastUser[definition.UUID]; {
	case last == "" || last == r.Node || r.DRBD == nil: // not a change of its user
	case d.hasFailed(w, last):
		d.add(e, "%s failed over from %s to %s.", r.Definition, last, r.Node)
	default:
		d.add(e, "%s is now in use on %s, after %s.", r.Definition, r.Node, last)
	}
	d.LastUser[definition.UUID] = r.Node
}

func (d *detector) recordResync(w *model.World, r *model.Resource) {
	e := v1.ClusterEvent{Node: r.Node, Resource: r.Definition}
	// DRBD reports the end of a resync and the new disk state separately.
	_, isSyncing := replica.ResyncProgress(w, r.Definition, r.Node)
	switch id := [2]string{r.Definition, r.Node}; {
	case isSyncing && !d.syncing[id]:
		d.syncing[id] = true
		d.add(e, "The resync of %s to %s started.", r.Definition, r.Node)
	case !isSyncing && d.syncing[id] && replica.IsUpToDate(w, r):
		delete(d.syncing, id)
		d.add(e, "The resync of %s to %s finished.", r.Definition, r.Node)
	}
}

// recordEarlyReports examines the reports that a node has sent before it counted as online. After an outage, some of
// them are still those from before, so they do not show who uses a resource.
func (d *detector) recordEarlyReports(w *model.World, n *model.Node, wasOffline bool) {
	for r := range w.ResourcesOn(n.Name) {
		if !wasOffline && replica.IsInUse(w, r) {
			d.recordUser(w, r)
		}
		d.recordResync(w, r)
	}
}
