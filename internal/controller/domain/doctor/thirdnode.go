package doctor

import "fmt"

// ruleOutSplitBrains reclassifies possible split brains that a third node disproves. The node that is behind
// has no writes of its own if a third node has the same data as the node that is ahead and is known to have
// all the data of the node that is behind. This happens after the disk of a Primary fails: its peers mark the
// blocks that the disk missed, and those marks look like their own writes.
func (d *doctor) ruleOutSplitBrains() {
	for _, p := range d.pairs {
		if p.relation != relationPossibleSplit || len(p.behind) != 1 {
			continue
		}
		older, ahead := p.a, p.b
		if !p.behind[older.Node] {
			older, ahead = ahead, older
		}
		for _, q := range d.pairs {
			third := q.other(older)
			strictlyBehind := q.relation == relationBehind && q.behind[older.Node] && len(q.behind) == 1
			if third != ahead && strictlyBehind && d.haveSameData(third, ahead) {
				p.relation, p.evidence = relationBehind,
					fmt.Sprintf("%s, which has the same data as %s, has all the data of %s",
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
