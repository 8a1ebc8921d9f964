package placer

import (
	"cmp"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/shared/capability"
)

// choice is the best combination of candidates.
type choice struct {
	pick       []candidate
	sum        float64
	exact      bool
	found      bool
	conclusive bool // if !found: it is proved that no solution exists
}

// choose picks n candidates. The attributes that all replicas must share (storage family, minimum I/O size,
// and the values of undecided replicas-on-same keys) partition the candidates into independent problems. The
// best solution across all problems wins.
func (w *solver) choose(cands []candidate, n int, budget int) choice {
	strict := w.solveAll(cands, n, &budget, false)
	if strict.found || !w.hasTooManyPartialValues() {
		return strict
	}
	// The deployed replicas already leave more values partly filled than allowed (see the package comment). A
	// placement that does not increase that number is better than no placement.
	relaxed := w.solveAll(cands, n, &budget, true)
	relaxed.exact = relaxed.exact && strict.conclusive
	relaxed.conclusive = relaxed.conclusive && strict.conclusive
	return relaxed
}

func (w *solver) solveAll(cands []candidate, n int, budget *int, relaxed bool) choice {
	out := choice{exact: true, conclusive: true}
	for _, p := range w.problems(cands, n, relaxed) {
		if out.found && p.upperBound() <= out.sum+epsilon {
			continue
		}
		pick, sum, complete := runSearch(p, budget, out.found, out.sum)
		if !complete {
			var result outcome
			pick, sum, result = solveFallback(p, pick, sum)
			out.exact = out.exact && (result == solved || result == impossible)
			out.conclusive = out.conclusive && result != undecided
		}
		if pick == nil || (out.found && sum <= out.sum+epsilon) {
			continue
		}
		out.found, out.sum, out.pick = true, sum, out.pick[:0]
		slices.Sort(pick)
		for _, j := range pick {
			out.pick = append(out.pick, p.cands[j])
		}
	}
	return out
}

// problems partitions the candidates into problems, the most promising first. It omits problems that have too
// few candidates.
func (w *solver) problems(cands []candidate, n int, relaxed bool) []*problem {
	type groupKey struct {
		family capability.Families
		minIO  int64
		same   string
	}
	index := map[groupKey]*problem{}
	var all []*problem
	var last *problem
	var lastKey groupKey
	family := singleFamily(cands)
	for i := range cands {
		c := &cands[i]
		fams := c.families
		if family != 0 {
			fams = family
		}
		for ; fams != 0; fams &= fams - 1 {
			key := groupKey{fams & -fams, c.minIO, c.same}
			if last == nil || key != lastKey {
				last, lastKey = index[key], key
			}
			if last == nil {
				last = w.newProblem(n, relaxed)
				if len(all) == 0 {
					// Usually there is a single problem that contains all candidates.
					last.cands = make([]candidate, 0, len(cands))
				}
				index[key] = last
				all = append(all, last)
			}
			last.add(c)
		}
	}
	kept := all[:0]
	for _, p := range all {
		p.sharedSpaceCount = sharedSpaceCount(p.cands)
		p.reduce()
		if len(p.cands) >= n {
			kept = append(kept, p)
		}
	}
	slices.SortStableFunc(kept, func(a, b *problem) int {
		return cmp.Or(cmp.Compare(b.upperBound(), a.upperBound()), cmp.Compare(a.cands[0].index, b.cands[0].index))
	})
	return kept
}

// singleFamily returns a storage family that all candidates belong to, or 0. With a common family, the
// candidates need not be partitioned by family.
func singleFamily(cands []candidate) capability.Families {
	common := capability.AllFamilies()
	for i := range cands {
		common &= cands[i].families
	}
	return common & -common
}

// sharedSpaceCount returns the number of shared-space IDs that the candidates use.
func sharedSpaceCount(cands []candidate) int {
	top := int32(-1)
	for i := range cands {
		top = max(top, cands[i].shared)
	}
	return int(top + 1)
}

func (w *solver) newProblem(n int, relaxed bool) *problem {
	p := &problem{n: n, nodeCount: len(w.nodes), keys: make([]keyLimit, len(w.keys))}
	for k := range w.keys {
		d := &w.keys[k]
		p.keys[k] = keyLimit{limit: d.limit, used: d.used, maxPartial: -1}
		if d.limit > 1 {
			p.keys[k].maxPartial = 1
			if relaxed {
				p.keys[k].maxPartial = max(1, d.partialCount())
			}
		}
	}
	return p
}

// partialCount returns the number of values that the deployed replicas fill partly.
func (k *limitedKey) partialCount() int {
	n := 0
	for _, used := range k.used {
		if used > 0 && used < k.limit {
			n++
		}
	}
	return n
}

func (w *solver) hasTooManyPartialValues() bool {
	for k := range w.keys {
		if w.keys[k].limit > 1 && w.keys[k].partialCount() > 1 {
			return true
		}
	}
	return false
}
