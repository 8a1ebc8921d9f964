package scrub_test

import (
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// startThirdDisk adds a disk on n3 whose sync does not end, and returns its source.
func (c *fixture) startThirdDisk() (source string) {
	c.AddNode("n3", 64<<20)
	c.Register("n3")
	c.nodes = append(c.nodes, "n3")
	c.Network.HoldResync(true)
	c.Must("POST", dataPath+"/resources/n3", clustertest.ReplicaRequest("n3", "pool"))
	time.Sleep(time.Minute)
	r, _ := c.World().Resources.Get("data", "n3")
	return r.DRBD.InitialSync.Source
}

func TestSyncThatAnotherSourceResumesIsCompared(t *testing.T) {
	run(t, "good good", func(c fixture) {
		source := c.startThirdDisk()
		c.PowerOff("n3")
		c.Network.Cut("n3", source)
		c.StopController()
		c.StartController()
		c.PowerOn("n3")
		c.Network.HoldResync(false)
		c.Node("n3").DRBD.Corrupt("data", 0, "partial")
		time.Sleep(time.Minute)
		if _, found := c.AlertAbout("may have missed writes"); !found {
			c.t.Error("the new replica is trusted")
		}
		c.Network.HealAll()
		time.Sleep(10 * time.Minute)
		c.expect(v1.ScrubRepaired, "good good good")
	})
}

func TestSyncThatItsSourceResumesIsTrusted(t *testing.T) {
	run(t, "good good", func(c fixture) {
		c.startThirdDisk()
		c.Reboot("n3")
		c.Network.HoldResync(false)
		time.Sleep(10 * time.Minute)
		c.expect("", "good good good")
	})
}

func TestRecentMarksKeepTheSource(t *testing.T) {
	run(t, "good partial", func(c fixture) {
		c.Node("n2").DRBD.SetOutOfSync("data", 0, c.nodeID("n1"))
		// Any event makes the nodes report.
		if err := c.Node("n2").Machine.HoldOpen(c.DevicePath("data", "n2")); err != nil {
			c.t.Fatal(err)
		}
		time.Sleep(time.Second)
		c.ExpectRejected("DELETE", dataPath+"/resources/n1", nil, "last good replica", "marked out of sync")
	})
}
