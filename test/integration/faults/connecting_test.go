package faults_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// lateReporter is a satellite that delays its first report by several seconds.
type lateReporter struct{ link.Peer }

func (p lateReporter) Watch(ctx context.Context, f wire.Fence, report func(wire.Report)) error {
	time.Sleep(3 * time.Second) // simulated time
	return p.Peer.Watch(ctx, f, report)
}

func TestSpawnWaitsForConnectingSatellites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t)
		defer c.Close()
		c.StartWithDRBD(3)
		c.StopController()
		c.WrapLink = func(_ *cluster.Node, p link.Peer) link.Peer { return lateReporter{p} }
		c.StartController()
		synctest.Wait()
		if cluster.Get[[]v1.Node](c, "/v1/nodes")[0].ConnectionStatus != "CONNECTED" {
			t.Fatal("the satellites are not connecting")
		}
		c.Must("POST", "/v1/resource-groups/three/spawn", v1.ResourceGroupSpawn{
			ResourceDefinitionName: "data",
			VolumeSizes:            []int64{1 << 20},
		})
	})
}

// leaseFailingStore is a database that fails to renew the lease while unavailable is set.
type leaseFailingStore struct {
	store.Store
	unavailable *atomic.Bool
}

func (s leaseFailingStore) Lead(
	ctx context.Context, holder string, now time.Time, ttl time.Duration,
) (store.Lease, error) {
	if s.unavailable.Load() {
		return store.Lease{}, errors.New("the database is unavailable")
	}
	return s.Store.Lead(ctx, holder, now, ttl-250*time.Millisecond) // expire between two heartbeats
}

// TestSpawnWaitsForSatellitesAfterLeaseExpiry checks that nodes are not treated as offline if the controller
// itself disconnected them when its lease expired.
func TestSpawnWaitsForSatellitesAfterLeaseExpiry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t)
		defer c.Close()
		var unavailable atomic.Bool
		c.UseStore(func() store.Store { return leaseFailingStore{c.Disk().Open(), &unavailable} })
		c.StartWithDRBD(3)
		unavailable.Store(true)
		for c.Controller().Engine().CanInstruct() == nil {
			time.Sleep(10 * time.Millisecond) // simulated time
		}
		for _, n := range []string{"n1", "n2", "n3"} {
			c.Node(n).Disconnect()
			c.Node(n).AllowConnections()
		}
		synctest.Wait()
		if reason := cluster.Get[[]v1.Node](c, "/v1/nodes")[0].ConnectionReason; !strings.Contains(reason, "lease") {
			t.Errorf("connection reason after the lease expired = %q", reason)
		}
		time.Sleep(time.Minute) // simulated time
		unavailable.Store(false)
		for c.Controller().Engine().CanInstruct() != nil {
			time.Sleep(10 * time.Millisecond) // simulated time
		}
		c.Must("POST", "/v1/resource-groups/three/spawn", v1.ResourceGroupSpawn{
			ResourceDefinitionName: "data",
			VolumeSizes:            []int64{1 << 20},
		})
	})
}

// lateRenewalStore is a database that receives one renewal after the lease has expired, as from a controller
// whose process was paused. In the meantime, another controller has held the lease.
type lateRenewalStore struct {
	store.Store
	late *atomic.Bool
}

func (s lateRenewalStore) Lead(
	ctx context.Context, holder string, now time.Time, ttl time.Duration,
) (store.Lease, error) {
	if s.late.Swap(false) {
		time.Sleep(100 * time.Millisecond) // simulated time; no heartbeat may notice the reload
		if _, err := s.Store.Lead(ctx, "other", now.Add(ttl), 0); err != nil {
			return store.Lease{}, err
		}
		now = now.Add(ttl)
	}
	return s.Store.Lead(ctx, holder, now, ttl)
}

// TestSessionsFollowNewEpoch checks that satellites accept a controller's requests after its epoch has changed
// without a broken connection.
func TestSessionsFollowNewEpoch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t)
		defer c.Close()
		var late atomic.Bool
		c.UseStore(func() store.Store { return lateRenewalStore{c.Disk().Open(), &late} })
		c.StartWithDRBD(3)
		c.Spawn("three", "data")
		before := c.Controller().Engine().Epoch()
		late.Store(true)
		clustertest.Await(t, "a new epoch", func() bool { return c.Controller().Engine().Epoch() > before })
		synctest.Wait()
		c.Must("POST", "/v1/resource-definitions/data/snapshots", v1.Snapshot{Name: "after"})
	})
}
