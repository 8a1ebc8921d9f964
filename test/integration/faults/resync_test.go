package faults_test

import (
	"testing"
	"testing/synctest"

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
