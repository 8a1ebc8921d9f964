package resource_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// TestVolumeAddedInUse adds a volume to a resource that is in use on a diskless node. The volume must become
// UpToDate on all diskful replicas and be usable on the diskless node immediately.
func TestVolumeAddedInUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDisklessReplica(t, "n3")
		defer c.Close()
		n3 := c.Node("n3")
		if err := n3.Machine.HoldOpen(clustertest.DRBDDevice); err != nil {
			t.Fatal(err)
		}
		const volumes = "/v1/resource-definitions/data/volume-definitions"
		volume := v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 4096}}
		c.Must("POST", volumes, volume)
		if got := n3.DRBD.Inspect("data", 1).Disk; got != "Diskless" {
			t.Errorf("disk state of the new volume on n3 after the request = %q, want Diskless", got)
		}
		// Stop the other satellites so that the Primary learns of the new volume first.
		for _, n := range []string{"n1", "n2"} {
			c.Node(n).Stop()
		}
		c.ExpectRejected("POST", volumes, volume, "cannot be written yet")
		for _, n := range []string{"n1", "n2"} {
			c.Node(n).Start(c.Logger())
		}
		time.Sleep(time.Minute) // simulated time
		for node, want := range map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "Diskless"} {
			if got := c.Node(node).DRBD.Inspect("data", 2).Disk; got != want {
				t.Errorf("disk state of the new volume on %s = %q, want %q", node, got, want)
			}
		}
		if err := n3.Machine.WriteContent("/dev/drbd1002", "word", "written"); err != nil {
			t.Errorf("cannot write to the new volume on the Primary: %v", err)
		}
	})
}

// TestVolumeAddedWithFullPool adds a volume while the pool on the Primary has no room for it. Once space is
// available, the volume must become UpToDate on all replicas.
func TestVolumeAddedWithFullPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 2)
		defer c.Close()
		c.Spawn("two", "data")
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate"})
		n2 := c.Node("n2")
		if err := n2.Machine.HoldOpen(clustertest.DRBDDevice); err != nil {
			t.Fatal(err)
		}
		n2.Machine.Fill("/pool", 0)
		status, body := c.Call("POST", "/v1/resource-definitions/data/volume-definitions?wait=10s",
			v1.VolumeDefinitionCreate{
				VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 4096}})
		if status < 400 || !strings.Contains(string(body), "n2") {
			t.Errorf("the full pool is not reported: %d %s", status, body)
		}
		time.Sleep(time.Minute) // simulated time
		if got := n2.DRBD.Inspect("data", 1); got.Path != "" {
			t.Errorf("a volume without data has a device path: %+v", got)
		}
		n2.Machine.Fill("/pool", 32<<30)
		time.Sleep(20 * time.Minute) // simulated time
		for _, node := range []string{"n1", "n2"} {
			if got := c.Node(node).DRBD.Inspect("data", 1).Disk; got != "UpToDate" {
				t.Errorf("disk state of the new volume on %s = %q, want UpToDate", node, got)
			}
		}
	})
}

// TestVolumeAddedWithFailedDisk adds a volume after the disk of the Primary has failed. The volume must
// become UpToDate on the other replica, and on the Primary once its disk is reattached.
func TestVolumeAddedWithFailedDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDisklessReplica(t, "n3")
		defer c.Close()
		n1, n2 := c.Node("n1"), c.Node("n2")
		if err := n1.Machine.HoldOpen(clustertest.DRBDDevice); err != nil {
			t.Fatal(err)
		}
		n1.DRBD.FailDisk("data", 0)
		time.Sleep(time.Minute) // simulated time
		// Stop the other satellite so that the Primary learns of the new volume first.
		n2.Stop()
		c.ExpectRejected("POST", "/v1/resource-definitions/data/volume-definitions", v1.VolumeDefinitionCreate{
			VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 4096}}, "cannot be written yet")
		n2.Start(c.Logger())
		time.Sleep(time.Minute) // simulated time
		if got := n2.DRBD.Inspect("data", 1).Disk; got != "UpToDate" {
			t.Errorf("disk state of the new volume on n2 = %q, want UpToDate", got)
		}
		c.Must("PUT", "/v1/resource-definitions/data/resources/n1",
			v1.ResourceModify{DeleteProps: []string{"DrbdOptions/SkipDisk"}})
		time.Sleep(time.Minute) // simulated time
		for _, n := range []*cluster.Node{n1, n2} {
			if got := n.DRBD.Inspect("data", 1).Disk; got != "UpToDate" {
				t.Errorf("after reattaching, disk state of the new volume on %s = %q, want UpToDate", n.Name, got)
			}
		}
	})
}

// A diskless node does not count a failed disk, so it takes the quorum of the new volume from the remaining one.
func TestVolumeAddedWithFailedDiskAndDisklessPrimary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDisklessReplica(t, "n3")
		defer c.Close()
		c.HoldOpen("n3")
		c.Node("n1").DRBD.FailDisk("data", 0)
		time.Sleep(time.Minute) // simulated time
		c.Must("POST", "/v1/resource-definitions/data/volume-definitions", v1.VolumeDefinitionCreate{
			VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 4096}})
		if err := c.Node("n3").DRBD.WriteError("data"); err != nil {
			t.Errorf("the old volume cannot be written: %v", err)
		}
	})
}

// TestAddVolumeRejectedWithIsolatedPrimary checks that no volume can be added while a diskless Primary is
// connected to no diskful peer, whether or not its satellite is online. Adding the volume succeeds after the
// node reconnects.
func TestAddVolumeRejectedWithIsolatedPrimary(t *testing.T) {
	for _, satelliteOffline := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			const volumes = "/v1/resource-definitions/data/volume-definitions"
			volume := v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 4096}}
			c := clustertest.WithDisklessReplica(t, "n3")
			defer c.Close()
			c.HoldOpen("n3")
			if satelliteOffline {
				c.Node("n3").Disconnect()
			}
			c.Network.Isolate("n3")
			time.Sleep(time.Minute) // simulated time
			c.ExpectRejected("POST", volumes, volume, "node 'n3'", "not connected to any diskful node")
			c.Node("n3").AllowConnections()
			c.Network.HealAll()
			time.Sleep(time.Minute) // simulated time
			c.Must("POST", volumes, volume)
			if err := c.Node("n3").Machine.WriteContent("/dev/drbd1001", "word", "written"); err != nil {
				t.Errorf("cannot write to the new volume on n3: %v", err)
			}
		})
	}
}

// TestVolumeAddedWhileInactive adds a volume while all diskful replicas are inactive. The request must not
// wait for them, and the volume must become UpToDate once they are reactivated.
func TestVolumeAddedWhileInactive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDisklessReplica(t, "n3")
		defer c.Close()
		disks := []string{"n1", "n2"}
		for _, n := range disks {
			c.Must("POST", "/v1/resource-definitions/data/resources/"+n+"/deactivate", nil)
		}
		start := time.Now()
		c.ExpectRejected("POST", "/v1/resource-definitions/data/volume-definitions", v1.VolumeDefinitionCreate{
			VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 4096}}, "cannot be written yet")
		if elapsed := time.Since(start); elapsed > 10*time.Second {
			t.Errorf("the request waited %s for inactive replicas", elapsed)
		}
		for _, n := range disks {
			c.Must("POST", "/v1/resource-definitions/data/resources/"+n+"/activate", nil)
		}
		time.Sleep(10 * time.Minute) // simulated time
		for node, want := range map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "Diskless"} {
			if got := c.Node(node).DRBD.Inspect("data", 1).Disk; got != want {
				t.Errorf("disk state of the new volume on %s = %q, want %q", node, got, want)
			}
		}
	})
}

// TestFailedVolumeDoesNotReachThePrimary fills the pool of the only other disk. On the Primary, the new volume would
// have no quorum, which suspends all volumes.
func TestFailedVolumeDoesNotReachThePrimary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDisklessReplica(t, "n3")
		defer c.Close()
		c.HoldOpen("n1")
		c.Node("n2").Machine.Fill("/pool", 0)
		c.ExpectRejected("POST", "/v1/resource-definitions/data/volume-definitions",
			v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 4096}}, "n2")
		if got := c.Node("n1").DRBD.Inspect("data", 1); got.Path != "" {
			t.Errorf("the Primary has the volume: %+v", got)
		}
		c.WriteData("n1", "written")
	})
}
