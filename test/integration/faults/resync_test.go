package faults_test

import (
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

func TestPowerCutDuringResync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		healthy := map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"}
		c.Spawn("three", "web")
		c.AwaitDisks("web", healthy)
		c.PowerOff("n2")
		c.WriteData("n1", "missed")
		c.Network.HoldResync(true)
		c.PowerOn("n2")
		c.AwaitDisks("web", map[string]string{"n1": "UpToDate", "n2": "Inconsistent", "n3": "UpToDate"})
		c.PowerOff("n2")
		c.Network.HoldResync(false)
		c.PowerOn("n2")
		c.AwaitDisks("web", healthy)
		c.ExpectData("web", "missed", "n1", "n2", "n3")
	})
}

// DRBD does not flush the data at the end of a resync if the metadata is external.
func TestPowerCutAfterResyncWithExternalMetadata(t *testing.T) {
	for name, isFlushed := range map[string]bool{"before the flush": false, "after the flush": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := clustertest.WithDRBD(t, 3)
				defer c.Close()
				healthy := map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"}
				c.Must("PUT", "/v1/resource-groups/three",
					v1.ResourceGroupModify{OverrideProps: map[string]string{"StorPoolNameDrbdMeta": "pool"}})
				c.Spawn("three", "web")
				c.AwaitDisks("web", healthy)
				c.PowerOff("n2")
				c.WriteData("n1", "missed")
				if !isFlushed {
					c.Node("n2").Machine.SetFaults(clustertest.FailCommands("sync"))
				}
				c.PowerOn("n2")
				time.Sleep(time.Second) // simulated time
				c.PowerOff("n2")
				c.Node("n2").Machine.SetFaults(nil)
				c.PowerOn("n2")
				time.Sleep(time.Second)
				d, _ := c.World().Definitions.Get("web")
				if isSuspect := d.Scrubs != nil && !d.Scrubs.UnverifiedAt.IsZero(); isSuspect == isFlushed {
					t.Errorf("the disk is to be compared: %t", isSuspect)
				}
				c.AwaitDisks("web", healthy)
				c.ExpectData("web", "missed", "n1", "n2", "n3")
			})
		})
	}
}
