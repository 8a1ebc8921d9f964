package snapshot_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// slowPreparePeer is a satellite that needs 30 seconds for the scans before a snapshot.
type slowPreparePeer struct{ link.Peer }

func (p slowPreparePeer) Snapshot(ctx context.Context, c wire.SnapshotRequest) (wire.SnapshotResponse, error) {
	if c.Phase == wire.SnapshotPrepare {
		select {
		case <-time.After(30 * time.Second):
		case <-ctx.Done():
			return wire.SnapshotResponse{}, ctx.Err()
		}
	}
	return p.Peer.Snapshot(ctx, c)
}

func TestSnapshotPrepareTimeoutFollowsMaxPause(t *testing.T) {
	for maxPause, want := range map[string]string{
		"1":  "node 'n1' did not prepare it within 20s",
		"10": "node 'n1' did not prepare it within 20s",
		"20": "at the same point in time",
	} {
		t.Run(maxPause, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := clustertest.NewSnapshotFixture(t, func(_ *cluster.Node, p link.Peer) link.Peer {
					return slowPreparePeer{p}
				})
				defer c.Close()
				props := map[string]string{"Snapshot/MaxPause": maxPause}
				c.Must("PUT", "/v1/resource-definitions/aa", v1.ResourceDefinitionModify{OverrideProps: props})
				_, response := c.Call("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
				if !strings.Contains(string(response), want) {
					t.Errorf("response = %s, want %q", response, want)
				}
			})
		})
	}
}

func TestSnapshotHeartbeatFollowsMaxPause(t *testing.T) {
	for maxPause, want := range map[string]int{"10": 500, "30": 201} {
		synctest.Test(t, func(t *testing.T) {
			c := clustertest.NewSnapshotFixture(t, func(_ *cluster.Node, p link.Peer) link.Peer {
				return clustertest.SnapshotHookPeer{Peer: p, Observe: func(wire.SnapshotPhase) {},
					Reject: func(phase wire.SnapshotPhase) error {
						if phase == wire.SnapshotKeepSuspended || phase == wire.SnapshotTake {
							time.Sleep(4 * time.Second) // simulated time
						}
						return nil
					}}
			})
			defer c.Close()
			c.Must("PUT", "/v1/resource-definitions/aa",
				v1.ResourceDefinitionModify{OverrideProps: map[string]string{"Snapshot/MaxPause": maxPause}})
			got, body := c.Call("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
			if got != want {
				t.Errorf("with %s seconds, got %d, want %d: %s", maxPause, got, want, body)
			}
		})
	}
}
