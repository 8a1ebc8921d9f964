package cluster

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
)

// lateReporter is a satellite that takes seconds for its first report.
type lateReporter struct{ link.Peer }

func (p lateReporter) Watch(ctx context.Context, f wire.Fence, tell func(wire.Report)) error {
	time.Sleep(3 * time.Second) // simulated time
	return p.Peer.Watch(ctx, f, tell)
}

func TestSpawnWaitsForSatellitesThatAreConnecting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(t, testLog(t))
		defer c.Close()
		fill(c, 3)
		c.StopController()
		for _, n := range c.nodes {
			n.mu.Lock()
			n.peer = lateReporter{n.peer}
			n.mu.Unlock()
		}
		c.StartController()
		synctest.Wait()
		if Get[[]v1.Node](c, "/v1/nodes")[0].ConnectionStatus != "CONNECTED" {
			t.Fatal("the satellites are not connecting")
		}
		c.Must("POST", "/v1/resource-groups/three/spawn", v1.ResourceGroupSpawn{ResourceDefinitionName: "data", VolumeSizes: []int64{1 << 20}})
	})
}

// unleased is a database that renews no lease while away is set.
type unleased struct {
	store.Store
	away *atomic.Bool
}

func (s unleased) Lead(ctx context.Context, holder string, now time.Time, ttl time.Duration) (store.Lease, error) {
	if s.away.Load() {
		return store.Lease{}, errors.New("the database does not answer")
	}
	return s.Store.Lead(ctx, holder, now, ttl-250*time.Millisecond) // so that it lapses between two heartbeats
}

// TestSpawnWaitsForSatellitesAfterALapsedLease: nodes that only the controller has let go are not missing.
func TestSpawnWaitsForSatellitesAfterALapsedLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(t, testLog(t))
		defer c.Close()
		var away atomic.Bool
		c.UseStore(func() store.Store { return unleased{c.Disk().Open(), &away} })
		fill(c, 3)
		away.Store(true)
		for c.Controller().Engine().CanInstruct() == nil {
			time.Sleep(10 * time.Millisecond) // simulated time
		}
		for _, n := range c.nodes {
			n.Cut(true)
			n.Cut(false)
		}
		synctest.Wait()
		if why := Get[[]v1.Node](c, "/v1/nodes")[0].ConnectionReason; !strings.Contains(why, "lease") {
			t.Errorf("a connection that broke without a lease is explained by %q", why)
		}
		time.Sleep(time.Minute) // simulated time
		away.Store(false)
		for c.Controller().Engine().CanInstruct() != nil {
			time.Sleep(10 * time.Millisecond) // simulated time
		}
		c.Must("POST", "/v1/resource-groups/three/spawn", v1.ResourceGroupSpawn{ResourceDefinitionName: "data", VolumeSizes: []int64{1 << 20}})
	})
}
