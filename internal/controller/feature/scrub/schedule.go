package scrub

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

const (
	day = 24 * time.Hour
	// overdueAfter is how long a scheduled scrub may be late before that raises an alert.
	overdueAfter  = 7 * day
	tooLittleTime = "it has not had enough time yet; see " + prop.KeyScrubWindow + ", " + prop.KeyScrubMaxPerNode +
		" and " + prop.KeyScrubMaxRate
)

// Agenda is the pending work of the scheduler.
type Agenda struct {
	// Start lists the resources whose automatic scrub can start now, the most urgent first. Together, they stay
	// within the limits of the nodes.
	Start []string
	// Overdue holds the changed values of model.Scrubs.Overdue by resource.
	Overdue map[string]string
	// IsScheduled reports whether any resource will need an automatic scrub, and IsUrgent whether one is in doubt.
	IsScheduled, IsUrgent bool
}

// Due finds the resources to scrub: those whose interval has passed, and those whose replicas are in doubt.
func Due(w *model.World, now time.Time) Agenda {
	out := Agenda{Overdue: map[string]string{}}
	var urgent, due []*model.Definition
	for d := range w.Definitions.All {
		interval, inDoubt := intervalOf(w, d), isInDoubt(w, d)
		out.IsScheduled = out.IsScheduled || interval > 0 || inDoubt
		out.IsUrgent = out.IsUrgent || inDoubt
		switch {
		case inDoubt && now.Sub(lastStart(w, d)).Abs() >= urgentDelay(w, d):
			urgent = append(urgent, d)
		case interval > 0 && isDue(w, d, interval, now) && isInWindow(w, d, now):
			due = append(due, d)
		}
		if reason := overdueReason(w, d, interval, now); reason != cmp.Or(d.Scrubs, &model.Scrubs{}).Overdue {
			out.Overdue[d.Name] = reason
		}
	}
	slices.SortStableFunc(due, func(a, b *model.Definition) int { return lastStart(w, a).Compare(lastStart(w, b)) })
	load := loadOf(w, now, func(*model.Scrub) bool { return true })
	for _, d := range slices.Concat(urgent, due) {
		if nodes, _ := disksOf(w, d); load.fullNode(w, nodes) == "" && automaticRefusal(w, d) == "" {
			load.add(nodes)
			out.Start = append(out.Start, d.Name)
		}
	}
	return out
}

// IsRunning reports whether a resource exists and is being scrubbed.
func IsRunning(w *model.World, resource string) bool {
	d, ok := w.Definitions.Get(resource)
	return ok && d.RunningScrub() != nil
}

// isInDoubt reports whether DRBD suggests that the replicas differ, and no scrub has confirmed that yet.
func isInDoubt(w *model.World, d *model.Definition) bool {
	return len(w.KnownDifferences(d)) == 0 && (len(d.UnverifiedNodes()) > 0 || hasMarks(w, d))
}

func automaticRefusal(w *model.World, d *model.Definition) string {
	nodes, _ := disksOf(w, d)
	if b := refusal(w, d, &model.Scrub{Nodes: nodes}); b != nil {
		return b.Cause
	}
	return snapshotRefusal(w, d, nodes, true).Problem()
}

// overdueReason returns why a resource has gone without its scheduled scrub for too long, or "".
func overdueReason(w *model.World, d *model.Definition, interval time.Duration, now time.Time) string {
	last := createdAt(w, d)
	if result := d.LastScrub(); result != nil {
		last = time.UnixMilli(result.Ended)
	}
	isBeingCreated := last.IsZero()
	if interval == 0 || isBeingCreated || now.Sub(last) < interval+overdueAfter {
		return ""
	}
	switch nodes, _ := disksOf(w, d); {
	case len(nodes) < 2:
		return ""
	case d.RunningScrub() != nil:
		return cmp.Or(d.Scrubs.Overdue, tooLittleTime)
	case isUnfinished(d):
		return cmp.Or(automaticRefusal(w, d), "its last scrub did not finish")
	}
	return cmp.Or(automaticRefusal(w, d), tooLittleTime)
}

// StartScheduled carries out an agenda, as far as that is still possible, and describes what it did.
func StartScheduled(tx *model.Tx, agenda Agenda) (actions []string) {
	for _, name := range slices.Sorted(maps.Keys(agenda.Overdue)) {
		if _, ok := tx.Definitions.Get(name); ok {
			put(tx, name, func(all *model.Scrubs) { all.Overdue = agenda.Overdue[name] })
		}
	}
	for _, name := range agenda.Start {
		d, ok := tx.Definitions.Get(name)
		if !ok {
			continue
		}
		if s, err := Start(tx, d, v1.ScrubRequest{}); err == nil {
			operation.Update(tx, s.Operation, func(op *model.Operation) { op.Scheduled = true })
			actions = append(actions, "started an automatic scrub of resource '"+name+"'")
		}
	}
	return actions
}

// intervalOf returns 0 for a resource without scheduled scrubs. The default covers only storage with snapshots whose
// unused blocks read as zeros, because they would otherwise be reported as corruption.
func intervalOf(w *model.World, d *model.Definition) time.Duration {
	if _, isSet := w.Prop(d, prop.KeyScrubInterval); isSet || !replica.IsReplicated(d) {
		return time.Duration(number(w, d, prop.KeyScrubInterval)) * day
	}
	for r := range w.Resources.Under(d.Name) {
		for _, v := range r.Volumes {
			st, ok := w.PoolStatus.Get(r.Node, v.Pool)
			readsZeros := ok && !st.Unzeroed && desired.IsZeroFilled(w, r.Node, v.Pool, r.Stack)
			if r.Diskless == model.Diskful && (!readsZeros || unsupportedReason(w, r, true) != "") {
				return 0
			}
		}
	}
	return prop.DefaultScrubIntervalDays * day
}

func isDue(w *model.World, d *model.Definition, interval time.Duration, now time.Time) bool {
	if d.Scrubs != nil && d.Scrubs.IsDueEarly {
		return true
	}
	if isUnfinished(d) {
		interval = day
	}
	return now.Sub(lastStart(w, d)).Abs() >= interval // a start in the future was recorded by a wrong clock
}

// urgentDelay returns the time between two scrubs of a resource in doubt. The fault that raised the doubt often
// interrupts the first, so the delay starts short, and doubles with each failure.
func urgentDelay(w *model.World, d *model.Definition) time.Duration {
	const longest = 6 * time.Hour
	if !isUnfinished(d) {
		return time.Minute
	}
	var delay time.Duration
	for op := range w.Operations.All {
		isSinceResult := d.LastScrub() == nil || op.Started.UnixMilli() > d.LastScrub().Ended
		if op.Kind != kindName || op.Resources[0] != d.Name || !isSinceResult {
			continue
		}
		if op.Canceled && op.Started.Equal(d.Scrubs.Started) {
			return longest
		}
		delay = min(max(2*delay, time.Minute), longest)
	}
	return cmp.Or(delay, longest) // the operations have been pruned
}

// isUnfinished reports whether the latest scrub has no result.
func isUnfinished(d *model.Definition) bool {
	if d.Scrubs == nil || d.Scrubs.Started.IsZero() {
		return false
	}
	return d.Scrubs.Last == nil || d.Scrubs.Last.Ended < d.Scrubs.Started.UnixMilli()
}

// lastStart returns when the last scrub started, or else when the resource was created.
func lastStart(w *model.World, d *model.Definition) time.Time {
	if d.Scrubs != nil && !d.Scrubs.Started.IsZero() {
		return d.Scrubs.Started
	}
	return createdAt(w, d)
}

func createdAt(w *model.World, d *model.Definition) (at time.Time) {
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

// isOutsideWindow reports whether a scrub has to pause. Repairs, and scrubs of replicas in doubt, do not.
func isOutsideWindow(w *model.World, op *model.Operation, now time.Time) bool {
	d, s := scrubOf(w, op)
	isEarly := s.Phase == model.ScrubQueued || s.Phase == model.ScrubCompare
	isRoutine := op.Scheduled && !isInDoubt(w, d)
	return isRoutine && isEarly && !isInWindow(w, d, now)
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
		isReading := s.TaskNode != "" || (s.Digest != nil && !s.Digest.Paused)
		return s.Operation != r.Operation && (isAhead || isReading)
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
