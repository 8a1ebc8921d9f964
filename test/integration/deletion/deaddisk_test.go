package deletion_test

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const idlePath = "/v1/resource-definitions/data"

// idlePair returns a cluster with the idle resource "data" on n1 and n2, and the ways in which the disk of n2 can die
// without DRBD noticing.
func idlePair(t *testing.T, kind v1.ProviderKind) (c *clustertest.Cluster, deaths map[string]func()) {
	c = clustertest.WithDRBD(t, 2)
	t.Cleanup(c.Close)
	lvm, zfs := c.CreatePair(kind, nil)
	addSpareNode(t, c)
	c.WriteData("n1", "precious")
	time.Sleep(time.Minute) // simulated time
	return c, map[string]func(){
		"pulled":    func() { lvm["n2"].RenameVG("vg", "gone") },
		"partial":   func() { lvm["n2"].SetHealth("vg", "thin", "partial") },
		"suspended": func() { zfs["n2"].SetHealth("tank", "SUSPENDED") },
		"unmounted": func() { c.Node("n2").Machine.RemoveDir("/pool/in") },
	}
}

// addSpareNode adds n3 with a pool like that of n1.
func addSpareNode(t *testing.T, c *clustertest.Cluster) {
	m := c.AddNode("n3", 64<<20).Machine
	m.AddDisk("/dev/vdb", "b", 64<<30)
	m.AddDisk("/dev/vdc", "c", 64<<30)
	m.MakeDir("/pool/in")
	lvm, zfs := simhost.NewLVM(m), simhost.NewZFS(m)
	err := errors.Join(lvm.AddVG("vg", "/dev/vdb"), lvm.AddThinPool("vg", "thin"), zfs.AddPool("tank", "/dev/vdc"))
	if err != nil {
		t.Fatal(err)
	}
	c.Register("n3")
	p, _ := c.World().Pools.Get("n1", clustertest.PairPool)
	c.Must("POST", "/v1/nodes/n3/storage-pools", v1.StoragePool{StoragePoolName: p.Name, ProviderKind: p.Kind,
		Props: map[string]string{model.KeyPoolBacking: p.Props[model.KeyPoolBacking]}})
}

func forEachDeath(t *testing.T, test func(t *testing.T, c *clustertest.Cluster, kill func())) {
	for name, kind := range map[string]v1.ProviderKind{"pulled": v1.ProviderKindLvmThin,
		"partial": v1.ProviderKindLvmThin, "suspended": v1.ProviderKindZfsThin, "unmounted": v1.ProviderKindFileThin} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, deaths := idlePair(t, kind)
				test(t, c, deaths[name])
			})
		})
	}
}

// expectOwnData checks the data on a node after DRBD has noticed the dead disk of n2.
func expectOwnData(t *testing.T, c *clustertest.Cluster, node string) {
	t.Helper()
	c.Node("n2").DRBD.FailDisk("data", 0)
	time.Sleep(time.Minute) // simulated time
	if states := c.DiskStates("data"); states[node] != "UpToDate" {
		t.Fatalf("%s has no disk: %v", node, states)
	}
	if got := c.Node(node).DRBD.Inspect("data", 0).Data; got != "precious" {
		t.Errorf("the disk of %s holds %q", node, got)
	}
}

func TestDeadDiskIsNoSubstitute(t *testing.T) {
	forEachDeath(t, func(t *testing.T, c *clustertest.Cluster, kill func()) {
		kill()
		for range 2 { // before and after the node has reported it
			c.ExpectRejected("DELETE", idlePath+"/resources/n1", nil, "last good replica", "n2")
			c.ExpectRejected("PUT", idlePath+"/resources/n1/toggle-disk/diskless", nil, "last good replica")
			c.ExpectRejected("DELETE", "/v1/nodes/n1", nil, "last")
			time.Sleep(2 * time.Minute) // simulated time
		}
		status := cluster.Get[v1.ClusterStatus](c, "/v1/status")
		if !slices.ContainsFunc(status.Alerts, func(a v1.Alert) bool { return slices.Contains(a.Resources, "data") }) {
			t.Errorf("the resource has no alert: %+v", status)
		}
		expectOwnData(t, c, "n1")
	})
}

func TestDeadDiskBelowIdleVolumeIsRebuilt(t *testing.T) {
	forEachDeath(t, func(t *testing.T, c *clustertest.Cluster, kill func()) {
		kill()
		time.Sleep(35 * time.Minute) // simulated time
		expectOwnData(t, c, "n3")
	})
}

// TestDiskDiesDuringRemoval checks the satellite's side: the removal was accepted while the peer was sound.
func TestDiskDiesDuringRemoval(t *testing.T) {
	for method, suffix := range map[string]string{"DELETE": "", "PUT": "/toggle-disk/diskless"} {
		synctest.Test(t, func(t *testing.T) {
			c, deaths := idlePair(t, v1.ProviderKindLvmThin)
			c.Node("n1").Machine.SetFaults(clustertest.FailCommands("drbdsetup"))
			_, body := c.Call(method, idlePath+"/resources/n1"+suffix, nil)
			if r, _ := c.World().Resources.Get("data", "n1"); r.Deleting == nil && r.Toggle != model.ToggleRemoving {
				t.Fatalf("the removal has not begun: %s", body)
			}
			deaths["pulled"]()
			time.Sleep(2 * time.Minute) // simulated time
			c.Node("n1").Machine.SetFaults(clustertest.FailCommands())
			time.Sleep(5 * time.Minute) // simulated time
			expectOwnData(t, c, "n1")
		})
	}
}
