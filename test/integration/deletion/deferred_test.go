package deletion_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// TestDeferredDeletionEndsWithDefinition checks that a deferred replica deletion stops waiting for a resync
// once the entire resource is deleted.
func TestDeferredDeletionEndsWithDefinition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDisklessReplica(t, "n3")
		defer c.Close()
		c.WriteData("n1", "old")
		c.Network.Isolate("n2")
		c.WriteData("n1", "newest")
		c.Call("DELETE", "/v1/resource-definitions/data/resources/n1?wait=5s", nil)
		time.Sleep(time.Minute) // simulated time
		if r, ok := c.World().Resources.Get("data", "n1"); !ok || !membership.IsDeletionDeferred(r) {
			t.Fatal("the deletion of the only UpToDate replica was not deferred")
		}
		c.Call("DELETE", "/v1/resource-definitions/data?wait=5s", nil)
		time.Sleep(time.Minute) // simulated time
		if _, exists := c.World().Definitions.Get("data"); exists {
			t.Errorf("the definition still exists: %v", c.DiskStates("data"))
		}
	})
}

// TestDeferredDeletionSurvivesReboot checks that the deletion of the only UpToDate replica keeps waiting for
// a peer after the replica's node reboots and loses the DRBD kernel state. The deletion is requested either
// before or during the outage. The replica cannot be deactivated in the meantime.
func TestDeferredDeletionSurvivesReboot(t *testing.T) {
	const before, whileDown, deactivated = "requested before the outage", "requested during the outage",
		"deactivated during the outage"
	for _, name := range []string{before, whileDown, deactivated} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := clustertest.WithDisklessReplica(t, "n3")
				defer c.Close()
				c.WriteData("n1", "old")
				c.Network.Isolate("n2")
				c.Node("n2").Disconnect()
				time.Sleep(time.Minute) // simulated time
				c.WriteData("n1", "newest")
				requestDeletion := func() {
					c.Call("DELETE", "/v1/resource-definitions/data/resources/n1?wait=5s", nil)
				}
				if name != whileDown {
					requestDeletion()
					time.Sleep(time.Minute) // simulated time
				}
				c.Node("n1").Stop()
				c.Node("n1").Machine.PowerLoss(0)
				time.Sleep(time.Minute) // simulated time
				switch name {
				case whileDown:
					requestDeletion()
				case deactivated:
					if status, body := c.Call("POST", "/v1/resource-definitions/data/resources/n1/deactivate?wait=5s",
						nil); status < 400 || !strings.Contains(string(body), "deletion is waiting") {
						t.Errorf("deactivating a replica with a deferred deletion returned %d %s", status, body)
					}
				}
				c.Node("n1").Start(c.Logger())
				time.Sleep(time.Minute) // simulated time
				if got := c.Node("n1").DRBD.Inspect("data", 0).Data; got != "newest" {
					t.Fatalf("the only UpToDate replica has %q", got)
				}
				c.Network.HealAll()
				c.Node("n2").AllowConnections()
				time.Sleep(5 * time.Minute) // simulated time
				if _, exists := c.World().Resources.Get("data", "n1"); exists {
					t.Errorf("the replica still exists: %v", c.DiskStates("data"))
				}
				if got := c.Node("n2").Machine.ReadContent(clustertest.DRBDDevice,
					simhost.KeyUserData); got != "newest" {
					t.Errorf("the remaining replica has %q", got)
				}
			})
		})
	}
}

// TestIsolatedWriterSurvivesDeletion covers a node that keeps writing while isolated, because quorum is off.
// Its replica must not be removed before the peers have those writes, even if the node is offline when the
// removal is requested and loses its DRBD kernel state.
func TestIsolatedWriterSurvivesDeletion(t *testing.T) {
	for name, req := range map[string]struct{ method, path string }{
		"deletion":   {"DELETE", "/v1/resource-definitions/data/resources/n1?wait=5s"},
		"evacuation": {"PUT", "/v1/nodes/n1/evacuate?wait=5s"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := clustertest.WithDisklessReplica(t, "n3")
				defer c.Close()
				c.Must("PUT", "/v1/resource-definitions/data",
					v1.ResourceDefinitionModify{OverrideProps: map[string]string{"DrbdOptions/Resource/quorum": "off"}})
				time.Sleep(time.Minute) // simulated time
				c.WriteData("n1", "old")
				c.Network.Isolate("n1")
				c.WriteData("n1", "newest")
				time.Sleep(time.Minute) // simulated time
				c.Node("n1").Stop()
				c.Node("n1").Machine.PowerLoss(0)
				time.Sleep(time.Minute) // simulated time
				if _, body := c.Call(req.method, req.path, nil); req.method == "DELETE" &&
					!strings.Contains(string(body), "may be the only one with the latest data") {
					t.Errorf("the response does not say that the deletion is deferred: %s", body)
				}
				time.Sleep(5 * time.Minute) // simulated time
				if _, body := c.Call("GET", "/v1/explain/resources/data", nil); !strings.Contains(string(body),
					"node lost") {
					t.Errorf("the explanation does not say what the deletion is waiting for: %s", body)
				}
				c.Node("n1").Start(c.Logger())
				time.Sleep(time.Minute) // simulated time
				if got := c.Node("n1").DRBD.Inspect("data", 0).Data; got != "newest" {
					t.Fatalf("the replica with the newest data has %q", got)
				}
				c.Network.HealAll()
				time.Sleep(10 * time.Minute) // simulated time
				if _, exists := c.World().Resources.Get("data", "n1"); exists {
					t.Errorf("the replica still exists: %v", c.DiskStates("data"))
				}
				if got := c.Node("n2").Machine.ReadContent(clustertest.DRBDDevice,
					simhost.KeyUserData); got != "newest" {
					t.Errorf("the remaining replica has %q", got)
				}
			})
		})
	}
}
