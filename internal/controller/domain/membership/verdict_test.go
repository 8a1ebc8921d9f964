package membership_test

import (
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// copyOn is a replica with a disk that takes part.
func copyOn(node string) *model.Resource {
	return &model.Resource{Definition: "web", Node: node, Stack: []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage}, DRBD: &model.ReplicaDRBD{}}
}

func TestBetween(t *testing.T) {
	now := time.Unix(1, 0)
	for name, c := range map[string]struct {
		// change makes the situation out of two copies on nodes a and b.
		change func(a, b *model.Resource)
		want   membership.Verdict
	}{
		"two copies":        {func(_, _ *model.Resource) {}, membership.Verdict{}},
		"a copy and a vote": {func(_, b *model.Resource) { b.Diskless = model.Tiebreaker }, membership.Verdict{}},
		"b has no DRBD":     {func(_, b *model.Resource) { b.DRBD = nil }, membership.Verdict{Because: membership.NoDRBD, Node: "b"}},
		"b is deleted":      {func(_, b *model.Resource) { b.Deleting = &now }, membership.Verdict{Because: membership.Leaving, Node: "b"}},
		"b is inactive":     {func(_, b *model.Resource) { b.Inactive = true }, membership.Verdict{Because: membership.Inactive, Node: "b"}},
		"b is new to data":  {func(_, b *model.Resource) { b.DRBD.Membership.Stage = model.StageOut }, membership.Verdict{Because: membership.NotKnown, Node: "b"}},
		"b alone has data":  {func(_, b *model.Resource) { b.Deleting, b.DRBD.Membership.Stage = &now, model.StageStaying }, membership.Verdict{}},
		"b has lost a disk": {func(_, b *model.Resource) {
			b.Diskless, b.DRBD.Membership.Apart = model.DRBDDiskless, []model.Apart{{Node: "a", Why: model.ApartLostDisk}}
		}, membership.Verdict{Because: membership.LostDisk, Node: "b"}},
		"a was not told": {func(_, b *model.Resource) {
			b.DRBD.Membership.Apart = []model.Apart{{Node: "a", Why: model.ApartNewCopy}}
		}, membership.Verdict{Because: membership.NewCopy, Node: "b"}},
		"another one was": {func(_, b *model.Resource) {
			b.DRBD.Membership.Apart = []model.Apart{{Node: "c", Why: model.ApartNewCopy}}
		}, membership.Verdict{}},
		"no disk is left":    {func(a, b *model.Resource) { a.Diskless, b.Diskless = model.Tiebreaker, model.DRBDDiskless }, membership.Verdict{Because: membership.NoDisks, Node: "a"}},
		"b's disk is coming": {func(a, b *model.Resource) { a.Diskless, b.Toggle = model.Tiebreaker, model.ToggleAdding }, membership.Verdict{}},
	} {
		a, b := copyOn("a"), copyOn("b")
		c.change(a, b)
		if got := membership.Between(a, b); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
		if there, back := membership.Between(a, b), membership.Between(b, a); there.Connected() != back.Connected() {
			t.Errorf("%s: a and b are %+v, b and a %+v", name, there, back)
		}
	}
}
