package lifecycle_test

import (
	"context"
	"slices"
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// stallNewVolume adds a volume, which is blank on n1 for the next minute because the last disk is slow to create it.
// It returns the node of that disk.
func stallNewVolume(t *testing.T, c *clustertest.Cluster) (slow string) {
	t.Helper()
	for r := range c.World().Resources.Under("data") {
		if !membership.IsDiskless(r) {
			slow = r.Node
		}
	}
	c.WrapHost = func(_ *cluster.Node, h hostio.Host) hostio.Host {
		return hookedHost{h.(*simhost.Process), func(ctx context.Context, cmd hostio.Cmd) {
			if slices.Contains(cmd.Argv, "create-md") {
				select {
				case <-ctx.Done():
				case <-time.After(time.Minute):
				}
			}
		}}
	}
	c.Reboot(slow)
	time.Sleep(time.Minute) // simulated time
	c.Must("POST", dataPath+"/volume-definitions?wait=false",
		v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 4096}})
	time.Sleep(time.Second) // simulated time
	if got := c.Node("n1").DRBD.Inspect("data", 1).Disk; got != drbd.DiskInconsistent {
		t.Fatalf("the new volume is %q on n1", got)
	}
	return slow
}

// TestBlankVolumeDoesNotMakeADiskStale guards against disks that have all the data, and wait for an inactive one.
func TestBlankVolumeDoesNotMakeADiskStale(t *testing.T) {
	withEachLayout(t, func(t *testing.T, c *clustertest.Cluster) {
		slow := stallNewVolume(t, c)
		c.Call("POST", dataPath+"/resources/"+slow+"/deactivate", nil)
		time.Sleep(5 * time.Minute) // simulated time
		c.ExpectReads("old", "n1")
		c.WriteData("n1", "new")
		setActive(c, "activate", slow)
		c.ExpectReads("new", "n1", slow)
	})
}

// TestDiskWithABlankVolumeCanBeTheNewest checks that a deactivated disk is still awaited if it has been written since.
func TestDiskWithABlankVolumeCanBeTheNewest(t *testing.T) {
	withEachLayout(t, func(t *testing.T, c *clustertest.Cluster) {
		slow := stallNewVolume(t, c)
		c.Call("POST", dataPath+"/resources/"+slow+"/deactivate", nil)
		time.Sleep(5 * time.Minute) // simulated time
		if slow != "n2" {
			setActive(c, "deactivate", "n2")
		}
		c.WriteData("n1", "new")
		setActive(c, "deactivate", "n1")
		setActive(c, "activate", slow)
		expectNoWrites(t, c, slow)
		setActive(c, "activate", "n1")
		c.ExpectReads("new", "n1", slow)
	})
}
