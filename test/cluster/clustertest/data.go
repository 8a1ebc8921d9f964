package clustertest

import (
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/test/simhost"
)

// DRBDDevice is the device of the first replicated volume that is created in a cluster.
const DRBDDevice = "/dev/drbd1000"

// WebLUKSDevice is the LUKS mapping of volume 0 of resource "web".
const WebLUKSDevice = "/dev/mapper/Linstor-Crypt-web_00000"

// WriteData writes value to DRBDDevice on a node.
func (c *Cluster) WriteData(node, value string) {
	c.t.Helper()
	if err := c.Node(node).Machine.WriteContent(DRBDDevice, simhost.KeyUserData, value); err != nil {
		c.t.Fatalf("cannot write on %s: %v", node, err)
	}
}

// ExpectReads checks that reading DRBDDevice on each of the nodes returns want.
func (c *Cluster) ExpectReads(want string, nodes ...string) {
	c.t.Helper()
	for _, n := range nodes {
		if got := c.Node(n).Machine.ReadContent(DRBDDevice, simhost.KeyUserData); got != want {
			c.t.Errorf("%s reads %q, want %q", n, got, want)
		}
	}
}

// ExpectData checks that reading a resource on each of the nodes returns want.
func (c *Cluster) ExpectData(resource, want string, nodes ...string) {
	c.t.Helper()
	for _, n := range nodes {
		if got := c.Node(n).Machine.ReadContent(c.DevicePath(resource, n), simhost.KeyUserData); got != want {
			c.t.Errorf("%s on %s holds %q, want %q", resource, n, got, want)
		}
	}
}

// HoldOpen opens DRBDDevice on a node and waits until the controller knows that it is in use.
func (c *Cluster) HoldOpen(node string) {
	c.t.Helper()
	if err := c.Node(node).Machine.HoldOpen(DRBDDevice); err != nil {
		c.t.Fatal(err)
	}
	time.Sleep(time.Minute) // simulated time
}

// AwaitDevice waits until a device exists if wantExists is true, and until it no longer exists otherwise.
func AwaitDevice(t *testing.T, m *simhost.Machine, device string, wantExists bool) {
	t.Helper()
	for range 600 {
		if (m.DeviceSize(device) >= 0) == wantExists {
			return
		}
		time.Sleep(100 * time.Millisecond) // simulated time
	}
	t.Fatalf("timed out waiting for %s to have exists = %v", device, wantExists)
}
