package resource_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// TestDevicePathIsNeverBelowDRBD checks that a volume has no device path while only its storage layer is up.
// A client that wrote to the backing device would bypass replication.
func TestDevicePathIsNeverBelowDRBD(t *testing.T) {
	const replica = "/v1/resource-definitions/data/resources/n2"
	synctest.Test(t, func(t *testing.T) {
		c, _ := clustertest.WithThreeReplicas(t, 3)
		defer c.Close()
		expectNoDevice := func(when string) {
			t.Helper()
			if v := cluster.Get[v1.Volume](c, replica+"/volumes/0"); v.DevicePath != "" {
				t.Errorf("%s, the volume has device path %s", when, v.DevicePath)
			}
		}
		c.Must("POST", replica+"/deactivate", nil)
		expectNoDevice("while the replica is inactive")

		c.Node("n2").Machine.SetFaults(simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
			if p.After || p.Op != simhost.OpRun || !strings.HasPrefix(p.Cmd.Argv[0], "drbd") {
				return simhost.Fault{}
			}
			return simhost.Fault{Kind: simhost.Fail, Exit: 20, Stderr: "simulated failure"}
		}))
		c.Call("POST", replica+"/activate", nil)
		time.Sleep(time.Minute) // simulated time
		expectNoDevice("while DRBD cannot be started")
		if got := c.DiskStates("data")["n2"]; got == "Created" {
			t.Errorf("the disk state is that of the storage layer: %s", got)
		}

		c.Node("n2").Machine.SetFaults(simhost.NoFaults{})
		time.Sleep(5 * time.Minute) // simulated time
		if v := cluster.Get[v1.Volume](c, replica+"/volumes/0"); v.DevicePath != "/dev/drbd1000" {
			t.Errorf("device path of the active replica = %q", v.DevicePath)
		}
	})
}

func TestReplicaThatIsBeingDeletedHasNoDevicePath(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithUnreplicatedDisks(t)
		defer c.Close()
		c.Node("n2").Machine.SetFaults(simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
			if !p.After && p.Op == simhost.OpRun && slices.Contains(p.Cmd.Argv, "--detach") {
				return simhost.Fault{Kind: simhost.Fail, Exit: 1}
			}
			return simhost.Fault{}
		}))
		c.Call("DELETE", "/v1/resource-definitions/data/resources/n2", nil)
		time.Sleep(time.Minute) // simulated time
		volumes := cluster.Get[[]v1.Volume](c, "/v1/resource-definitions/data/resources/n2/volumes")
		if len(volumes) != 1 || volumes[0].DevicePath != "" {
			t.Errorf("volumes = %+v", volumes)
		}
	})
}
