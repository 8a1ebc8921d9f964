package redundancy

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"sort"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placer"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

const (
	defaultThresholdPercent = 10
	rebalanceSubject        = "the storage pools"
	// minSharePercent is the size, relative to its pool, below which a disk is not worth a move.
	minSharePercent = 0.01
)

// Rebalance starts the moves that even out the usage of the pools with the same name. If poolName is not empty,
// only the pools with that name take part.
func Rebalance(tx *model.Tx, poolName string) ([]v1.ApiCallRc, error) {
	if running := movingOperations(tx.World); len(running) > 0 {
		return nil, apierror.New(v1.FailInUse, "Cannot rebalance now.").
			Because("the %s of %s is changing the usage of the pools", running[0].Kind, running[0].Subject).
			Fix("Wait for it with 'operation wait %s'.", running[0].ID)
	}
	p := newPlanner(tx)
	isNamed := func(pool *placer.Pool) bool { return strings.EqualFold(pool.Name, poolName) }
	if poolName != "" && !slices.ContainsFunc(p.pools, isNamed) {
		return nil, apierror.New(v1.FailNotFoundStoragePool, "Cannot rebalance storage pool '%s'.", poolName).
			Because("field 'storage_pool': no node has a diskful pool with that name").Fix("See 'storage-pool list'.")
	}
	warnings := p.rebalance(poolName)
	out, err := p.start(model.Operation{Kind: kindRebalance, Subject: rebalanceSubject}, "There is nothing to move.")
	return append(out, warnings...), err
}

// IsRebalanceAutomatic reports whether RebalanceAutomatically should be called periodically.
func IsRebalanceAutomatic(w *model.World) bool { return prop.IsTrue(w.Props()[prop.KeyRebalanceAuto]) }

// RebalanceAutomatically starts to rebalance all pools, unless other moves are pending or the last attempt still
// needs attention. It returns log messages.
func RebalanceAutomatically(tx *model.Tx) []string {
	hasFailed := func(op *model.Operation) bool { return op.Kind == kindRebalance && op.RaisesAlert() }
	if len(movingOperations(tx.World)) > 0 || slices.ContainsFunc(slices.Collect(tx.Operations.All), hasFailed) {
		return nil
	}
	p := newPlanner(tx)
	p.rebalance("")
	return p.startAutomatically(model.Operation{Kind: kindRebalance, Subject: rebalanceSubject})
}

// rebalance plans the moves, and returns a warning for each pool name that remains uneven.
func (p *planner) rebalance(poolName string) (warnings []v1.ApiCallRc) {
	w, tiers := p.tx.World, map[string][]*placer.Pool{}
	for _, pool := range p.pools {
		isInService := w.Online(pool.Node) && !w.InMaintenance(pool.Node) && !replica.IsNodeVacating(w, pool.Node)
		isMeasurable := pool.CapacityKnown && pool.TotalKiB > 0 && pool.SharedSpace == ""
		takesData := !pool.NoAutoplace && !pool.HasFailingDisk
		isSelected := takesData && strings.EqualFold(cmp.Or(poolName, pool.Name), pool.Name)
		if isUsable := isInService && pool.CapacityKnown; isSelected && !isUsable {
			warnings = append(warnings, v1.ApiCallRc{RetCode: v1.MaskWarn,
				Message:    "Storage pool " + locationOfPool(pool).String() + " is not included.",
				Cause:      "it is full or unusable, or its node is not in service",
				Correction: "See 'status'. To move replicas out of a full pool, use 'resource move' with --node."})
		}
		if isInService && isMeasurable && isSelected {
			tiers[model.Key(pool.Name)] = append(tiers[model.Key(pool.Name)], pool)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(tiers)) {
		t := newTier(p, tiers[name])
		t.plan()
		if fullest, emptiest := t.byUsage[0], t.byUsage[len(t.byUsage)-1]; t.isUneven(fullest, emptiest) {
			warnings = append(warnings, v1.ApiCallRc{RetCode: v1.MaskWarn,
				Message: fmt.Sprintf("The usage remains uneven: %.0f %% in %s, %.0f %% in %s.", 100*usage(fullest),
					locationOfPool(fullest), 100*usage(emptiest), locationOfPool(emptiest)),
				Cause: "the other replicas are too large, in use, degraded, have snapshots, are excluded from " +
					"balancing, or are bound by placement constraints",
				Correction: "To move a replica anyway, use 'resource move RESOURCE --node NODE'."})
		}
	}
	return warnings
}

// tier balances the pools with one name. It is greedy: it moves the largest suitable disk from the fullest pool to
// the emptiest. Each move reduces the variance of the usage, so disks never move back and forth.
type tier struct {
	*planner
	// byUsage has the fullest pool first.
	byUsage []*placer.Pool
	// threshold and mean are fractions of a pool's size.
	threshold, mean float64
	// candidates holds the movable disks of the pools that have been looked at, largest first.
	candidates map[*placer.Pool][]*candidate
	// exhausted holds the pairs of pools between which nothing could be moved in this pass.
	exhausted map[[2]*placer.Pool]bool
}

type candidate struct {
	disk
	// freedKiB is the space that the disk occupies now.
	freedKiB int64
	// targets caches which of the checked pools the constraints allow while the resource has movesWhenChecked moves.
	checked, targets []*placer.Pool
	movesWhenChecked int
}

func newTier(p *planner, members []*placer.Pool) *tier {
	var used, total float64
	for _, pool := range members {
		used += usage(pool) * float64(pool.TotalKiB)
		total += float64(pool.TotalKiB)
	}
	return &tier{planner: p, byUsage: members, mean: used / total,
		threshold:  float64(numberOr(p.tx.Props()[prop.KeyRebalanceThreshold], defaultThresholdPercent)) / 100,
		candidates: map[*placer.Pool][]*candidate{}, exhausted: map[[2]*placer.Pool]bool{}}
}

func usage(p *placer.Pool) float64 { return 1 - float64(p.FreeKiB-p.PendingKiB)/float64(p.TotalKiB) }

func (t *tier) isUneven(from, to *placer.Pool) bool { return usage(from)-usage(to) > t.threshold }

// plan repeats its passes until one finds nothing, because a move can make another move worthwhile.
func (t *tier) plan() {
	// A constraint usually rules out all disks for a pair of pools, so the first pass gives up on a pair early.
	const firstPassChecks = 16
	t.pass(firstPassChecks)
	for hasMoved := true; hasMoved; {
		hasMoved = t.pass(math.MaxInt)
	}
}

// pass plans moves until none is found among the first maxChecks suitable disks of any pair of pools.
func (t *tier) pass(maxChecks int) (hasMoved bool) {
	clear(t.exhausted)
	for t.planOne(maxChecks) {
		hasMoved = true
	}
	return hasMoved
}

func (t *tier) planOne(maxChecks int) bool {
	slices.SortStableFunc(t.byUsage, func(a, b *placer.Pool) int { return cmp.Compare(usage(b), usage(a)) })
	for _, from := range t.byUsage {
		for _, to := range slices.Backward(t.byUsage) {
			if !t.isUneven(from, to) {
				break
			}
			pair := [2]*placer.Pool{from, to}
			if t.exhausted[pair] {
				continue
			}
			if c := t.choose(from, to, maxChecks); c != nil {
				t.candidates[from] = slices.DeleteFunc(t.candidates[from], func(o *candidate) bool { return o == c })
				from.FreeKiB += c.freedKiB
				t.add(c.disk, model.Move{From: c.at}, to)
				return true
			}
			t.exhausted[pair] = true
		}
	}
	return false
}

// choose returns the largest disk whose move takes neither pool far past the mean, or else the smallest disk that
// narrows the gap, or nil.
func (t *tier) choose(from, to *placer.Pool, maxChecks int) *candidate {
	var fitting, overshooting []*candidate
	gap := usage(from) - usage(to)
	for _, c := range t.candidatesIn(from) {
		fromAfter := usage(from) - float64(c.freedKiB)/float64(from.TotalKiB)
		toAfter := usage(to) + float64(c.size.in(to))/float64(to.TotalKiB)
		switch {
		case toAfter-fromAfter > gap/2 || toAfter >= usage(from) || !fits(to, c.size.in(to)): // no gain
		case max(t.mean-fromAfter, toAfter-t.mean) > t.threshold/2:
			overshooting = append(overshooting, c)
		default:
			fitting = append(fitting, c)
		}
	}
	slices.Reverse(overshooting)
	for i, c := range append(fitting, overshooting...) {
		if i < maxChecks && t.mayMove(c, from, to) {
			return c
		}
	}
	return nil
}

func (t *tier) mayMove(c *candidate, from, to *placer.Pool) bool {
	if n := len(t.moves[c.d.Name]); c.movesWhenChecked != n || !slices.Contains(c.checked, to) {
		first := sort.Search(len(t.byUsage), func(i int) bool { return t.isUneven(from, t.byUsage[i]) })
		c.checked, c.targets, c.movesWhenChecked = slices.Clone(t.byUsage[first:]), nil, n
		if relocation, err := t.relocation(c.d); err == nil {
			c.targets = relocation.Candidates(t.nodes, c.checked, c.Node)
		}
	}
	return slices.Contains(c.targets, to) && placer.UsableKiB(to) >= c.size.thickKiB && t.checkZones(c.disk, to) == nil
}

// candidatesIn omits a disk that is in use, which would lose its local reads, and a disk with snapshots, which would
// no longer share their blocks.
func (t *tier) candidatesIn(pool *placer.Pool) []*candidate {
	out, known := t.candidates[pool]
	if known {
		return out
	}
	w := t.tx.World
	for r := range w.ResourcesIn(pool.Node, pool.Name) {
		k, cause := diskOf(w, r)
		if cause != "" || k.at != locationOfPool(pool) || !IsBalancingActive(w, k.d) {
			continue
		}
		c := &candidate{disk: k, freedKiB: k.size.thickKiB}
		if pool.Thin {
			c.freedKiB = placement.AllocatedKiB(w, r)
		}
		isWorthwhile := 100*float64(c.freedKiB) >= minSharePercent*float64(pool.TotalKiB)
		isPinned := replica.IsInUse(w, r) || len(snapshotsAt(w, k.d.Name, k.at)) > 0
		if isWorthwhile && !isPinned && isSettled(w, k.d) {
			out = append(out, c)
		}
	}
	slices.SortStableFunc(out, func(a, b *candidate) int { return cmp.Compare(b.freedKiB, a.freedKiB) })
	t.candidates[pool] = out
	return out
}

// isSettled reports whether all disks of a resource are UpToDate, and none is being added or removed.
func isSettled(w *model.World, d *model.Definition) bool {
	for r := range w.Resources.Under(d.Name) {
		isStable := replica.HasActiveDisk(r) && r.Props[replica.KeyMigrateFrom] == "" && replica.IsUpToDate(w, r)
		if replica.NeedsMetadata(r) && !isStable {
			return false
		}
	}
	return replica.RemovalBlocker(w, d.Name, "") == nil
}
