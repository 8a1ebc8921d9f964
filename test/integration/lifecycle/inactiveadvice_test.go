package lifecycle_test

import (
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

func TestAdviceNamesTheInactiveReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.Spawn("three", "data")
		setActive(c, "deactivate", "n2")
		const advice = "resource activate n2 data"
		if alert, _ := c.AlertAbout("fewer replicas"); alert.Command != "holdfast "+advice {
			t.Errorf("the alert is %+v", alert)
		}
		snapshot := v1.Snapshot{Name: "snap", Nodes: []string{"n2"}}
		c.ExpectActionableError("POST", dataPath+"/snapshots", snapshot, advice)

		setActive(c, "activate", "n2")
		if alert, exists := c.AlertAbout("fewer replicas"); exists {
			t.Errorf("the advice has not ended the alert %+v", alert)
		}
		c.Must("POST", dataPath+"/snapshots", snapshot)
	})
}

func TestNewVolumeDoesNotMakeTheNewestDiskUnusable(t *testing.T) {
	for name, active := range map[string][]string{"older disk is active": {"n1"}, "no disk is active": nil} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := loneDiskOnN3(t)
				defer c.Close()
				setActive(c, "deactivate", "n3")
				setActive(c, "activate", active...)
				c.Call("POST", dataPath+"/volume-definitions", v1.VolumeDefinitionCreate{
					VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 4096}})
				setActive(c, "deactivate", active...)
				setActive(c, "activate", "n3")
				c.ExpectReads("new", "n3")
				c.WriteData("n3", "newer")
			})
		})
	}
}

func TestFailureOfTheLoneDiskIsCritical(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := loneDiskOnN3(t)
		defer c.Close()
		c.Node("n3").DRBD.FailDisk("data", 0)
		time.Sleep(time.Minute) // simulated time
		setActive(c, "activate", "n1")
		expectNoWrites(t, c, "n1")
		if alert, _ := c.AlertAbout("I/O is suspended"); alert.Severity != v1.AlertCritical {
			t.Errorf("the alert is %+v", alert)
		}
	})
}
