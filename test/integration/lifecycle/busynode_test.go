package lifecycle_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const spawnThree = "/v1/resource-groups/three/spawn"

func smallSpawn(name string) v1.ResourceGroupSpawn {
	return v1.ResourceGroupSpawn{ResourceDefinitionName: name, VolumeSizes: []int64{8192}}
}

// slowDisconnectedNodes returns three nodes that need a while for each new replica, and whose DRBD cannot connect.
func slowDisconnectedNodes(t *testing.T, perReplica time.Duration) *clustertest.Cluster {
	t.Helper()
	c := clustertest.WithDRBD(t, 3)
	c.WrapHost = func(_ *cluster.Node, h hostio.Host) hostio.Host {
		return hookedHost{h.(*simhost.Process), func(ctx context.Context, cmd hostio.Cmd) {
			if slices.Contains(cmd.Argv, "create-md") {
				select {
				case <-ctx.Done():
				case <-time.After(perReplica):
				}
			}
		}}
	}
	for _, node := range []string{"n1", "n2", "n3"} {
		c.Reboot(node)
		c.Network.Isolate(node)
	}
	return c
}

// spawnOthersSoon queues enough work behind the next request to occupy all workers of the satellites.
func spawnOthersSoon(c *clustertest.Cluster) {
	time.AfterFunc(time.Second, func() {
		for i := range 20 {
			c.Must("POST", spawnThree+"?wait=false", smallSpawn(fmt.Sprint("other", i)))
		}
	})
}

func TestCreationWaitsForTheReportsOfBusyNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := slowDisconnectedNodes(t, 30*time.Second)
		defer c.Close()
		spawnOthersSoon(c)
		time.AfterFunc(33*time.Second, c.Network.HealAll)
		c.Must("POST", spawnThree, smallSpawn("data"))
		c.WriteData("n1", "first")
	})
}

func TestCreationOnBusyNodesFailsWithoutAConnection(t *testing.T) {
	for _, perReplica := range []time.Duration{5 * time.Second, 100 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			c := slowDisconnectedNodes(t, perReplica)
			defer c.Close()
			spawnOthersSoon(c)
			c.ExpectActionableError("POST", spawnThree, smallSpawn("data"), "cannot be written yet")
		})
	}
}

func TestIdleNodesDoNotProlongAFailingCreation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := slowDisconnectedNodes(t, 0)
		defer c.Close()
		start := time.Now()
		c.ExpectActionableError("POST", spawnThree, smallSpawn("data"), "DRBD ports")
		if waited := time.Since(start); waited > 30*time.Second {
			t.Errorf("the request took %s of simulated time", waited)
		}
	})
}
