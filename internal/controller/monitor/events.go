package monitor

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	maxEvents        = 5000
	maxQueuedChanges = 256
	// connectTime is how long after the start of a leader the connection of a node is not an event.
	connectTime = 10 * time.Second
)

type change struct {
	old, world *model.World
	touched    model.Touched
}

// backlog holds the changes that have not been examined yet.
type backlog struct {
	mu      sync.Mutex
	changes []change
	wake    chan struct{}
}

// add merges the changes beyond maxQueuedChanges into one. That bounds the memory, and loses only the states that both
// begin and end during a burst.
func (b *backlog) add(c change) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.changes) < maxQueuedChanges {
		b.changes = append(b.changes, c)
		return
	}
	if len(b.changes) == maxQueuedChanges {
		b.changes = append(b.changes, change{old: c.old,
			touched: model.Touched{Nodes: map[string]string{}, Definitions: map[string]string{}}})
	}
	merged := &b.changes[maxQueuedChanges]
	maps.Copy(merged.touched.Nodes, c.touched.Nodes)
	maps.Copy(merged.touched.Definitions, c.touched.Definitions)
	merged.world, merged.touched.Operations = c.world, append(merged.touched.Operations, c.touched.Operations...)
}

func (b *backlog) take() (out []change) {
	b.mu.Lock()
	defer b.mu.Unlock()
	out, b.changes = b.changes, nil
	return out
}

// OnChange implements engine.Listener. It never waits for the change to be examined.
func (m *Monitor) OnChange(old, now *model.World, t model.Touched) {
	if m.cfg.Interval == 0 {
		return
	}
	m.backlog.add(change{old, now, t})
	select {
	case m.backlog.wake <- struct{}{}:
	default:
	}
}

// Events implements iostats.Source.
func (m *Monitor) Events() []v1.ClusterEvent {
	m.mu.Lock()
	defer m.mu.Unlock()
	out := slices.Clone(m.events)
	slices.Reverse(out)
	return out
}

func (m *Monitor) recordEvents(ctx context.Context) {
	host, _ := os.Hostname()
	m.mu.Lock()
	d := detector{started: time.Now(), memory: m.memory.clone(), syncing: map[[2]string]bool{}}
	m.mu.Unlock()
	ticker := time.NewTicker(m.cfg.Interval)
	defer ticker.Stop()
	d.add(v1.ClusterEvent{}, "The controller on %s became the leader.", host)
	for isTick := false; ; {
		if isTick || len(d.found) > 0 {
			m.publishEvents(&d)
		}
		select {
		case <-ctx.Done():
			return
		case <-m.backlog.wake:
			isTick = false
		case <-ticker.C:
			isTick = true
		}
		for _, c := range m.backlog.take() {
			d.compare(c)
		}
		if isTick {
			d.poll(m.cfg.World())
		}
	}
}

func (m *Monitor) publishEvents(d *detector) {
	remembered := d.clone()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.events = append(m.events, d.found...)
	m.events, m.memory, d.found = m.events[max(len(m.events)-maxEvents, 0):], remembered, nil
}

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
	started time.Time
	// hasCheckedNodes is set once the nodes that did not connect to this leader have been recorded.
	hasCheckedNodes bool
	// syncing holds the resource and the node of each resync that has not finished.
	syncing map[[2]string]bool
	// recovering lists the nodes that are online again, but whose replicas are not all up to date.
	recovering []string
	// alerts are those of evaluated. sightings counts the consecutive polls that have found each problem.
	evaluated *model.World
	alerts    []v1.Alert
	sightings map[problem]int
	found     []v1.ClusterEvent
}

func (d *detector) add(e v1.ClusterEvent, format string, args ...any) {
	e.Timestamp, e.Message = time.Now().UnixMilli(), fmt.Sprintf(format, args...)
	d.found = append(d.found, e)
}

func (d *detector) compare(c change) {
	for name := range c.touched.Nodes {
		if n, ok := c.world.Nodes.Get(name); ok {
			d.compareNode(c.old, c.world, n)
		}
	}
	for key := range c.touched.Definitions {
		if definition, exists := c.world.Definitions.Get(key); exists {
			for r := range c.world.Resources.Under(key) {
				d.compareReplica(c.old, c.world, r, definition.UUID)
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
	switch {
	case isOnline && d.Offline[n.UUID]:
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
	if before, ok := old.Nodes.Get(n.Name); ok && n.Evicted && !before.Evicted {
		e.Warning = true
		d.add(e, "Node %s was evicted.", n.Name)
	}
}

func (d *detector) compareReplica(old, now *model.World, r *model.Resource, definitionUUID string) {
	before, _ := old.ResourceStatus.Get(r.Definition, r.Node)
	after, _ := now.ResourceStatus.Get(r.Definition, r.Node)
	if before == after || after == nil || !now.Online(r.Node) {
		return
	}
	e := v1.ClusterEvent{Node: r.Node, Resource: r.Definition}
	if replica.IsInUse(now, r) && (before == nil || !replica.IsInUse(old, r)) {
		switch last := d.LastUser[definitionUUID]; {
		case last == "" || last == r.Node || r.DRBD == nil:
		case !d.hasFailed(now, last):
			d.add(e, "%s is now in use on %s, after %s.", r.Definition, r.Node, last)
		default:
			d.add(e, "%s failed over from %s to %s.", r.Definition, last, r.Node)
		}
		d.LastUser[definitionUUID] = r.Node
	}
	// DRBD reports the end of a resync and the new disk state separately.
	_, isSyncing := replica.ResyncProgress(now, r.Definition, r.Node)
	switch id := [2]string{r.Definition, r.Node}; {
	case isSyncing && !d.syncing[id]:
		d.syncing[id] = true
		d.add(e, "The resync of %s to %s started.", r.Definition, r.Node)
	case !isSyncing && d.syncing[id] && replica.IsUpToDate(now, r):
		delete(d.syncing, id)
		d.add(e, "The resync of %s to %s finished.", r.Definition, r.Node)
	}
	if before == nil {
		return
	}
	if was, ok := old.Resources.Get(r.Definition, r.Node); ok && !replica.HasFailedDisk(old, was) {
		if e.Warning = true; replica.HasFailedDisk(now, r) {
			d.add(e, "The disk of %s on %s failed.", r.Definition, r.Node)
		}
	}
}
