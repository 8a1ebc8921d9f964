package membership_test

import (
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// diskfulOn returns a diskful member replica on the given node.
func diskfulOn(node string) *model.Resource {
	return &model.Resource{
		Definition: "web",
		Node:       node,
		Stack:      []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage},
		DRBD:       &model.ReplicaDRBD{},
	}
}

// isolation names the node that must not connect to the other node of a pair, and the reason.
type isolation struct {
	reason membership.Reason
	node   string
}

func firstIsolation(a, b *model.Resource) isolation {
	if reason := membership.IsolationReason(a, b); reason != membership.Connected {
		return isolation{reason, a.Node}
	}
	if reason := membership.IsolationReason(b, a); reason != membership.Connected {
		return isolation{reason, b.Node}
	}
	return isolation{}
}

func TestIsolationReason(t *testing.T) {
	now := time.Unix(1, 0)
	for name, c := range map[string]struct {
		// change sets up the test case, starting from diskful replicas on nodes a and b.
		change func(a, b *model.Resource)
		want   isolation
	}{
		"two diskful replicas":           {func(_, _ *model.Resource) {}, isolation{}},
		"diskful replica and tiebreaker": {func(_, b *model.Resource) { b.Diskless = model.Tiebreaker }, isolation{}},
		"b has no DRBD": {func(_, b *model.Resource) {
			b.DRBD = nil
		}, isolation{reason: membership.NoDRBD, node: "b"}},
		"b is deleted": {func(_, b *model.Resource) {
			b.Deleting = &now
		}, isolation{reason: membership.Leaving, node: "b"}},
		"b is inactive": {func(_, b *model.Resource) {
			b.Inactive = true
		}, isolation{reason: membership.Inactive, node: "b"}},
		"b is joining": {func(_, b *model.Resource) {
			b.DRBD.Membership.Stage = model.StageExcluded
		}, isolation{reason: membership.UnknownToPeers, node: "b"}},
		"deletion of b is deferred": {func(_, b *model.Resource) {
			b.Deleting, b.DRBD.Membership.Stage = &now, model.StageDeletionDeferred
		}, isolation{}},
		"the disk of b was removed": {func(_, b *model.Resource) {
			b.Diskless, b.DRBD.Membership.Isolated = model.DRBDDiskless, []model.Isolation{{
				Node:   "a",
				Reason: model.IsolationUnawareOfRemovedDisk,
			}}
		}, isolation{reason: membership.PeerUnawareOfRemovedDisk, node: "b"}},
		"a does not know about a new replica": {func(_, b *model.Resource) {
			b.DRBD.Membership.Isolated = []model.Isolation{{Node: "a", Reason: model.IsolationUnawareOfNewReplica}}
		}, isolation{reason: membership.PeerUnawareOfNewReplica, node: "b"}},
		"a third node does not know about a new replica": {func(_, b *model.Resource) {
			b.DRBD.Membership.Isolated = []model.Isolation{{Node: "c", Reason: model.IsolationUnawareOfNewReplica}}
		}, isolation{}},
		"both are diskless voters": {func(a, b *model.Resource) {
			a.Diskless, b.Diskless = model.Tiebreaker, model.DRBDDiskless
		}, isolation{}},
		"both are clients": {func(a, b *model.Resource) {
			a.Diskless, b.Diskless = model.DRBDDiskless, model.DRBDDiskless
			a.DRBD.Client, b.DRBD.Client = true, true
		}, isolation{reason: membership.NoDisks, node: "a"}},
		"a disk is being added to b": {func(a, b *model.Resource) {
			a.Diskless, b.Toggle = model.Tiebreaker, model.ToggleAdding
		}, isolation{}},
	} {
		a, b := diskfulOn("a"), diskfulOn("b")
		c.change(a, b)
		if got := firstIsolation(a, b); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
