package deletion_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// openingPeer opens the DRBD device just before the node is instructed to delete it.
type openingPeer struct {
	link.Peer
	t    *testing.T
	node *cluster.Node
}

func (p openingPeer) Apply(ctx context.Context, set wire.Set) (wire.SetResponse, error) {
	if slices.ContainsFunc(set.Resources, func(r wire.Resource) bool { return r.Delete }) {
		if err := p.node.Machine.HoldOpen(clustertest.DRBDDevice); err != nil {
			p.t.Error(err)
		}
	}
	return p.Peer.Apply(ctx, set)
}

// TestTiebreakerOpenedBeforeItsDeletion opens a tiebreaker that the controller has just found to be no longer
// needed. The replica must be kept for its user.
func TestTiebreakerOpenedBeforeItsDeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewSnapshotFixture(t, func(n *cluster.Node, p link.Peer) link.Peer {
			return openingPeer{p, t, n}
		})
		defer c.Close()
		c.Must("PUT", "/v1/resource-definitions/aa", v1.ResourceDefinitionModify{
			OverrideProps: map[string]string{"DrbdOptions/auto-add-quorum-tiebreaker": "false"}})
		time.Sleep(time.Minute) // simulated time
		if r, ok := c.World().Resources.Get("aa", "n3"); !ok || r.Deleting != nil || r.Diskless != model.DRBDDiskless {
			t.Fatalf("replica = %+v", r)
		}
		c.ExpectData("aa", "before", "n3")
	})
}
