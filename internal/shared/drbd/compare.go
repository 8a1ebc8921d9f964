package drbd

import (
	"fmt"
	"slices"
)

// Relation describes how the data of two replicas is related, according to their generation identifiers.
type Relation string

// Relations between two replicas.
const (
	// RelationSame means that both replicas have the same data, except for writes that were in flight.
	RelationSame Relation = "same"
	// RelationAhead means that one replica has all data of the other, plus newer writes.
	RelationAhead Relation = "ahead"
	// RelationNew means that at least one replica has never had data.
	RelationNew Relation = "new"
	// RelationSplitBrain means that both replicas were modified independently.
	RelationSplitBrain Relation = "split brain"
	// RelationUnrelated means that the replicas have no data generation in common.
	RelationUnrelated Relation = "unrelated"
)

// Replica holds one replica's generation identifiers with respect to the other replica.
type Replica struct {
	Node string
	GI   GI
}

// Comparison is the result of Compare.
type Comparison struct {
	Relation Relation
	// Ahead is the node that has the newer data; empty if there is none.
	Ahead string
	// FullResync is set if a resync has to copy all data.
	FullResync bool
	// Message explains the result to the user.
	Message string
}

// Compare determines how the data of two replicas is related.
func Compare(a, b Replica) Comparison {
	x, y := normalize(a.GI), normalize(b.GI)
	switch {
	case x.Current == JustCreated && y.Current == JustCreated:
		return Comparison{
			Relation:   RelationNew,
			FullResync: true,
			Message: fmt.Sprintf("Neither %s nor %s has ever had data; one of them must be chosen as the sync source.",
				a.Node, b.Node),
		}
	case x.Current == JustCreated:
		return initialSyncComparison(b.Node, a.Node)
	case y.Current == JustCreated:
		return initialSyncComparison(a.Node, b.Node)
	case x.Current == y.Current:
		return Comparison{Relation: RelationSame, Message: fmt.Sprintf("%s and %s have the same data.", a.Node, b.Node)}
	case x.Bitmap == y.Current:
		return aheadComparison(a.Node, b.Node, false)
	case y.Bitmap == x.Current:
		return aheadComparison(b.Node, a.Node, false)
	case slices.Contains(x.History, y.Current):
		return aheadComparison(a.Node, b.Node, true)
	case slices.Contains(y.History, x.Current):
		return aheadComparison(b.Node, a.Node, true)
	case x.Bitmap != 0 && x.Bitmap == y.Bitmap:
		return splitBrainComparison(a.Node, b.Node, false)
	case slices.ContainsFunc(ancestors(x), func(u UUID) bool { return slices.Contains(ancestors(y), u) }):
		return splitBrainComparison(a.Node, b.Node, true)
	}
	return Comparison{
		Relation:   RelationUnrelated,
		FullResync: true,
		Message: fmt.Sprintf(
			"%s and %s have no data generation in common. They are unrelated, or the metadata of one was recreated; "+
				"DRBD will not connect them.", a.Node, b.Node),
	}
}

// normalize clears the role bits and removes empty history entries.
func normalize(g GI) GI {
	out := GI{Current: g.Current.WithoutRoleBit(), Bitmap: g.Bitmap.WithoutRoleBit()}
	for _, u := range g.History {
		if u.WithoutRoleBit() != 0 {
			out.History = append(out.History, u.WithoutRoleBit())
		}
	}
	return out
}

// ancestors returns the generations that precede the current generation.
func ancestors(g GI) []UUID {
	if g.Bitmap == 0 {
		return g.History
	}
	return append([]UUID{g.Bitmap}, g.History...)
}

func initialSyncComparison(source, target string) Comparison {
	return Comparison{Relation: RelationNew, Ahead: source, FullResync: true,
		Message: fmt.Sprintf("%s has never had data and receives a full sync from %s.", target, source)}
}

func aheadComparison(source, target string, full bool) Comparison {
	resync := "a resync of the changed blocks brings it up to date"
	if full {
		resync = "the bitmap does not cover all changes, so a full resync is needed"
	}
	return Comparison{Relation: RelationAhead, Ahead: source, FullResync: full,
		Message: fmt.Sprintf("%s has newer data than %s; %s.", source, target, resync)}
}

func splitBrainComparison(a, b string, full bool) Comparison {
	return Comparison{
		Relation:   RelationSplitBrain,
		FullResync: full,
		Message: fmt.Sprintf(
			"Split brain: %s and %s were both modified while they were disconnected. "+
				"You must choose the node whose changes are discarded.", a, b),
	}
}
