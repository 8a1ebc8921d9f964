package snapshot_test

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// plainPair returns a cluster with resource "data" on two nodes without DRBD, so each node has independent
// data.
func plainPair(t *testing.T) *clustertest.Cluster {
	t.Helper()
	c := clustertest.WithDRBD(t, 2)
	count := v1.FlexInt(2)
	c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{
		Name:         "plain",
		SelectFilter: &v1.AutoSelectFilter{PlaceCount: &count, LayerStack: []string{"storage"}},
	})
	c.Spawn("plain", "data")
	return c
}

// TestRollbackWithoutDRBD checks that a rollback without DRBD finishes and leaves a resource that can be
// modified and deleted.
func TestRollbackWithoutDRBD(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := plainPair(t)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/data/snapshots", v1.Snapshot{Name: "s1"})
		t.Log(c.Must("POST", "/v1/resource-definitions/data/snapshot-rollback/s1", nil))
		if got := remainingSnapshots(t, c, "data"); got != "s1" {
			t.Errorf("snapshots = %s", got)
		}
		if d, _ := c.World().Definitions.Get("data"); d.Rollback != nil || d.Deleting != nil {
			t.Errorf("the definition still has rollback or deletion state: %+v %+v", d, d.Rollback)
		}
		for r := range c.World().Resources.Under("data") {
			st, _ := c.World().ResourceStatus.Get("data", r.Node)
			t.Logf("%+v %+v", r, st)
		}
		c.Must("DELETE", "/v1/resource-definitions/data/snapshots/s1", nil)
		c.Must("DELETE", "/v1/resource-definitions/data", nil)
		time.Sleep(time.Minute) // simulated time
		if _, exists := c.World().Definitions.Get("data"); exists {
			t.Error("the resource still exists")
		}
	})
}

// TestRollbackWithoutDRBDOnAnEvacuatingNode checks that no disk is deleted that could not be recreated.
func TestRollbackWithoutDRBDOnAnEvacuatingNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := plainPair(t)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/data/snapshots", v1.Snapshot{Name: "s1"})
		c.Must("PUT", "/v1/nodes/n1/evacuate", nil)
		c.ExpectRejected("POST", "/v1/resource-definitions/data/snapshot-rollback/s1", nil, "evacuated")
	})
}

// frozenPeer never receives the instruction to delete a replica while frozen is set.
type frozenPeer struct {
	link.Peer
	frozen *atomic.Bool
}

func (p frozenPeer) Apply(ctx context.Context, set wire.Set) (wire.SetResponse, error) {
	if p.frozen.Load() && slices.ContainsFunc(set.Resources, func(r wire.Resource) bool { return r.Delete }) {
		return wire.SetResponse{}, errors.New("no route to host")
	}
	return p.Peer.Apply(ctx, set)
}

func TestRollbackDoesNotWaitForAReplacedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := plainPair(t)
		defer c.Close()
		err := c.Node("n1").Machine.WriteContent(c.DevicePath("data", "n1"), simhost.KeyUserData, "old")
		if err != nil {
			t.Fatal(err)
		}
		c.Must("POST", "/v1/resource-definitions/data/snapshots", v1.Snapshot{Name: "s1"})
		var frozen atomic.Bool
		frozen.Store(true)
		c.StopController()
		c.WrapLink = func(_ *cluster.Node, p link.Peer) link.Peer { return frozenPeer{p, &frozen} }
		c.StartController()
		time.Sleep(time.Minute) // simulated time
		c.Call("POST", "/v1/resource-definitions/data/snapshot-rollback/s1", nil)
		c.Node("n2").Stop()
		time.Sleep(time.Minute) // simulated time
		c.Must("DELETE", "/v1/nodes/n2/lost", nil)
		c.AddNode("n2", 64<<20)
		c.Register("n2")
		frozen.Store(false)
		time.Sleep(2 * time.Minute) // simulated time
		op := cluster.Get[[]v1.Operation](c, "/v1/operations")[0]
		if op.Kind != "rollback" || op.State != v1.OperationSucceeded {
			t.Fatalf("operation = %+v", op)
		}
		if c.ExpectData("data", "old", "n1"); len(c.DiskStates("data")) != 1 {
			t.Error("the new node has an empty disk")
		}
	})
}
