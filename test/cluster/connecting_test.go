package cluster

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/link"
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
