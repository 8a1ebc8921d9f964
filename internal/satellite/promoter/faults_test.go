package promoter_test

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/snippet"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// gatewayLikeFile is a promoter configuration like that of a gateway target: its services outlive the
// satellite and stop when the file is removed.
const gatewayLikeFile = webFile + "stop-services-on-exit = true\non-drbd-demote-failure = \"reboot\"\n" +
	"[promoter.metadata]\n" + snippet.GatewayKey + " = 1\n"

// TestPromoterCatchesUpAfterRestart checks that changes made while the satellite was down are handled when it
// restarts.
func TestPromoterCatchesUpAfterRestart(t *testing.T) {
	for name, tt := range map[string]struct {
		meanwhile func(c *promoterCluster, node string)
		want      []string
	}{
		"file changed": {func(c *promoterCluster, node string) {
			c.writeConfig(node, strings.Replace(gatewayLikeFile, "web.service", "shop.service", 1))
		},
			[]string{"fs_data", "ip_data", "shop.service"}},
		"file broken": {func(c *promoterCluster, node string) {
			c.writeConfig(node, "[[promoter")
		}, []string{"fs_data", "ip_data", "web.service"}},
		"file removed": {func(c *promoterCluster, node string) {
			_ = c.Node(node).Machine.Remove(c.t.Context(), webPath)
		}, nil},
		"demoted": {func(c *promoterCluster, node string) {
			unmount := hostio.Cmd{Argv: []string{"/usr/lib/ocf/resource.d/heartbeat/Filesystem", "stop"},
				Env: []string{"OCF_RESOURCE_INSTANCE=fs_data", "OCF_RESKEY_device=" + clustertest.DRBDDevice}}
			for _, command := range []hostio.Cmd{unmount, hostio.Command("drbdsetup", "secondary", "data")} {
				if _, err := hostio.RunChecked(c.t.Context(), c.Node(node).Machine, command); err != nil {
					c.t.Fatal(err)
				}
			}
		}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newPromoterCluster(t, gatewayLikeFile)
				defer c.Close()
				node := c.activeNode(10 * time.Second)
				c.StopPromoter(node)
				tt.meanwhile(c, node)
				time.Sleep(10 * time.Second) // simulated time
				c.StartPromoter(node)
				time.Sleep(10 * time.Second) // simulated time
				if got := c.Services[node].Running(); !slices.Equal(got, tt.want) {
					t.Errorf("running services = %v, want %v", got, tt.want)
				}
			})
		})
	}
}

// faultyHost is a host on which a command fails if fails returns true. The fails function may also block.
type faultyHost struct {
	*simhost.Process
	fails func(ctx context.Context, command string) bool
}

func (f faultyHost) Run(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	if f.fails(ctx, strings.Join(c.Argv, " ")) {
		return hostio.Result{ExitCode: 1}, ctx.Err()
	}
	return f.Process.Run(ctx, c)
}

// injectFaults restarts the promoter of the active node on a faultyHost and returns that node.
func (c *promoterCluster) injectFaults(fails func(context.Context, string) bool) (node string) {
	node = c.activeNode(10 * time.Second)
	c.StopPromoter(node)
	c.StartPromoterOn(node, faultyHost{c.Node(node).Machine.Process(), fails})
	c.activeNode(time.Second)
	return node
}

func TestQuorumLossDetectedWhileMonitorHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newPromoterCluster(t, gatewayLikeFile)
		defer c.Close()
		var hangs atomic.Bool
		node := c.injectFaults(func(ctx context.Context, command string) bool {
			if hangs.Load() && strings.HasSuffix(command, "Filesystem monitor") {
				<-ctx.Done()
			}
			return false
		})
		hangs.Store(true)
		c.activeNode(time.Minute)
		for _, n := range clustertest.OtherNodes(node) {
			c.Network.Cut(node, n)
		}
		if active := c.activeNode(20 * time.Second); !slices.Contains(clustertest.OtherNodes(node), active) {
			t.Errorf("after %s was cut off the services run on %q", node, active)
		}
	})
}

func TestFailedAddressStopFencesNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newPromoterCluster(t, gatewayLikeFile)
		defer c.Close()
		var fenced atomic.Bool
		node := c.injectFaults(func(_ context.Context, command string) bool {
			if command == "systemctl reboot" {
				fenced.Store(len(c.Services["n1"].DuplicateStarts()) == 0)
				return true
			}
			return strings.HasSuffix(command, "IPaddr2 stop")
		})
		c.Services[node].Kill("web.service")
		time.Sleep(time.Minute) // simulated time
		if !fenced.Load() {
			t.Error("the node did not fence itself before a peer took over the address")
		}
	})
}

// TestSatelliteResumesNothingWithoutQuorum checks that a restarted satellite does not resume services without
// quorum. A peer serves by then, and a duplicate address would take its clients away.
func TestSatelliteResumesNothingWithoutQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newPromoterCluster(t, gatewayLikeFile)
		defer c.Close()
		node := c.activeNode(10 * time.Second)
		c.StopPromoter(node)
		for _, service := range c.Services[node].Running() {
			c.Services[node].Kill(service)
		}
		for _, n := range clustertest.OtherNodes(node) {
			c.Network.Cut(node, n)
		}
		peer := c.activeNode(time.Minute)
		c.StartPromoter(node)
		if active := c.activeNode(10 * time.Second); active != peer ||
			!slices.Contains(clustertest.OtherNodes(node), active) {
			t.Errorf("the services ran on %q, but run on %q after the satellite of %s restarted", peer, active, node)
		}
	})
}

func TestServiceThatRunsNowhereRaisesAlert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newPromoterCluster(t, webFile)
		defer c.Close()
		node := c.activeNode(2 * time.Minute)
		c.ExpectAlerts()
		for _, s := range c.Services {
			s.FailStart("web.service", true)
		}
		c.Services[node].Kill("web.service")
		if active := c.activeNode(time.Minute + time.Second); active != "" {
			t.Fatalf("the service runs on %s", active)
		}
		c.ExpectAlerts("is not running on any node")
		for _, s := range c.Services {
			s.FailStart("web.service", false)
		}
		c.activeNode(2 * time.Minute)
		c.ExpectAlerts()
	})
}
