package placer

import (
	"cmp"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/shared/capability"
)

// candidate is a pool that passed the filters.
type candidate struct {
	index    int32 // index into Result.Decisions
	node     int32
	shared   int32 // shared-space ID, or -1
	families capability.Families
	minIO    int64
	score    float64
	// traits holds the traits of the pool's node.
	*traits
}

// compareCandidates orders candidates by descending score, then by node and pool name.
func compareCandidates(a, b *candidate) int {
	if c := cmp.Compare(b.score, a.score); c != 0 {
		return c
	}
	return cmp.Compare(a.index, b.index)
}

// keyLimit is the form of a limitedKey that the search uses.
type keyLimit struct {
	limit int
	used  []int // deployed replicas per value
	// maxPartial is the number of values that may end up with at least one replica but fewer than limit. A
	// negative number means no restriction.
	maxPartial int
}

// problem is the task of picking n candidates. All candidates are compatible in kind, minimum I/O size and
// replicas-on-same properties. The remaining constraints are the limits of the keys and at most one replica
// per node and per shared space.
type problem struct {
	n                int
	cands            []candidate
	keys             []keyLimit
	nodeCount        int
	sharedSpaceCount int
	// last is the index of the most recently added candidate without a shared space. It is used by add.
	last int
}

// add adds a candidate. The candidates of a node must be added consecutively. Of those without a shared
// space, only the best can matter; see reduce.
func (p *problem) add(c *candidate) {
	if c.shared >= 0 {
		p.cands = append(p.cands, *c)
		return
	}
	if p.last < len(p.cands) {
		if old := &p.cands[p.last]; old.shared < 0 && old.node == c.node {
			if compareCandidates(c, old) < 0 {
				*old = *c
			}
			return
		}
	}
	p.last = len(p.cands)
	p.cands = append(p.cands, *c)
}

// remaining returns how many more replicas a value can take.
func (k *keyLimit) remaining(value int32) int { return k.limit - k.used[value] }

// reduce drops the candidates that no optimal solution needs and sorts the rest.
//
// On a given node, a pool without a shared space dominates all lower-ranked pools, because it can replace any
// of them. Among pools that are equivalent in every constraint except the node, only the first n matter: a
// solution that uses a later pool leaves one of the first n nodes free, and that node could replace it.
func (p *problem) reduce() {
	slices.SortFunc(p.cands, func(a, b candidate) int { return compareCandidates(&a, &b) })
	closed := make([]bool, p.nodeCount)
	var seen map[[2]int32]bool
	if p.sharedSpaceCount > 0 {
		seen = map[[2]int32]bool{}
	}
	out := p.cands[:0]
	for _, c := range p.cands {
		if closed[c.node] || p.isAtLimit(&c) {
			continue
		}
		if c.shared < 0 {
			closed[c.node] = true
		} else {
			at := [2]int32{c.node, c.shared}
			if seen[at] {
				continue
			}
			seen[at] = true
		}
		out = append(out, c)
	}
	p.cands = out
	if len(p.keys) > 0 || p.sharedSpaceCount > 0 {
		p.reduceEquivalent()
	} else if len(p.cands) > p.n {
		p.cands = p.cands[:p.n]
	}
}

func (p *problem) isAtLimit(c *candidate) bool {
	for k := range p.keys {
		if p.keys[k].remaining(c.values[k]) <= 0 {
			return true
		}
	}
	return false
}

func (p *problem) reduceEquivalent() {
	count := map[string]int{}
	var sig []byte
	out := p.cands[:0]
	for _, c := range p.cands {
		sig = appendID(sig[:0], c.shared)
		for _, v := range c.values {
			sig = appendID(sig, v)
		}
		if count[string(sig)] >= p.n {
			continue
		}
		count[string(sig)]++
		out = append(out, c)
	}
	p.cands = out
}

func appendID(b []byte, id int32) []byte {
	return append(b, byte(id), byte(id>>8), byte(id>>16), byte(id>>24))
}

// upperBound returns an upper bound of any solution: the sum of the n best scores.
func (p *problem) upperBound() float64 {
	sum := 0.0
	for i := range min(p.n, len(p.cands)) {
		sum += p.cands[i].score
	}
	return sum
}
