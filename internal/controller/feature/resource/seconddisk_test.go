package resource_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const replicasOfVol = "/v1/resource-definitions/vol/resources/"

// withMajorityOfOne returns a cluster with a single disk in use on n1, for which the user has turned quorum on.
func withMajorityOfOne(t *testing.T, nodes int) *clustertest.Cluster {
	c := clustertest.WithDRBD(t, nodes)
	c.CreateSingleReplicaGroup("n1")
	c.Spawn("one", "vol")
	c.Must("PUT", "/v1/resource-definitions/vol", v1.ResourceDefinitionModify{
		OverrideProps: map[string]string{"DrbdOptions/Resource/quorum": "majority"}})
	c.WriteData("n1", "before")
	c.HoldOpen("n1")
	return c
}

func TestSecondDiskFailsAtEveryStep(t *testing.T) {
	for _, how := range []string{"create", "toggle", "create two"} {
		for step := range 12 {
			t.Run(fmt.Sprint(how, " ", step), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { failSecondDisk(t, how, step) })
			})
		}
	}
}

func failSecondDisk(t *testing.T, how string, step int) {
	c := withMajorityOfOne(t, 3)
	defer c.Close()
	disks := []v1.ResourceCreate{clustertest.ReplicaRequest("n2", "pool")}
	switch how {
	case "toggle":
		c.Must("POST", replicasOfVol+"n2/make-available", nil)
	case "create two":
		disks = append(disks, clustertest.ReplicaRequest("n3", "pool"))
		c.Node("n3").Machine.SetFaults(simhost.AfterChange(0, simhost.Fault{Kind: simhost.Fail, Exit: 1})) // a delay
	}
	c.Node("n2").Machine.SetFaults(simhost.AfterChange(step, simhost.Fault{Kind: simhost.PowerLoss}))
	if how == "toggle" {
		c.Call("PUT", replicasOfVol+"n2/toggle-disk/diskful/pool?wait=30s", nil)
	} else {
		c.Call("POST", "/v1/resource-definitions/vol/resources?wait=30s", disks)
	}
	c.PowerOff("n2")
	c.WriteData("n1", "after")
}

func TestSecondDiskWaitsForTiebreaker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withMajorityOfOne(t, 3)
		defer c.Close()
		c.Node("n3").Machine.SetFaults(clustertest.FailCommands("drbdadm"))
		c.Call("POST", replicasOfVol+"n2?wait=5s", clustertest.ReplicaRequest("n2", "pool"))
		if state := c.DiskStates("vol")["n2"]; state != "Diskless" {
			t.Errorf("the second disk is %s without a tiebreaker", state)
		}
		c.Node("n3").Machine.SetFaults(simhost.NoFaults{})
		time.Sleep(5 * time.Minute)
		c.AwaitDisks("vol", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "Diskless"})
	})
}

func TestSecondDiskWithoutThirdNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withMajorityOfOne(t, 2)
		defer c.Close()
		response := c.Must("POST", replicasOfVol+"n2", clustertest.ReplicaRequest("n2", "pool"))
		clustertest.ExpectWarning(t, response, "No tiebreaker")
		c.AwaitDisks("vol", map[string]string{"n1": "UpToDate", "n2": "UpToDate"})
	})
}
