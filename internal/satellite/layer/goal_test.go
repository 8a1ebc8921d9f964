package layer_test

import (
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
)

// TestGoalOf checks that each volume of an instruction has exactly one goal, and that the most destructive
// granted goal takes precedence.
func TestGoalOf(t *testing.T) {
	mayKeep := &link.DRBD{MayKeepDisk: true}
	for _, c := range []struct {
		name           string
		resource       link.Resource
		volume         link.Volume
		goal           layer.Goal
		removesStorage bool
	}{
		{"diskful replica", link.Resource{}, link.Volume{}, layer.GoalUp, false},
		{"diskless replica", link.Resource{Diskless: true, DRBD: &link.DRBD{}}, link.Volume{}, layer.GoalUp, false},
		{"inactive replica", link.Resource{Inactive: true}, link.Volume{}, layer.GoalUp, false},
		{"disk being removed", link.Resource{
			Diskless: true,
			DRBD:     mayKeep,
		}, link.Volume{Drop: true}, layer.GoalDropDisk, true},
		{"removed disk that is needed again", link.Resource{
			Diskless: true,
			DRBD:     mayKeep,
		}, link.Volume{}, layer.GoalIgnoreDisk, false},
		{"deleted volume", link.Resource{}, link.Volume{Delete: true}, layer.GoalDestroy, true},
		{"deleted volume on a disk being removed", link.Resource{
			Diskless: true,
			DRBD:     mayKeep,
		}, link.Volume{Delete: true, Drop: true}, layer.GoalDestroy, true},
		{"deleted replica", link.Resource{Delete: true}, link.Volume{}, layer.GoalDestroy, true},
	} {
		if got := layer.GoalOf(&c.resource, &c.volume); got != c.goal || got.RemovesStorage() != c.removesStorage {
			t.Errorf("%s: goal = %s (RemovesStorage = %v), want %s", c.name, got, got.RemovesStorage(), c.goal)
		}
	}
}
