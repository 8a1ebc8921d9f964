package redundancy

import (
	"cmp"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Need is a change of disks that a policy asks for. A policy changes no replica. It states the need as long as that
// exists, and Meet chooses the target when the change can start.
type Need struct {
	// Reason is the kind of the operation, which also determines the priority.
	Reason, Resource string
	// Adds is set if a new disk is needed. From is a node whose replica is deleted, after that disk is complete.
	Adds bool
	From string
	// Replaces is the node of a lost disk. That replica is not changed.
	Replaces string
	// Targets, unless it is empty, lists the nodes that may get the disk. Excluded lists nodes that may not.
	Targets, Excluded []string
}

func (n Need) node() string { return cmp.Or(n.From, n.Replaces) }

// needsOf returns what one policy asks for.
func needsOf(w *model.World, d *model.Definition, reason string, now time.Time) []Need {
	switch reason {
	case kindEviction:
		return evictionNeeds(w, d)
	case kindEvacuation:
		return evacuationNeeds(w, d)
	case kindAutoDiskful:
		return autoDiskfulNeeds(w, d, now)
	case kindRebuild:
		return rebuildNeeds(w, d)
	}
	return countNeeds(w, d)
}

// Outcome is the result of a round of background work.
type Outcome struct {
	// Log describes what was started.
	Log []string
	// IsQueued is set if needs are waiting for their turn, so that another round should follow soon.
	IsQueued bool
	blockers map[string]*replica.Blocker
}

// Meet starts the changes that can be admitted, and records why the others are blocked.
func Meet(tx *model.Tx, needs []Need) Outcome {
	out := Outcome{blockers: map[string]*replica.Blocker{}}
	if len(needs) == 0 {
		return out
	}
	sortByUrgency(tx.World, needs)
	p, s := newPlanner(tx), newSlots(tx.World)
	unmet, isChanged := map[string]*model.UnmetNeed{}, map[string]bool{}
	for _, n := range needs {
		if isChanged[n.Resource] {
			continue // the need was determined before that change
		}
		switch b := p.meet(s, n); {
		case b == nil:
			isChanged[n.Resource] = true
			out.Log = append(out.Log, describeNeed(tx.World, n))
		case b.IsQueued:
			out.IsQueued = true
		case unmet[n.Resource] == nil:
			out.blockers[n.Resource], unmet[n.Resource] = b, unmetNeed(tx, n, b)
		}
	}
	for _, n := range needs {
		recordUnmet(tx, n, unmet[n.Resource])
	}
	return out
}

// sortByUrgency puts repairs first, and among equals the resource with the least redundancy.
func sortByUrgency(w *model.World, needs []Need) {
	upToDate := map[string]int{}
	for _, n := range needs {
		upToDate[n.Resource] = replica.UpToDateCount(w, n.Resource)
	}
	slices.SortStableFunc(needs, func(a, b Need) int {
		return cmp.Or(priority(a.Reason)-priority(b.Reason), upToDate[a.Resource]-upToDate[b.Resource])
	})
}

func describeNeed(w *model.World, n Need) string {
	if d, _ := w.Definitions.Get(n.Resource); n.Adds {
		return n.Reason + ": " + describeMove(d.Name, d.RunningMove())
	}
	return n.Reason + ": delete " + describe.ResourceName(n.Resource, n.From)
}

func (p *planner) meet(s slots, n Need) *replica.Blocker {
	if isRepair(n.Reason) {
		yieldToRepair(p.tx, n.Resource)
	}
	d, _ := p.tx.Definitions.Get(n.Resource)
	c := change{d: d, Move: model.Move{From: model.Location{Node: n.From}, ByPolicy: true},
		isRepair: isRepair(n.Reason), replaces: n.Replaces}
	if !n.Adds {
		return deleteSource(p.tx, c)
	}
	if d.Moves != nil {
		return queued()
	}
	if b := admitCopy(p.tx.World, c); b != nil {
		return b
	}
	c, b := p.chooseTarget(s, n, c)
	if b != nil {
		return b
	}
	startCopy(p.tx, c, model.MovePlan{Operation: ensureOperation(p.tx, n), Moves: []model.Move{c.Move}})
	s.take(c)
	p.byLocation[c.To].FreeKiB -= c.SizeKiB
	if target, _ := p.tx.Resources.Get(d.Name, c.To.Node); n.Reason == kindAutoDiskful {
		replica.SetProp(p.tx, target, replica.KeyDiskfulBy, replica.ByAutoDiskful)
	}
	return nil
}

// chooseTarget completes a change with the best location that is admitted.
func (p *planner) chooseTarget(s slots, n Need, c change) (change, *replica.Blocker) {
	w := p.tx.World
	stack := replica.StackForDisk(w, c.d, n.From)
	relocation, err := placement.NewRelocation(w, c.d, stack)
	if err != nil {
		return c, replica.Blocked(causeOf(err), "")
	}
	relocation.Restrict(w, n.Targets, n.Excluded)
	size := footprintOf(w, c.d, stack)
	pools, err := p.findTargets(relocation, model.Location{Node: n.node(), Pool: poolName(w, n)}, size)
	if err != nil {
		return c, replica.Blocked(causeOf(err), fixStorage)
	}
	var mildest *replica.Blocker
	for _, pool := range pools {
		c.To, c.SizeKiB = locationOfPool(pool), size.in(pool)
		b := admit(p.tx, s, c)
		if b == nil {
			return c, nil
		}
		if mildest == nil || b.IsQueued {
			mildest = b
		}
	}
	return c, mildest
}

// poolName returns the pool of the disk that a need replaces, or else of any disk of its resource.
func poolName(w *model.World, n Need) (name string) {
	for r := range w.Resources.Under(n.Resource) {
		isPreferred := name == "" || r.Node == n.node()
		if at, ok := locationOf(w, r); ok && isPreferred && r.Diskless == model.Diskful {
			name = at.Pool
		}
	}
	return name
}

// deleteSource deletes the replica that a policy no longer needs, or that has been migrated.
func deleteSource(tx *model.Tx, c change) *replica.Blocker {
	source, _ := tx.Resources.Get(c.d.Name, c.From.Node)
	if replica.IsAddingDisk(source) {
		_, _ = replica.StartRemoveDisk(tx, source, model.DRBDDiskless) // that cannot fail for a disk without data
		return nil
	}
	target := replica.MigrationTarget(replica.Replicas(tx.World, c.d.Name), source.Node)
	if target != nil {
		c.To.Node = target.Node
	}
	if b := admitRemoval(tx.World, c); b != nil {
		return b
	}
	replica.Delete(tx, source)
	if target != nil {
		replica.SetProp(tx, target, replica.KeyMigrateFrom, "")
	}
	return nil
}

func unmetNeed(tx *model.Tx, n Need, b *replica.Blocker) *model.UnmetNeed {
	return &model.UnmetNeed{Reason: n.Reason, Node: n.node(), Cause: b.Cause, Correction: b.Correction, Updated: tx.Now}
}

// recordUnmet stores why a need is blocked, or with nil that it is not. The record of a more urgent need is kept.
func recordUnmet(tx *model.Tx, n Need, unmet *model.UnmetNeed) {
	// A cause can contain the free space of a pool, which changes all the time.
	const minAge = time.Minute
	d, _ := tx.Definitions.Get(n.Resource)
	old := d.UnmetNeed
	if old == unmet || (old != nil && priority(old.Reason) < priority(n.Reason)) {
		return
	}
	if old != nil && unmet != nil && old.Reason == unmet.Reason {
		if old.Cause == unmet.Cause || tx.Now.Sub(old.Updated).Abs() < minAge {
			return
		}
	}
	next := *d
	next.UnmetNeed = unmet
	tx.PutDefinition(&next)
}

// forgetUnmet removes the record of a need that no longer exists.
func forgetUnmet(tx *model.Tx, d *model.Definition) {
	u := d.UnmetNeed
	if u == nil {
		return
	}
	if !slices.ContainsFunc(needsOf(tx.World, d, u.Reason, tx.Now), func(n Need) bool { return n.node() == u.Node }) {
		recordUnmet(tx, Need{Reason: u.Reason, Resource: d.Name}, nil)
	}
}
