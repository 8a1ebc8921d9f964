package lifecycle_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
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

func stopSatellites(c *clustertest.Cluster) {
	var wg sync.WaitGroup
	for _, node := range []string{"n1", "n2", "n3"} {
		wg.Go(c.Node(node).Stop)
	}
	wg.Wait()
}

func TestCreationFailsIfItsNodesGoOfflineBeforeTheyConnect(t *testing.T) {
	for _, after := range []time.Duration{5 * time.Second, 18 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			c := slowDisconnectedNodes(t, 0)
			defer c.Close()
			time.AfterFunc(after, func() { stopSatellites(c) })
			c.ExpectActionableError("POST", spawnThree, smallSpawn("data"), "cannot be written yet")
		})
	}
}

func TestCreationWaitsForNodesThatGoOfflineBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := slowDisconnectedNodes(t, 0)
		defer c.Close()
		time.AfterFunc(5*time.Second, func() { stopSatellites(c) })
		time.AfterFunc(time.Minute, func() {
			c.Network.HealAll()
			for _, node := range []string{"n1", "n2", "n3"} {
				c.Node(node).Start(c.Logger())
			}
		})
		c.Must("POST", spawnThree, smallSpawn("data"))
		c.WriteData("n1", "first")
	})
}

func TestWaitingReplicaDoesNotMakeItsNodeBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.Spawn("three", "other")
		for _, node := range []string{"n1", "n2", "n3"} {
			c.Network.Isolate(node)
		}
		c.Must("POST", "/v1/resource-definitions/other/volume-definitions?wait=false",
			v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 4096}})
		start := time.Now()
		c.ExpectActionableError("POST", spawnThree, smallSpawn("data"), "DRBD ports")
		if waited := time.Since(start); waited > 30*time.Second {
			t.Errorf("the request took %s of simulated time", waited)
		}
	})
}

// snapshotOnSlowNodes returns nodes with a snapshot of "data", on which other creations outlast the default wait.
func snapshotOnSlowNodes(t *testing.T) *clustertest.Cluster {
	t.Helper()
	c := slowDisconnectedNodes(t, 20*time.Second)
	c.Network.HealAll()
	c.Spawn("three", "data")
	c.WriteData("n1", "first")
	c.Must("POST", "/v1/resource-definitions/data/snapshots", v1.Snapshot{Name: "snap"})
	return c
}

func TestRestoreOnBusyNodesReturnsAUsableDevice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := snapshotOnSlowNodes(t)
		defer c.Close()
		spawnOthersSoon(c)
		time.Sleep(2 * time.Second) // simulated time
		c.Must("POST", "/v1/resource-definitions/data/snapshot-restore-resource/snap", c.NewRestoreTarget("copy"))
		c.ExpectData("copy", "first", "n1")
	})
}

func TestCloneOnBusyNodesIsCompleteOnlyWithItsData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := snapshotOnSlowNodes(t)
		defer c.Close()
		spawnOthersSoon(c)
		code, body := c.Call("POST", "/v1/resource-definitions/data/clone", map[string]any{"name": "copy"})
		if code != http.StatusCreated {
			t.Fatalf("the clone returned %d %s", code, body)
		}
		for range 600 {
			status := cluster.Get[v1.ResourceDefinitionCloneStatus](c, "/v1/resource-definitions/data/clone/copy")
			if status.Status != "CLONING" {
				break
			}
			time.Sleep(time.Second) // simulated time
		}
		c.ExpectData("copy", "first", "n1")
	})
}
