package promoter_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/internal/satellite/promoter"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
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
