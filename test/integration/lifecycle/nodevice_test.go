package lifecycle_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const dataPath = "/v1/resource-definitions/data"

func TestClientOfDeactivatedDisksIsNoSuccess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		placeOnFirstNodes(c, "two")
		c.Must("POST", dataPath+"/resources/n1/deactivate", nil)
		c.Must("POST", dataPath+"/resources/n2/deactivate", nil)
		const advice = "resource activate n2 data"
		for range 2 {
			c.ExpectActionableError("POST", dataPath+"/resources/n3/make-available", nil, advice)
		}
		c.ExpectActionableError("POST", dataPath+"/volume-definitions",
			v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 4096}}, advice)

		c.Must("POST", dataPath+"/resources/n1/activate", nil)
		c.Must("POST", dataPath+"/resources/n2/activate", nil)
		c.Must("POST", dataPath+"/resources/n3/make-available", nil)
		c.WriteData("n3", "first")
	})
}

// nodeLostDuringCreation returns a cluster with the resource "data", whose node n4 goes offline during the creation of
// a diskful replica.
func nodeLostDuringCreation(t *testing.T) *clustertest.Cluster {
	t.Helper()
	c := slowDisconnectedNodes(t, 10*time.Second)
	c.Network.HealAll()
	c.Spawn("three", "data")
	c.AddNode("n4", 1<<20)
	c.Register("n4")
	time.AfterFunc(5*time.Second, c.Node("n4").Stop)
	return c
}

func TestDeletionEndsTheWaitOfACreation(t *testing.T) {
	for _, deleted := range []string{dataPath, dataPath + "/resources/n4"} {
		synctest.Test(t, func(t *testing.T) {
			c := nodeLostDuringCreation(t)
			defer c.Close()
			time.AfterFunc(10*time.Second, func() { c.Must("DELETE", deleted+"?wait=false", nil) })
			start := time.Now()
			c.ExpectActionableError("POST", dataPath+"/resources/n4/make-available",
				v1.ResourceMakeAvailable{Diskful: true}, "deleted in the meantime")
			if waited := time.Since(start); waited > time.Minute {
				t.Errorf("the request took %s of simulated time", waited)
			}
		})
	}
}

func TestFailedCreationNamesTheOfflineClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDisklessReplica(t, "n3")
		defer c.Close()
		c.Node("n3").Stop()
		time.Sleep(time.Minute) // simulated time
		c.ExpectActionableError("POST", dataPath+"/resources/n3/make-available", nil, "Bring node 'n3' back online")
	})
}

// Drivers repeat a request that has failed.
func TestRepeatedMakeAvailableFailsWithoutADevice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.Spawn("three", "data")
		c.AddNode("n4", 1<<20)
		c.Register("n4")
		c.Node("n4").Machine.SetFaults(simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
			if slices.Contains(p.Cmd.Argv, "adjust") {
				return simhost.Fault{Kind: simhost.Fail, Stderr: "out of memory"}
			}
			return simhost.Fault{}
		}))
		const makeAvailable = dataPath + "/resources/n4/make-available"
		for range 2 {
			c.ExpectActionableError("POST", makeAvailable, nil, "out of memory")
		}

		c.Node("n4").Machine.SetFaults(nil)
		time.Sleep(10 * time.Minute) // simulated time
		c.Must("POST", makeAvailable, nil)
		c.WriteData("n4", "first")
	})
}
