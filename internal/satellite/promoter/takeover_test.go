package promoter_test

import (
	"context"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/internal/satellite/promoter"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// TestReactorTakesOverRunningServices starts drbd-reactor on the active node. Whenever its first unit starts, the
// satellite must give up the services without stopping any.
func TestReactorTakesOverRunningServices(t *testing.T) {
	for name, tc := range map[string]struct {
		delay   time.Duration
		restart bool
	}{
		"at once":             {},
		"slowly":              {delay: time.Minute},
		"satellite restarted": {restart: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newPromoterCluster(t, webFile)
				defer c.Close()
				node := c.activeNode(10 * time.Second)
				services := c.Services[node]
				services.Enable("drbd-reactor.service")
				time.Sleep(tc.delay) // simulated time
				services.Enable("drbd-promote@data.service")
				services.Kill("web.service") // as a port is blocked while the units start
				if tc.restart {
					c.StopPromoter(node)
					c.StartPromoter(node)
				}
				time.Sleep(time.Minute) // simulated time
				want := []string{"drbd-promote@data.service", "drbd-reactor.service", "fs_data", "ip_data"}
				if got := services.Running(); !slices.Equal(got, want) {
					t.Errorf("running = %v, want %v", got, want)
				}
				if !c.Node(node).DRBD.Inspect("data", 0).Primary {
					t.Error("the resource was demoted under drbd-reactor's units")
				}
				files, err := promoter.StartedFiles(t.Context(), c.Node(node).Machine)
				if len(files) > 0 || err != nil {
					t.Errorf("the satellite still manages %v (%v)", files, err)
				}
			})
		})
	}
}

func TestServicesAreSupervisedUntilReactorTakesOver(t *testing.T) {
	for name, fault := range map[string]func(c *promoterCluster, node string){
		"service exits": func(c *promoterCluster, node string) { c.Services[node].Kill("web.service") },
		"quorum lost": func(c *promoterCluster, node string) {
			for _, peer := range clustertest.OtherNodes(node) {
				c.Network.Cut(node, peer)
			}
		},
		"evicted": func(c *promoterCluster, node string) {
			marker := hostio.File{Path: promoter.EvictedFile("data")}
			if err := c.Node(node).Machine.WriteFile(c.t.Context(), marker); err != nil {
				c.t.Fatal(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newPromoterCluster(t, webFile)
				defer c.Close()
				node := c.activeNode(10 * time.Second)
				c.Services[node].Enable("drbd-reactor.service")
				time.Sleep(time.Minute) // simulated time
				fault(c, node)
				time.Sleep(time.Minute) // simulated time
				c.Services[node].Kill("drbd-reactor.service")
				if active := c.activeNode(0); active == "" || active == node {
					t.Errorf("after the fault on %s, the services run on %q", node, active)
				}
			})
		})
	}
}

func TestQuorumLossDetectedWhileQueryAboutReactorHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newPromoterCluster(t, gatewayLikeFile)
		defer c.Close()
		var hangs atomic.Bool
		node := c.injectFaults(func(ctx context.Context, command string) bool {
			if hangs.Load() && strings.HasSuffix(command, "drbd-reactor.service") {
				<-ctx.Done()
				return true
			}
			return false
		})
		hangs.Store(true)
		c.activeNode(time.Minute)
		for _, peer := range clustertest.OtherNodes(node) {
			c.Network.Cut(node, peer)
		}
		if active := c.activeNode(20 * time.Second); !slices.Contains(clustertest.OtherNodes(node), active) {
			t.Errorf("after %s was cut off, the services run on %q", node, active)
		}
	})
}

// shellHost accepts every shell command without running it.
type shellHost struct{ *simhost.Process }

func (h shellHost) Run(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	if path.Base(c.Argv[0]) == "sh" {
		return hostio.Result{}, nil
	}
	return h.Process.Run(ctx, c)
}

func TestReactorTakesOverShellCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newPromoterCluster(t, "")
		defer c.Close()
		machine := c.Node("n1").Machine
		c.StopPromoter("n1")
		c.writeConfig("n1", "[[promoter]]\n[promoter.resources.data]\nrunner = 'shell'\nstart = ['serve']\n")
		c.StartPromoterOn("n1", shellHost{machine.Process()})
		wantManaged := func(want int) {
			t.Helper()
			time.Sleep(time.Minute) // simulated time
			if files, err := promoter.StartedFiles(t.Context(), machine); len(files) != want || err != nil {
				t.Fatalf("the satellite manages %v (%v), want %d files", files, err, want)
			}
		}
		wantManaged(1)
		c.Services["n1"].Enable("drbd-reactor.service")
		wantManaged(0)
		if !c.Node("n1").DRBD.Inspect("data", 0).Primary {
			t.Error("the resource was demoted under drbd-reactor")
		}
	})
}
