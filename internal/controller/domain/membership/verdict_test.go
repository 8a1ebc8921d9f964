package membership_test

import (
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// copyOn is a replica with a disk that takes part.
func copyOn(node string) *model.Resource {
	return &model.Resource{Definition: "web", Node: node, Stack: []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage}, DRBD: &model.ReplicaDRBD{}}
}

// refusal is the first side of a pair that refuses to connect, and its reason.
type refusal struct {
	reason membership.Reason
	node   string
}

func firstRefusal(a, b *model.Resource) refusal {
	if why := membership.Refuses(a, b); why != membership.Connected {
		return refusal{why, a.Node}
	}
	if why := membership.Refuses(b, a); why != membership.Connected {
		return refusal{why, b.Node}
	}
	return refusal{}
}

func TestRefuses(t *testing.T) {
	now := time.Unix(1, 0)
	for name, c := range map[string]struct {
		// change makes the situation out of two copies on nodes a and b.
		change func(a, b *model.Resource)
		want   refusal
	}{
		"two copies":        {func(_, _ *model.Resource) {}, refusal{}},
		"a copy and a vote": {func(_, b *model.Resource) { b.Diskless = model.Tiebreaker }, refusal{}},
		"b has no DRBD":     {func(_, b *model.Resource) { b.DRBD = nil }, refusal{reason: membership.NoDRBD, node: "b"}},
		"b is deleted":      {func(_, b *model.Resource) { b.Deleting = &now }, refusal{reason: membership.Leaving, node: "b"}},
		"b is inactive":     {func(_, b *model.Resource) { b.Inactive = true }, refusal{reason: membership.Inactive, node: "b"}},
		"b is new to data":  {func(_, b *model.Resource) { b.DRBD.Membership.Stage = model.StageOut }, refusal{reason: membership.NotKnown, node: "b"}},
		"b alone has data":  {func(_, b *model.Resource) { b.Deleting, b.DRBD.Membership.Stage = &now, model.StageStaying }, refusal{}},
		"b has lost a disk": {func(_, b *model.Resource) {
			b.Diskless, b.DRBD.Membership.Apart = model.DRBDDiskless, []model.Apart{{Node: "a", Why: model.ApartLostDisk}}
		}, refusal{reason: membership.LostDisk, node: "b"}},
		"a was not told": {func(_, b *model.Resource) {
			b.DRBD.Membership.Apart = []model.Apart{{Node: "a", Why: model.ApartNewCopy}}
		}, refusal{reason: membership.NewCopy, node: "b"}},
		"another one was": {func(_, b *model.Resource) {
			b.DRBD.Membership.Apart = []model.Apart{{Node: "c", Why: model.ApartNewCopy}}
		}, refusal{}},
		"no disk is left":    {func(a, b *model.Resource) { a.Diskless, b.Diskless = model.Tiebreaker, model.DRBDDiskless }, refusal{reason: membership.NoDisks, node: "a"}},
		"b's disk is coming": {func(a, b *model.Resource) { a.Diskless, b.Toggle = model.Tiebreaker, model.ToggleAdding }, refusal{}},
	} {
		a, b := copyOn("a"), copyOn("b")
		c.change(a, b)
		if got := firstRefusal(a, b); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}
