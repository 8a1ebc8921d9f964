package lifecycle_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const freshPath = "/v1/resource-definitions/fresh"

// createWithoutSource creates the resource "fresh", whose replicas need an initial sync from n1. That node cannot
// bring its replica up.
func createWithoutSource(t *testing.T, props map[string]string, nodes ...string) *clustertest.Cluster {
	c := clustertest.WithDRBD(t, len(nodes))
	t.Cleanup(c.Close)
	c.DefineResource("fresh", props)
	c.Must("PUT", freshPath, v1.ResourceDefinitionModify{
		OverrideProps: map[string]string{"DrbdOptions/ForceInitialSync": "True"}})
	c.Node("n1").Machine.SetFaults(clustertest.FailCommands("drbdadm"))
	var body []v1.ResourceCreate
	for _, n := range nodes {
		body = append(body, clustertest.ReplicaRequest(n, "pool"))
	}
	c.Call("POST", freshPath+"/resources", body)
	time.Sleep(time.Minute) // simulated time
	return c
}

func TestLostSourceOfBlankVolumeIsReplaced(t *testing.T) {
	for name, removal := range map[string]string{"lost": "/v1/nodes/n1/lost", "deleted": freshPath + "/resources/n1"} {
		for _, nodes := range [][]string{{"n1", "n2"}, {"n1", "n2", "n3"}} {
			t.Run(name+" of "+strings.Join(nodes, " "), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := createWithoutSource(t, nil, nodes...)
					c.PowerOff("n1")
					c.Must("DELETE", removal, nil)
					time.Sleep(2 * time.Minute) // simulated time
					c.WriteData("n2", "first")
					c.ExpectReads("first", nodes[1:]...)
					if name == "deleted" {
						c.Node("n1").Machine.SetFaults(nil)
						c.PowerOn("n1")
						c.ExpectReads("first", nodes[1:]...)
						if state := c.DiskStates("fresh")["n1"]; state != "" && state != "Diskless" {
							t.Errorf("the deleted replica is %s", state)
						}
					}
				})
			})
		}
	}
}

func TestReplacedSourceCreatesTheFileSystem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := createWithoutSource(t, map[string]string{"FileSystem/Type": "ext4"}, "n1", "n2", "n3")
		c.PowerOff("n1")
		c.Must("DELETE", "/v1/nodes/n1/lost", nil)
		time.Sleep(2 * time.Minute) // simulated time
		if got := c.Node("n3").Machine.ReadContent(clustertest.DRBDDevice, simhost.KeyFSType); got == "" {
			t.Error("the volume has no file system")
		}
	})
}

// A disk that has begun to sync holds fragments of what was written on the source, whether or not the controller has
// seen that.
func TestLostSourceOfUsedVolumeIsNotReplaced(t *testing.T) {
	for name, isSeen := range map[string]bool{"seen": true, "unseen": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := createWithoutSource(t, nil, "n1", "n2", "n3")
				c.Network.HoldResync(true)
				if !isSeen {
					c.StopController()
				}
				c.Node("n1").Machine.SetFaults(nil)
				time.Sleep(15 * time.Minute) // simulated time
				c.WriteData("n1", "precious")
				c.PowerOff("n1")
				c.Network.HoldResync(false)
				if !isSeen {
					c.StartController()
					time.Sleep(time.Minute) // simulated time
				}
				c.Must("DELETE", "/v1/nodes/n1/lost", nil)
				c.AddNode("n4", 64<<20)
				c.Register("n4")
				c.Call("POST", freshPath+"/resources", []v1.ResourceCreate{clustertest.ReplicaRequest("n4", "pool")})
				expectNoSource(t, c)
			})
		})
	}
}

func expectNoSource(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	time.Sleep(5 * time.Minute) // simulated time
	for node, state := range c.DiskStates("fresh") {
		if state == "UpToDate" {
			t.Errorf("the disk on %s was declared UpToDate", node)
		}
	}
	alert, _ := c.AlertAbout("No disk has the complete data")
	if alert.Severity != v1.AlertCritical || alert.Command != "holdfast resource-definition delete fresh" {
		t.Fatalf("the alert is %+v", alert)
	}
	c.Must("DELETE", freshPath, nil)
	c.Spawn("two", "fresh")
}

func TestLostSourceOfRestoredVolumeIsNotReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewSnapshotFixture(t, nil)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		restore := c.NewRestoreTarget("fresh")
		restore.Nodes = []string{"n1"}
		c.Node("n1").Machine.SetFaults(clustertest.FailCommands("drbdadm"))
		c.Call("POST", "/v1/resource-definitions/aa/snapshot-restore-resource/s1", restore)
		c.Call("POST", freshPath+"/resources", []v1.ResourceCreate{clustertest.ReplicaRequest("n2", "pool")})
		c.PowerOff("n1")
		c.Must("DELETE", "/v1/nodes/n1/lost", nil)
		expectNoSource(t, c)
	})
}
