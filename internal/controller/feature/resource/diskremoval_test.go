package resource_test

import (
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// TestDiskRemovalWaitsAcrossReboot checks that a disk that is being removed stays attached, with all layers
// below it, until a peer is known to have the data. This must hold across a reboot.
func TestDiskRemovalWaitsAcrossReboot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithEncryptedPair(t)
		defer c.Close()

		c.Network.Cut("n1", "n2")
		c.Must("PUT", "/v1/resource-definitions/web/resources/n2/toggle-disk/diskless?wait=1s", nil)
		time.Sleep(time.Minute) // simulated time
		n2 := c.Node("n2")
		if r, _ := c.World().Resources.Get("web", "n2"); r.Toggle != model.ToggleRemoving {
			t.Fatalf("the removal has not started: toggle = %q", r.Toggle)
		}
		n2.Stop()
		n2.Machine.PowerLoss(-1)
		n2.Start(c.Logger())
		time.Sleep(2 * time.Minute) // simulated time
		if got := n2.LUKS.OpenContainers(); len(got) != 1 {
			t.Errorf("LUKS mappings = %v, want one", got)
		}
		if got := n2.DRBD.Inspect("web", 0).Disk; got != "UpToDate" {
			t.Errorf("disk state = %q, want UpToDate while it is unknown whether the peer has the data", got)
		}
		c.Network.HealAll()
		c.AwaitDisks("web", map[string]string{"n1": "UpToDate", "n2": "Diskless"})
		clustertest.AwaitDevice(t, n2.Machine, clustertest.WebLUKSDevice, false)
		if r, _ := c.World().Resources.Get("web", "n2"); r.Toggle != model.ToggleNone {
			t.Errorf("the removal has not finished: toggle = %q", r.Toggle)
		}
	})
}

// TestPartlyRemovedDiskIsNotKept checks that the remains of a partly removed disk, which hold no data,
// neither make the removal wait for a peer nor are reported as data loss.
func TestPartlyRemovedDiskIsNotKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 2)
		defer c.Close()
		c.Spawn("two", "web")
		c.AwaitDisks("web", map[string]string{"n1": "UpToDate", "n2": "UpToDate"})
		c.Network.Cut("n1", "n2")
		c.Must("PUT", "/v1/resource-definitions/web/resources/n2/toggle-disk/diskless?wait=1s", nil)
		n2 := c.Node("n2")
		n2.Stop()
		n2.Machine.PowerLoss(-1)
		// Simulate a deletion that got this far before it was canceled.
		n2.Machine.Unlink("/var/lib/linstor.d/web.res")
		n2.Machine.Unlink("/pool/web_00000.img")
		n2.Start(c.Logger())
		time.Sleep(time.Minute) // simulated time
		if st, _ := c.World().ResourceStatus.Get("web", "n2"); st == nil || st.Problem != nil {
			t.Errorf("the replica reports %+v", st)
		}
		c.Network.HealAll()
		c.AwaitDisks("web", map[string]string{"n1": "UpToDate", "n2": "Diskless"})
		if r, _ := c.World().Resources.Get("web", "n2"); r.Toggle != model.ToggleNone {
			t.Errorf("the removal has not finished: toggle = %q", r.Toggle)
		}
		if _, exists := n2.Machine.File("/pool/.web_00000.img.holdfast"); exists {
			t.Error("the image name is still reserved")
		}
	})
}

// TestDeleteRemovesLayersOfFormerDisk deletes a replica that is waiting for a new disk while the layers of
// its former disk are still up. All of these layers must be removed.
func TestDeleteRemovesLayersOfFormerDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithEncryptedPair(t)
		defer c.Close()
		n1, n2 := c.Node("n1"), c.Node("n2")
		if err := n2.Machine.HoldOpen(clustertest.WebLUKSDevice); err != nil {
			t.Fatal(err)
		}
		const replica = "/v1/resource-definitions/web/resources/n2"
		c.Must("PUT", replica+"/toggle-disk/diskless?wait=1s", nil)
		c.AwaitDisks("web", map[string]string{"n1": "UpToDate", "n2": "Diskless"})
		n1.Stop()
		time.Sleep(10 * time.Second) // simulated time
		c.Must("PUT", replica+"/toggle-disk/diskful?wait=1s", nil)
		if r, _ := c.World().Resources.Get("web", "n2"); r.Toggle != model.ToggleAddRequested {
			t.Fatalf("the replica is not waiting for its disk: toggle = %q", r.Toggle)
		}
		if err := n2.Machine.Release(clustertest.WebLUKSDevice); err != nil {
			t.Fatal(err)
		}
		c.Must("DELETE", replica+"?wait=1s", nil)
		n1.Start(c.Logger())
		time.Sleep(2 * time.Minute) // simulated time
		if r, exists := c.World().Resources.Get("web", "n2"); exists {
			t.Errorf("the replica still exists: %+v", r)
		}
		if got := n2.LUKS.OpenContainers(); len(got) != 0 {
			t.Errorf("LUKS mappings %v are still open", got)
		}
	})
}

// TestUnfinishedDiskIsNotKept checks that storage whose creation failed, and that therefore holds no data,
// does not delay the removal of the disk, and that the disk can be added again.
func TestUnfinishedDiskIsNotKept(t *testing.T) {
	const definition = "/v1/resource-definitions/data"
	for node, addDisk := range map[string]func(c *clustertest.Cluster){
		"n4": func(c *clustertest.Cluster) {
			c.Call("POST", definition+"/resources/n4?wait=1s", clustertest.ReplicaRequest("n4", "pool"))
		},
		"n3": func(c *clustertest.Cluster) {
			c.Call("POST", definition+"/volume-definitions?wait=1s",
				v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 4096}})
		},
	} {
		t.Run(node, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, want := clustertest.WithThreeReplicas(t, 4)
				defer c.Close()
				m := c.Node(node).Machine
				m.SetFaults(clustertest.FailCommands("truncate"))
				addDisk(c)
				time.Sleep(time.Minute) // simulated time
				c.Call("PUT", definition+"/resources/"+node+"/toggle-disk/diskless?wait=1s", nil)
				time.Sleep(time.Minute) // simulated time
				if r, _ := c.World().Resources.Get("data", node); r.Toggle != model.ToggleNone {
					t.Errorf("the removal has not finished: toggle = %q", r.Toggle)
				}
				m.SetFaults(nil)
				c.Call("PUT", definition+"/resources/"+node+"/toggle-disk/diskful/pool", nil)
				want[node] = "UpToDate"
				c.AwaitDisks("data", want)
			})
		})
	}
}

// TestCancelRemovalOfUnscannableDisk cancels the removal of a disk whose storage is unfinished and cannot be
// scanned. The new volume must still get its DRBD metadata.
func TestCancelRemovalOfUnscannableDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, want := clustertest.WithThreeReplicas(t, 3)
		defer c.Close()
		n3 := c.Node("n3")
		n3.Machine.SetFaults(clustertest.FailCommands("truncate"))
		const definition = "/v1/resource-definitions/data"
		c.Call("POST", definition+"/volume-definitions?wait=1s",
			v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 4096}})
		n3.Machine.SetFaults(clustertest.FailCommands("truncate", "find"))
		for _, to := range []string{"diskless", "diskful/pool"} {
			c.Call("PUT", definition+"/resources/n3/toggle-disk/"+to+"?wait=1s", nil)
			time.Sleep(time.Minute) // simulated time
		}
		if r, _ := c.World().Resources.Get("data", "n3"); r.Toggle != model.ToggleAdding {
			t.Fatalf("the disk is not being added again: toggle = %q", r.Toggle)
		}
		n3.Machine.SetFaults(nil)
		time.Sleep(10 * time.Minute) // simulated time
		c.AwaitDisks("data", want)
		if got := n3.DRBD.Inspect("data", 1).Disk; got != "UpToDate" {
			st, _ := c.World().ResourceStatus.Get("data", "n3")
			t.Errorf("disk state of the new volume = %q: %+v", got, st.Problem)
		}
	})
}
