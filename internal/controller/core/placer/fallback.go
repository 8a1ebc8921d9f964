package placer

import "slices"

// When the search runs out of steps, the functions in this file decide the cases that can be decided in
// polynomial time:
//
//   - Nested limits (each node in one rack, each rack in one site) form a chain. Up to two chains form a flow
//     problem, whose minimum-cost flow is the best placement.
//   - With a single key whose values must be filled (see the package comment), dynamic programming over
//     values and counts gives the exact solution.
//   - With more limits, each pair of limits is a relaxation: if one pair alone allows fewer than n replicas,
//     no placement exists.
//
// Any other problem remains undecided. The caller reports that instead of claiming that no placement exists.

// outcome is the result of solving a problem.
type outcome int

const (
	impossible outcome = iota
	solved
	// feasible means that the solution is valid but may not be optimal.
	feasible
	undecided
)

// limitSet is one limit, such as one replica per rack. It holds the group (the rack) of each candidate and
// the capacity of each group.
type limitSet struct {
	group    []int32
	capacity []int
}

// solveFallback solves a problem that the search did not finish.
func solveFallback(p *problem, best []int32, sum float64) ([]int32, float64, outcome) {
	if pick, total, ok := solveSingleKey(p); ok {
		if pick == nil {
			return nil, 0, impossible
		}
		return pick, total, solved
	}
	sets := p.limitSets()
	exact := !p.requiresFilling()
	if a, b, ok := twoChains(sets); ok {
		pick, total, enough := minCostSelection(p, a, b)
		switch {
		case !enough:
			return nil, 0, impossible
		case exact:
			return pick, total, solved
		}
	} else if best == nil && anyPairInfeasible(p, sets) {
		return nil, 0, impossible
	}
	if best != nil {
		return best, sum, feasible
	}
	return nil, 0, undecided
}

func anyPairInfeasible(p *problem, sets []limitSet) bool {
	for i := range sets {
		for j := i + 1; j < len(sets); j++ {
			if _, _, enough := minCostSelection(p, sets[i:i+1], sets[j:j+1]); !enough {
				return true
			}
		}
	}
	return false
}

// requiresFilling reports whether any key requires its values to be filled.
func (p *problem) requiresFilling() bool {
	for k := range p.keys {
		if p.keys[k].maxPartial >= 0 {
			return true
		}
	}
	return false
}

// limitSets returns the limits that can actually restrict the solution.
func (p *problem) limitSets() []limitSet {
	var out []limitSet
	add := func(id func(c *candidate) int32, room func(v int32) int) {
		set := limitSet{group: make([]int32, len(p.cands))}
		ids := map[int32]int32{}
		var members []int
		for i := range p.cands {
			v := id(&p.cands[i])
			if v < 0 { // an ungrouped candidate forms its own group
				v = -2 - int32(i)
			}
			g, ok := ids[v]
			if !ok {
				g = int32(len(set.capacity))
				ids[v] = g
				set.capacity = append(set.capacity, room(v))
				members = append(members, 0)
			}
			set.group[i] = g
			members[g]++
		}
		for g, n := range members {
			if n > set.capacity[g] {
				out = append(out, set)
				return
			}
		}
	}
	one := func(int32) int { return 1 }
	add(func(c *candidate) int32 { return c.node }, one)
	add(func(c *candidate) int32 { return c.shared }, one)
	for k := range p.keys {
		add(func(c *candidate) int32 { return c.values[k] }, p.keys[k].remaining)
	}
	return out
}

// refines reports whether every group of a lies within one group of b.
func refines(a, b *limitSet) bool {
	in := make([]int32, len(a.capacity))
	for i := range in {
		in[i] = -1
	}
	for i, g := range a.group {
		switch in[g] {
		case -1:
			in[g] = b.group[i]
		case b.group[i]: // consistent so far
		default:
			return false
		}
	}
	return true
}

// twoChains arranges the limits in at most two chains, from coarse to fine. There are few limits, so it tries
// all partitions.
func twoChains(sets []limitSet) (a, b []limitSet, ok bool) {
	if len(sets) > 8 {
		return nil, nil, false
	}
	for mask := range 1 << len(sets) {
		a, b, ok = nil, nil, true
		for i := range sets {
			if mask>>i&1 == 0 {
				a, ok = insertIntoChain(a, sets[i])
			} else {
				b, ok = insertIntoChain(b, sets[i])
			}
			if !ok {
				break
			}
		}
		if ok {
			return a, b, true
		}
	}
	return nil, nil, false
}

func insertIntoChain(chain []limitSet, s limitSet) ([]limitSet, bool) {
	at := len(chain)
	for i := range chain {
		if refines(&chain[i], &s) {
			at = i
			break
		}
		if !refines(&s, &chain[i]) {
			return chain, false
		}
	}
	// The later sets refine chain[at], and therefore also refine s.
	return slices.Insert(slices.Clone(chain), at, s), true
}
