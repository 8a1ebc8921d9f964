package layer_test

import (
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
)

// TestGoalOf: each volume of an instruction has one goal, and the greatest loss that is granted
// counts.
func TestGoalOf(t *testing.T) {
	mayKeep := &link.DRBD{MayKeep: true}
	for _, c := range []struct {
		name     string
		resource link.Resource
		volume   link.Volume
		goal     layer.Goal
		goes     bool
	}{
		{"a replica", link.Resource{}, link.Volume{}, layer.GoalUp, false},
		{"a diskless one", link.Resource{Diskless: true, DRBD: &link.DRBD{}}, link.Volume{}, layer.GoalUp, false},
		{"an inactive one", link.Resource{Inactive: true}, link.Volume{}, layer.GoalUp, false},
		{"a disk that is removed", link.Resource{Diskless: true, DRBD: mayKeep}, link.Volume{Drop: true}, layer.GoalDrop, true},
		{"a removed disk that is wanted again", link.Resource{Diskless: true, DRBD: mayKeep}, link.Volume{}, layer.GoalSpare, false},
		{"a deleted volume", link.Resource{}, link.Volume{Delete: true}, layer.GoalDestroy, true},
		{"a deleted volume of a disk that is removed", link.Resource{Diskless: true, DRBD: mayKeep}, link.Volume{Delete: true, Drop: true}, layer.GoalDestroy, true},
		{"a deleted replica", link.Resource{Delete: true}, link.Volume{}, layer.GoalDestroy, true},
	} {
		if got := layer.GoalOf(&c.resource, &c.volume); got != c.goal || got.Goes() != c.goes {
			t.Errorf("%s is to be %s (goes: %v), want %s", c.name, got, got.Goes(), c.goal)
		}
	}
}
