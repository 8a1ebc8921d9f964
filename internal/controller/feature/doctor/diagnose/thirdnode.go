package diagnose

import "fmt"

// reclassifyDisprovedSplitBrains reclassifies possible split brains that a third node disproves. Suppose that
// A is behind B but may have writes of its own. If a third node C has the same data as B and is known to have
// all the
// data of A, then B has all the data of A as well.
//
// This happens after the disk of a Primary fails: its peers mark the blocks that the disk missed as out of
// sync, which makes it look as if they had written those blocks themselves.
func (d *doctor) reclassifyDisprovedSplitBrains() {
	for _, p := range d.pairs {
		if p.relation != relationPossibleSplitBrain || len(p.isBehind) != 1 {
			continue
		}
		older, ahead := p.a, p.b
		if !p.isBehind[older.Node] {
			older, ahead = ahead, older
		}
		for _, q := range d.pairs {
			third := q.other(older)
			strictlyBehind := q.relation == relationBehind && q.isBehind[older.Node] && len(q.isBehind) == 1
			if third != ahead && strictlyBehind && d.haveSameData(third, ahead) {
				p.relation = relationBehind
				p.evidence = fmt.Sprintf("%s, which has the same data as %s, has all the data of %s",
					third.Node, ahead.Node, older.Node)
			}
		}
	}
}

// haveSameData reports whether two nodes have the same data in all volumes.
func (d *doctor) haveSameData(a, b *NodeFacts) bool {
	for _, p := range d.pairs {
		inOrder := p.a == a && p.b == b
		reversed := p.a == b && p.b == a
		if inOrder || reversed {
			return p.relation == relationSame && len(p.details) > 0
		}
	}
	return false
}
