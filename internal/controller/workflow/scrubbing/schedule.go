package scrubbing

import (
	"slices"
	"strconv"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

const day = 24 * time.Hour

// Due returns the names of the resources whose scheduled scrub can start now, the longest waiting first. Together,
// they stay within the limits of the nodes. isScheduled reports whether any resource has a schedule.
func Due(w *model.World, now time.Time) (names []string, isScheduled bool) {
	var due []*model.Definition
	for d := range w.Definitions.All {
		interval := intervalOf(w, d)
		isScheduled = isScheduled || interval > 0
		if interval > 0 && isDue(w, d, interval, now) && isInWindow(w, d, now) {
			due = append(due, d)
		}
	}
	slices.SortStableFunc(due, func(a, b *model.Definition) int { return lastStart(w, a).Compare(lastStart(w, b)) })
	load := loadOf(w, now, func(*model.Scrub) bool { return true })
	for _, d := range due {
		nodes, _ := disksOf(w, d)
		if load.fullNode(w, nodes) != "" {
			continue
		}
		if cause, _ := refusal(w, d, &model.Scrub{Nodes: nodes}); cause == "" {
			load.add(nodes)
			names = append(names, d.Name)
		}
	}
	return names, isScheduled
}

// StartScheduled starts the scrubs that Due has returned, if that is still possible, and describes what it did.
func StartScheduled(tx *model.Tx, names []string) (actions []string) {
	for _, name := range names {
		d, ok := tx.Definitions.Get(name)
		if !ok {
			continue
		}
		if s, err := Start(tx, d, v1.ScrubRequest{}); err == nil {
			workflow.Update(tx, s.Operation, func(op *model.Operation) { op.Scheduled = true })
			actions = append(actions, "started the scheduled scrub of resource '"+name+"'")
		}
	}
	return actions
}

// intervalOf returns 0 for a resource without scheduled scrubs. The default covers only storage whose unused blocks
// read as zeros, because they would otherwise be reported as corruption.
func intervalOf(w *model.World, d *model.Definition) time.Duration {
	if _, isSet := w.Prop(d, prop.KeyScrubInterval); isSet || !replica.IsReplicated(d) {
		return time.Duration(number(w, d, prop.KeyScrubInterval)) * day
	}
	for r := range w.Resources.Under(d.Name) {
		for _, v := range r.Volumes {
			st, ok := w.PoolStatus.Get(r.Node, v.Pool)
			readsZeros := ok && !st.Unzeroed && desired.IsZeroFilled(w, r.Node, v.Pool, r.Stack)
			if r.Diskless == model.Diskful && !readsZeros {
				return 0
			}
		}
	}
	return prop.DefaultScrubIntervalDays * day
}

func isDue(w *model.World, d *model.Definition, interval time.Duration, now time.Time) bool {
	started := lastStart(w, d)
	isComplete := d.LastScrub() != nil && d.LastScrub().Ended >= started.UnixMilli()
	if d.Scrubs != nil && !isComplete {
		interval = day
	}
	return now.Sub(started).Abs() >= interval // a start in the future was recorded by a wrong clock
}

// lastStart returns when the last scrub started, or else when the resource was created.
func lastStart(w *model.World, d *model.Definition) (at time.Time) {
	if d.Scrubs != nil {
		return d.Scrubs.Started
	}
	for r := range w.Resources.Under(d.Name) {
		if r.Created != nil && (at.IsZero() || r.Created.Before(at)) {
			at = *r.Created
		}
	}
	return at
}

func isInWindow(w *model.World, d *model.Definition, now time.Time) bool {
	window, _ := w.Prop(d, prop.KeyScrubWindow)
	from, to, _ := strings.Cut(window, "-")
	clock := now.UTC().Format("15:04")
	if from < to {
		return from <= clock && clock < to
	}
	return from <= clock || clock < to // across midnight, or all day
}

// isOutsideWindow reports whether a scrub has to pause. The short phases after the first do not.
func isOutsideWindow(w *model.World, op *model.Operation, now time.Time) bool {
	d, s := scrubOf(w, op)
	isEarly := s.Phase == model.ScrubQueued || s.Phase == model.ScrubCompare
	return op.Scheduled && isEarly && !isInWindow(w, d, now)
}

// pauseReason returns the setting that keeps the scrub from starting a task, or "".
func (r *run) pauseReason() string {
	w := r.tx.World
	if isOutsideWindow(w, r.op, r.tx.Now) {
		return "the time is outside of " + prop.KeyScrubWindow
	}
	for _, node := range r.Nodes {
		// Once differences are known, the scrub is a repair itself.
		if !w.ReplicasMayDiffer(r.d) && len(replica.Resyncs(w, node)) >= replica.ResyncLimit(w, node) {
			return "the resyncs of node '" + node + "' have reached " + prop.KeyMoveMaxPerNode
		}
	}
	load := loadOf(w, r.tx.Now, func(s *model.Scrub) bool {
		// A scrub that has started competes only for its next task, so that two of them cannot wait for each other.
		isAhead := r.Phase == model.ScrubQueued && s.Phase != model.ScrubQueued
		return s.Operation != r.Operation && (isAhead || s.TaskNode != "")
	})
	if node := load.fullNode(w, r.Nodes); node != "" {
		return "node '" + node + "' has reached " + prop.KeyScrubMaxPerNode
	}
	return ""
}

// nodeLoad counts scrubs by node.
type nodeLoad map[string]int

// loadOf counts the scrubs that match and are not waiting for their time window.
func loadOf(w *model.World, now time.Time, matches func(*model.Scrub) bool) nodeLoad {
	load := nodeLoad{}
	for op := range w.Operations.All {
		if op.Kind != kindName || !op.Running() {
			continue
		}
		if _, s := scrubOf(w, op); s != nil && matches(s) && !isOutsideWindow(w, op, now) {
			load.add(s.Nodes)
		}
	}
	return load
}

func (l nodeLoad) add(nodes []string) {
	for _, node := range nodes {
		l[node]++
	}
}

// fullNode returns one of the nodes that cannot take part in another scrub, or "".
func (l nodeLoad) fullNode(w *model.World, nodes []string) string {
	for _, node := range nodes {
		if l[node] >= prop.Int(prop.KeyScrubMaxPerNode, 1, w.NodeScope(node).NodeOptions()...) {
			return node
		}
	}
	return ""
}

// number returns an inherited numeric property, or 0 if it is not set.
func number(w *model.World, d *model.Definition, key string) int64 {
	text, _ := w.Prop(d, key)
	n, _ := strconv.ParseInt(text, 10, 32)
	return n
}
