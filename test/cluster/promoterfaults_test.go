package cluster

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
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// targetLike is a file whose services outlive the satellite and end with the file.
const targetLike = webFile + "stop-services-on-exit = true\non-drbd-demote-failure = \"reboot\"\n[promoter.metadata]\n" + snippet.GatewayKey + " = 1\n"

// TestWhatHappensWithoutASatellite is caught up with when the satellite is back.
func TestWhatHappensWithoutASatellite(t *testing.T) {
	for name, c := range map[string]struct {
		meanwhile func(c *tended, node string)
		want      []string
	}{
		"file changed": {func(c *tended, node string) {
			c.write(node, strings.Replace(targetLike, "web.service", "shop.service", 1))
		},
			[]string{"fs_data", "ip_data", "shop.service"}},
		"file broken":  {func(c *tended, node string) { c.write(node, "[[promoter") }, []string{"fs_data", "ip_data", "web.service"}},
		"file removed": {func(c *tended, node string) { _ = c.Node(node).Machine.Remove(c.t.Context(), webPath) }, nil},
		"demoted": {func(c *tended, node string) {
			unmount := hostio.Cmd{Argv: []string{"/usr/lib/ocf/resource.d/heartbeat/Filesystem", "stop"},
				Env: []string{"OCF_RESOURCE_INSTANCE=fs_data", "OCF_RESKEY_device=" + drbdDevice}}
			for _, command := range []hostio.Cmd{unmount, hostio.Command("drbdsetup", "secondary", "data")} {
				if _, err := hostio.RunChecked(c.t.Context(), c.Node(node).Machine, command); err != nil {
					c.t.Fatal(err)
				}
			}
		}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := tendedCluster(t, targetLike)
				defer cluster.end()
				node := cluster.active(10 * time.Second)
				cluster.stops[node]()
				c.meanwhile(cluster, node)
				time.Sleep(10 * time.Second) // simulated time
				cluster.tend(node)
				time.Sleep(10 * time.Second) // simulated time
				if got := cluster.services[node].Running(); !slices.Equal(got, c.want) {
					t.Errorf("%v run, want %v", got, c.want)
				}
			})
		})
	}
}

// faulty is a machine on which commands fail where fails says so; fails may also hang.
type faulty struct {
	*simhost.Process
	fails func(ctx context.Context, command string) bool
}

func (f faulty) Run(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	if f.fails(ctx, strings.Join(c.Argv, " ")) {
		return hostio.Result{ExitCode: 1}, ctx.Err()
	}
	return f.Process.Run(ctx, c)
}

// afflict restarts the promoter of the active node on a faulty machine.
func (c *tended) afflict(fails func(context.Context, string) bool) (node string) {
	node = c.active(10 * time.Second)
	c.stops[node]()
	c.tendOn(node, faulty{c.Node(node).Machine.Process(), fails})
	c.active(time.Second)
	return node
}

func TestHangingMonitorHidesNoLossOfQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := tendedCluster(t, targetLike)
		defer c.end()
		var hangs atomic.Bool
		node := c.afflict(func(ctx context.Context, command string) bool {
			if hangs.Load() && strings.HasSuffix(command, "Filesystem monitor") {
				<-ctx.Done()
			}
			return false
		})
		hangs.Store(true)
		c.active(time.Minute)
		for _, n := range others(node) {
			c.Network.Cut(node, n)
		}
		if now := c.active(20 * time.Second); !slices.Contains(others(node), now) {
			t.Errorf("after %s was cut off the services run on %q", node, now)
		}
	})
}

func TestAddressThatStaysFencesTheNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := tendedCluster(t, targetLike)
		defer c.end()
		var fenced atomic.Bool
		node := c.afflict(func(_ context.Context, command string) bool {
			if command == "systemctl reboot" {
				fenced.Store(len(c.services["n1"].Duplicates()) == 0)
				return true
			}
			return strings.HasSuffix(command, "IPaddr2 stop")
		})
		c.services[node].Kill("web.service")
		time.Sleep(time.Minute) // simulated time
		if !fenced.Load() {
			t.Error("the node has not fenced itself before a peer took the address")
		}
	})
}

// TestSatelliteResumesNothingWithoutQuorum: a peer serves by then, and would lose its clients to the address.
func TestSatelliteResumesNothingWithoutQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := tendedCluster(t, targetLike)
		defer c.end()
		node := c.active(10 * time.Second)
		c.stops[node]()
		for _, service := range c.services[node].Running() {
			c.services[node].Kill(service)
		}
		for _, n := range others(node) {
			c.Network.Cut(node, n)
		}
		peer := c.active(time.Minute)
		c.tend(node)
		if now := c.active(10 * time.Second); now != peer || !slices.Contains(others(node), now) {
			t.Errorf("the services ran on %q, and run on %q now that the satellite of %s is back", peer, now, node)
		}
	})
}
