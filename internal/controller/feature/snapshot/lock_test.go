package snapshot_test

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

func TestSnapshotsOfOneResourceDoNotOverlap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var suspensions atomic.Int32
		c := clustertest.NewSnapshotFixture(t, func(n *cluster.Node, p link.Peer) link.Peer {
			observe := func(phase wire.SnapshotPhase) {
				switch {
				case n.Name != "n1":
				case phase == wire.SnapshotSuspend && suspensions.Add(1) > 1:
					t.Error("I/O was suspended for two snapshots at once")
				case phase == wire.SnapshotTake:
					time.Sleep(time.Second) // simulated time
				case phase == wire.SnapshotResume:
					suspensions.Add(-1)
				}
			}
			return clustertest.SnapshotHookPeer{Peer: p, Observe: observe,
				Reject: func(wire.SnapshotPhase) error { return nil }}
		})
		defer c.Close()
		var wg sync.WaitGroup
		for i := range 8 {
			s := v1.Snapshot{Name: fmt.Sprint("s", i)}
			wg.Go(func() { c.Must("POST", "/v1/resource-definitions/aa/snapshots", s) })
		}
		wg.Wait()
	})
}
