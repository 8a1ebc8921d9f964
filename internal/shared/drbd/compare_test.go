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
		{"equal but for the role", gi(0x11, 0), gi(0x10, 0), drbd.RelationSame, "", false},
		{"a was primary alone", gi(0x20, 0x10), gi(0x10, 0), drbd.RelationAhead, "a", false},
		{"b was primary alone", gi(0x11, 0), gi(0x20, 0x10), drbd.RelationAhead, "b", false},
		{"long ago", gi(0x40, 0x30, 0x20, 0x10), gi(0x10, 0), drbd.RelationAhead, "a", true},
		{"long ago, b", gi(0x10, 0), gi(0x40, 0x30, 0x10), drbd.RelationAhead, "b", true},
		{"both alone", gi(0x20, 0x10), gi(0x30, 0x10), drbd.RelationSplitBrain, "", false},
		{"both alone, twice", gi(0x20, 0x15e, 0x10), gi(0x30, 0x10), drbd.RelationSplitBrain, "", true},
		{"strangers", gi(0x20, 0), gi(0x30, 0), drbd.RelationUnrelated, "", true},
		{"both new", gi(4, 0), gi(4, 0), drbd.RelationNew, "", true},
		{"a new", gi(4, 0), gi(0x30, 0), drbd.RelationNew, "b", true},
		{"b new", gi(0x30, 0), gi(4, 0), drbd.RelationNew, "a", true},
		{"winner and skipped", gi(0x50, 0x60), gi(0x60, 0), drbd.RelationAhead, "a", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := drbd.Compare(drbd.Replica{Node: "a", GI: c.a}, drbd.Replica{Node: "b", GI: c.b})
			if got.Relation != c.rel || got.Ahead != c.ahead || got.Full != c.full || got.Words == "" {
				t.Errorf("got %+v", got)
			}
			turned := drbd.Compare(drbd.Replica{Node: "b", GI: c.b}, drbd.Replica{Node: "a", GI: c.a})
			if turned.Relation != got.Relation || turned.Ahead != got.Ahead || turned.Full != got.Full {
				t.Errorf("the other way round %+v", turned)
			}
		})
	}
}
