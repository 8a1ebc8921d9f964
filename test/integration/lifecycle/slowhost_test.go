package lifecycle_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// A slow host answers a handshake with the capabilities that it found for the previous one.
func TestDeletedReplicaIsNoLeftoverOnSlowHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		placeOnFirstNodes(c, "three")
		slowProbe := func(_ context.Context, cmd hostio.Cmd) {
			if cmd.Argv[0] == "drbdadm" && slices.Contains(cmd.Argv, "--version") {
				time.Sleep(3 * time.Second) // simulated time
			}
		}
		c.WrapHost = func(_ *cluster.Node, h hostio.Host) hostio.Host {
			return hookedHost{h.(*simhost.Process), slowProbe}
		}
		c.Node("n3").Stop()
		c.Node("n3").Start(c.Logger())
		c.WrapHost = nil
		c.AddNode("n4", 64<<20)
		time.Sleep(time.Minute)
		c.Register("n4")
		c.Must("POST", "/v1/resource-definitions/data/resources/n4/make-available", map[string]any{"diskful": true})
		c.Must("DELETE", "/v1/resource-definitions/data/resources/n3", nil)
		time.Sleep(time.Minute)
		c.StopController()
		c.StartController()
		time.Sleep(time.Minute)
		c.Must("PUT", "/v1/nodes/n2/evacuate", nil)
		time.Sleep(time.Minute)
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n3": "UpToDate", "n4": "UpToDate"})
	})
}
