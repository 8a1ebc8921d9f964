package cluster

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// TestDevicePathIsNeverBelowDRBD checks the moments in which only the storage of a replica is up.
// A client that wrote to the storage's device would bypass replication.
func TestDevicePathIsNeverBelowDRBD(t *testing.T) {
	const replica = "/v1/resource-definitions/data/resources/n2"
	synctest.Test(t, func(t *testing.T) {
		c, _ := threeGood(t, 3)
		defer c.Close()
		noDevice := func(when string) {
			t.Helper()
			if v := Get[v1.Volume](c, replica+"/volumes/0"); v.DevicePath != "" {
				t.Errorf("%s, the volume has the device %s", when, v.DevicePath)
			}
		}
		c.Must("POST", replica+"/deactivate", nil)
		noDevice("while the replica is inactive")

		c.Node("n2").Machine.SetFaults(simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
			if p.After || p.Op != simhost.OpRun || !strings.HasPrefix(p.Cmd.Argv[0], "drbd") {
				return simhost.Fault{}
			}
			return simhost.Fault{Kind: simhost.Fail, Exit: 20, Stderr: "simulated failure"}
		}))
		c.Call("POST", replica+"/activate", nil)
		time.Sleep(time.Minute) // simulated time
		noDevice("while DRBD cannot be started")
		if got := disks(c, "data")["n2"]; got == "Created" {
			t.Errorf("the disk state is that of the storage: %s", got)
		}

		c.Node("n2").Machine.SetFaults(simhost.NoFaults{})
		time.Sleep(5 * time.Minute) // simulated time
		if v := Get[v1.Volume](c, replica+"/volumes/0"); v.DevicePath != "/dev/drbd1000" {
			t.Errorf("the active replica has the device %q", v.DevicePath)
		}
	})
}
