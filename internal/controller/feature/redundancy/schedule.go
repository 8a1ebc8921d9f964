package redundancy

import (
	"cmp"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// stallTimeout is how long a move may be blocked before it fails or, if it has started, raises an alert.
const stallTimeout = 10 * time.Minute

// Schedule advances the running moves, starts queued moves within the limits, and ends the finished operations.
func Schedule(tx *model.Tx) {
	for _, d := range planned(tx.World, "") {
		switch {
		case d.Rollback != nil:
			fail(tx, d, "the resource was rolled back")
		case d.Deleting != nil:
			setPlan(tx, d.Name, nil)
		case d.Moves.Phase != model.MoveQueued:
			recordBlocker(tx, d.Name, advanceMove(tx, d))
		}
	}
	s := newSlots(tx.World)
	for _, q := range queue(tx.World) {
		b := startMove(tx, s, q.change)
		if b == nil {
			s.take(q.change)
		}
		recordBlocker(tx, q.d.Name, b.Problem())
	}
	endFinished(tx)
}

// rankedPlan is the first move of a plan, and the keys by which it is queued.
type rankedPlan struct {
	change
	priority, upToDate int
}

func rank(w *model.World, d *model.Definition) rankedPlan {
	q := rankedPlan{change: change{d: d, Move: d.Moves.Moves[0], isRepair: true}}
	if op, ok := w.Operations.Get(d.Moves.Operation); ok && !restoresRedundancy(q.Move) {
		q.priority, q.isRepair = priority(op.Kind), isRepair(op.Kind)
	}
	return q
}

// queue returns the queued moves: repairs first, and among equals the resource with the least redundancy.
func queue(w *model.World) (out []rankedPlan) {
	for _, d := range planned(w, "") {
		if d.Moves.Phase == model.MoveQueued {
			q := rank(w, d)
			q.upToDate, q.replaces = replica.UpToDateCount(w, d.Name), failedNode(w, d)
			out = append(out, q)
		}
	}
	slices.SortStableFunc(out, func(a, b rankedPlan) int {
		return cmp.Or(a.priority-b.priority, a.newness()-b.newness(), a.upToDate-b.upToDate)
	})
	return out
}

// newness puts the second half of a move before new moves, which limits the number of temporary replicas.
func (q rankedPlan) newness() int {
	if q.Returns {
		return 0
	}
	return 1
}

// slots counts the data movement by node.
type slots struct {
	w *model.World
	// moves includes the repairs. resyncs caches the number of resyncs that belong to no move.
	moves, repairs, resyncs map[string]int
	incomingKiB             map[model.Location]int64
}

// newSlots counts the running moves.
func newSlots(w *model.World) slots {
	s := slots{w: w, moves: map[string]int{}, repairs: map[string]int{}, resyncs: map[string]int{},
		incomingKiB: map[model.Location]int64{}}
	for _, d := range planned(w, "") {
		if d.Moves.Phase != model.MoveQueued && !d.Moves.Stalled {
			s.take(rank(w, d).change)
		}
	}
	return s
}

func (s slots) take(m change) {
	if m.To.Node != "" {
		s.incomingKiB[m.To] += m.SizeKiB
	}
	for _, node := range []string{m.From.Node, m.To.Node} {
		s.moves[node]++
		if m.isRepair {
			s.repairs[node]++
		}
	}
}

// isFreeFor reports whether it is the turn of a move. A repair waits only for other repairs.
func (s slots) isFreeFor(m change) bool {
	for _, node := range []string{m.From.Node, m.To.Node} {
		if node == "" {
			continue
		}
		used := s.repairs[node]
		if !m.isRepair {
			used = s.moves[node] + s.otherResyncs(node)
		}
		if used >= replica.ResyncLimit(s.w, node) {
			return false
		}
	}
	// A pool's free space is reliable only when nothing is being copied into it.
	if incoming := s.incomingKiB[m.To]; incoming > 0 && !hasRoom(s.w, m.To, incoming+m.SizeKiB) {
		return false
	}
	return m.isRepair || m.d.RunningScrub() == nil
}

// otherResyncs counts the resyncs of a node that have other causes, such as a request or a reboot.
func (s slots) otherResyncs(node string) int {
	n, counted := s.resyncs[node]
	if counted {
		return n
	}
	for _, r := range replica.Resyncs(s.w, node) {
		if d, ok := s.w.Definitions.Get(r.Definition); ok && d.RunningMove().To.Node != r.Node {
			n++
		}
	}
	s.resyncs[node] = n
	return n
}

// recordBlocker stores why a plan cannot proceed, and applies the stallTimeout.
func recordBlocker(tx *model.Tx, resource, blocker string) {
	d, _ := tx.Definitions.Get(resource)
	if d.Moves == nil {
		return
	}
	plan := *d.Moves
	switch {
	case blocker == "":
		plan.BlockedSince = time.Time{}
	case plan.Blocked == "":
		plan.BlockedSince = tx.Now
	}
	plan.Blocked, plan.Stalled = blocker, blocker != "" && tx.Now.Sub(plan.BlockedSince) >= stallTimeout
	// Without its plan, a resource that has not got its disk back is completed by the balancer.
	to := plan.Moves[0].To.Node
	awaitsNode := plan.Moves[0].Returns && !tx.Online(to) && !replica.IsNodeVacating(tx.World, to)
	switch {
	case plan.Stalled && plan.Phase == model.MoveQueued && !awaitsNode:
		fail(tx, d, blocker)
	case plan.Blocked != d.Moves.Blocked || plan.Stalled != d.Moves.Stalled:
		setPlan(tx, resource, &plan)
	}
}

// isUntouched reports whether a plan can be dropped without leaving anything half done.
func isUntouched(plan *model.MovePlan) bool {
	return plan.Phase == model.MoveQueued && !plan.Moves[0].Returns
}

func setPlan(tx *model.Tx, resource string, plan *model.MovePlan) {
	d, _ := tx.Definitions.Get(resource)
	next := *d
	next.Moves = plan
	tx.PutDefinition(&next)
}
