package snapshot_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// neverResumingHost pretends to resume I/O, which at first looks like a late report.
type neverResumingHost struct{ *simhost.Process }

func (h neverResumingHost) Run(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	if slices.Contains(c.Argv, "resume-io") {
		return hostio.Result{}, nil
	}
	return h.Process.Run(ctx, c)
}

func TestSuspensionCountsOnlyAfterSnapshotLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t)
		defer c.Close()
		c.WrapHost = func(_ *cluster.Node, h hostio.Host) hostio.Host { return neverResumingHost{h.(*simhost.Process)} }
		c.StartWithDRBD(1)
		c.DefineResource("aa", nil)
		c.Must("POST", "/v1/resource-definitions/aa/resources",
			[]v1.ResourceCreate{clustertest.ReplicaRequest("n1", "pool")})
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "first"})
		d, _ := c.World().Definitions.Get("aa")
		for want, pause := range []time.Duration{time.Second, 20 * time.Second} {
			time.Sleep(pause) // simulated time
			if got := health.SuspendedNodes(c.World(), d); len(got) != want {
				t.Errorf("after %s, the suspended nodes are %v, want %d", pause, got, want)
			}
		}
	})
}
