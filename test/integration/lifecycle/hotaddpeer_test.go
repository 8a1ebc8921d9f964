package lifecycle_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// In real DRBD, a node cannot attach a new volume while it is connecting to a peer without that volume, and the two
// cannot connect either. The lab's replicated/volume-added-while-connecting shows that.
func TestAdditionProceedsIfTwoSecondariesAreConnecting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDisklessReplica(t, "n3")
		defer c.Close()
		isAdding := func() bool {
			d, _ := c.World().Definitions.Get("data")
			return len(d.Volumes) > 1
		}
		awaitPeer := func(ctx context.Context, cmd hostio.Cmd) {
			if !slices.Contains(cmd.Argv, "adjust") || !isAdding() {
				return
			}
			for ctx.Err() == nil && c.Node("n3").DRBD.Inspect("data", 1).Disk == "" {
				time.Sleep(time.Second) // simulated time
			}
			c.Network.HealAll()
		}
		c.WrapHost = func(_ *cluster.Node, h hostio.Host) hostio.Host {
			return hookedHost{h.(*simhost.Process), awaitPeer}
		}
		c.Reboot("n2")
		c.HoldOpen("n1")
		c.Network.Cut("n2", "n3")
		time.Sleep(time.Minute) // simulated time
		c.Must("POST", dataPath+"/volume-definitions",
			v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 4096}})
		if err := c.Node("n1").Machine.WriteContent("/dev/drbd1001", simhost.KeyUserData, "new"); err != nil {
			t.Fatal(err)
		}
		if got := c.Node("n2").DRBD.Inspect("data", 1).Data; got != "new" {
			t.Errorf("the disk of n2 has %q", got)
		}
	})
}
