package drbd_test

import (
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

func TestCompare(t *testing.T) {
	gi := func(current, bitmap drbd.UUID, history ...drbd.UUID) drbd.GI {
		return drbd.GI{Current: current, Bitmap: bitmap, History: history}
	}
	for _, c := range []struct {
		name  string
		a, b  drbd.GI
		rel   drbd.Relation
		ahead string
		full  bool
	}{
		{"equal", gi(0x10, 0), gi(0x10, 0), drbd.RelationSame, "", false},
		{"equal except for the role bit", gi(0x11, 0), gi(0x10, 0), drbd.RelationSame, "", false},
		{"a was Primary while disconnected", gi(0x20, 0x10), gi(0x10, 0), drbd.RelationAhead, "a", false},
		{"b was Primary while disconnected", gi(0x11, 0), gi(0x20, 0x10), drbd.RelationAhead, "b", false},
		{"a is several generations ahead", gi(0x40, 0x30, 0x20, 0x10), gi(0x10, 0), drbd.RelationAhead, "a", true},
		{"b is several generations ahead", gi(0x10, 0), gi(0x40, 0x30, 0x10), drbd.RelationAhead, "b", true},
		{"both modified while disconnected", gi(0x20, 0x10), gi(0x30, 0x10), drbd.RelationSplitBrain, "", false},
		{"both modified, a twice", gi(0x20, 0x15e, 0x10), gi(0x30, 0x10), drbd.RelationSplitBrain, "", true},
		{"unrelated", gi(0x20, 0), gi(0x30, 0), drbd.RelationUnrelated, "", true},
		{"both new", gi(4, 0), gi(4, 0), drbd.RelationNew, "", true},
		{"a new", gi(4, 0), gi(0x30, 0), drbd.RelationNew, "b", true},
		{"b new", gi(0x30, 0), gi(4, 0), drbd.RelationNew, "a", true},
		{"winner and replica that skipped the initial sync", gi(0x50, 0x60), gi(0x60, 0), drbd.RelationAhead,
			"a", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := drbd.Compare(drbd.Replica{Node: "a", GI: c.a}, drbd.Replica{Node: "b", GI: c.b})
			matches := got.Relation == c.rel && got.Ahead == c.ahead && got.FullResync == c.full
			if !matches || got.Message == "" {
				t.Errorf("got %+v", got)
			}
			swapped := drbd.Compare(drbd.Replica{Node: "b", GI: c.b}, drbd.Replica{Node: "a", GI: c.a})
			if swapped.Relation != got.Relation || swapped.Ahead != got.Ahead || swapped.FullResync != got.FullResync {
				t.Errorf("with swapped arguments: got %+v", swapped)
			}
		})
	}
}
