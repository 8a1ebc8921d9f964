package placer

// The search is an exact branch and bound. It visits the candidates from best to worst and backtracks when
// even the best remaining candidates cannot beat the best solution so far. In common cases, the first descent
// finds the optimum and the bound ends the search immediately. Constraints on several properties can make any
// exact search exponential, so the number of steps is limited. Problems that the search does not finish are
// passed to fallback.go.

// maxSearchSteps is the search budget for all problems of one placement together. A step examines one
// candidate and takes a few nanoseconds.
const maxSearchSteps = 2_000_000

// epsilon is the difference in total score below which the earlier solution is kept. It prevents rounding
// errors from deciding between equal solutions.
const epsilon = 1e-12

type search struct {
	p               *problem
	budget          *int
	nodeUsed        []bool
	sharedSpaceUsed []bool
	count           [][]int // replicas per key and value, including deployed replicas
	// tightestKey is the index of the key used in the bound, or -1. extra counts the candidates that the
	// bound has taken for each value of that key. An entry of extra is valid only if its stamp equals round,
	// which avoids clearing it for every call.
	tightestKey int
	extra       []int
	stamp       []int
	round       int

	cur   []int32
	best  []int32
	sum   float64
	found bool
	floor float64
}

// runSearch solves a problem. If hasFloor is set, a solution must score higher than floor. complete is false
// if the budget ran out.
func runSearch(p *problem, budget *int, hasFloor bool, floor float64) (best []int32, sum float64, complete bool) {
	s := &search{
		p:               p,
		budget:          budget,
		nodeUsed:        make([]bool, p.nodeCount),
		sharedSpaceUsed: make([]bool, p.sharedSpaceCount),
		found:           hasFloor,
		floor:           floor,
		tightestKey:     p.tightestKey(),
		cur:             make([]int32, 0, p.n),
	}
	s.count = make([][]int, len(p.keys))
	for k := range p.keys {
		s.count[k] = append([]int(nil), p.keys[k].used...)
	}
	if s.tightestKey >= 0 {
		s.extra = make([]int, len(p.keys[s.tightestKey].used))
		s.stamp = make([]int, len(s.extra))
	}
	s.walk(0, 0)
	return s.best, s.sum, *s.budget > 0
}

// tightestKey returns the key with the least remaining capacity.
func (p *problem) tightestKey() int {
	best, capacity := -1, 0
	for k := range p.keys {
		avail := make([]int, len(p.keys[k].used))
		sum := 0
		for i := range p.cands {
			v := p.cands[i].values[k]
			if avail[v] < p.keys[k].remaining(v) {
				avail[v]++
				sum++
			}
		}
		if best < 0 || sum < capacity {
			best, capacity = k, sum
		}
	}
	return best
}

func (s *search) walk(from int, sum float64) {
	need := s.p.n - len(s.cur)
	if need == 0 {
		if !s.found || sum > s.floor+epsilon {
			s.best = append(s.best[:0], s.cur...)
			s.sum, s.floor, s.found = sum, sum, true
		}
		return
	}
	for j := from; j <= len(s.p.cands)-need; j++ {
		c := &s.p.cands[j]
		*s.budget--
		if *s.budget <= 0 {
			return
		}
		if !s.fits(c) {
			continue
		}
		rest, ok := s.bound(j, need)
		if !ok || (s.found && sum+rest <= s.floor+epsilon) {
			return
		}
		s.take(c, 1)
		s.cur = append(s.cur, int32(j))
		if s.canFill(need - 1) {
			s.walk(j+1, sum+c.score)
		}
		s.cur = s.cur[:len(s.cur)-1]
		s.take(c, -1)
	}
}

func (s *search) fits(c *candidate) bool {
	if s.nodeUsed[c.node] || (c.shared >= 0 && s.sharedSpaceUsed[c.shared]) {
		return false
	}
	for k, v := range c.values {
		if s.count[k][v] >= s.p.keys[k].limit {
			return false
		}
	}
	return true
}

// bound returns the maximum score that the next candidates can add. It considers the candidates that are
// compatible with the current selection, and enforces only the tightest key among them. ok is false if there
// are too few.
func (s *search) bound(from, need int) (sum float64, ok bool) {
	s.round++
	for j := from; j < len(s.p.cands); j++ {
		c := &s.p.cands[j]
		*s.budget--
		if !s.fits(c) {
			continue
		}
		if s.tightestKey >= 0 {
			v := c.values[s.tightestKey]
			if s.stamp[v] != s.round {
				s.stamp[v], s.extra[v] = s.round, 0
			}
			if s.count[s.tightestKey][v]+s.extra[v] >= s.p.keys[s.tightestKey].limit {
				continue
			}
			s.extra[v]++
		}
		sum += c.score
		if need--; need == 0 {
			return sum, true
		}
	}
	return 0, false
}

func (s *search) take(c *candidate, delta int) {
	s.nodeUsed[c.node] = delta > 0
	if c.shared >= 0 {
		s.sharedSpaceUsed[c.shared] = delta > 0
	}
	for k, v := range c.values {
		s.count[k][v] += delta
	}
}

// canFill reports whether the remaining replicas suffice to fill all partly filled values, except for the
// number that may remain partly filled.
func (s *search) canFill(left int) bool {
	for k := range s.p.keys {
		key := &s.p.keys[k]
		if key.maxPartial < 0 {
			continue
		}
		var gaps [64]int // indexed by gap size; larger gaps are not checked early
		open := 0
		for _, n := range s.count[k] {
			if n > 0 && n < key.limit {
				open++
				gaps[min(key.limit-n, len(gaps)-1)]++
			}
		}
		toFill := 0
		for gap, n := range gaps {
			take := min(n, max(open-key.maxPartial, 0))
			toFill += take * gap
			open -= take
		}
		if toFill > left {
			return false
		}
	}
	return true
}
