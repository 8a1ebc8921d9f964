package runtime_test

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/controller/operation/runtime"
	"github.com/holdfast-storage/holdfast/internal/controller/store/mem"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping/shippingtest"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

const snapshotsOfAA = "/v1/resource-definitions/aa/snapshots"

// TestNewKind shows that a kind needs nothing but its functions. This one waits for an hour and then fails.
func TestNewKind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		kind := operation.Kind{
			Name: "alarm",
			Step: func(tx *model.Tx, op *model.Operation, _ *operation.EffectResult) (time.Duration, error) {
				if left := op.Started.Add(time.Hour).Sub(tx.Now); left > 0 {
					return left, nil
				}
				return 0, errors.New("time is up")
			},
			Undo: func(tx *model.Tx, _ *model.Operation) { tx.PutSchedule(&model.Schedule{Name: "undone"}) },
		}
		log := slog.New(slog.DiscardHandler)
		eng, err := engine.Open(t.Context(), engine.Config{Store: mem.New(), Log: log, Now: time.Now,
			Holder: "test", LeaseTTL: time.Hour})
		if err != nil {
			t.Fatal(err)
		}
		r := runtime.New(runtime.Config{Engine: eng, Log: log,
			Kind: func(string) (operation.Kind, bool) { return kind, true }})
		go eng.Run(t.Context())
		go r.Run(t.Context())
		start := time.Now()
		_, err = r.Execute(t.Context(), "test", func(tx *model.Tx) (string, error) {
			operation.Start(tx, model.Operation{ID: "1", Kind: kind.Name, Resources: []string{"r"}})
			return "1", nil
		})
		if err == nil || !strings.Contains(err.Error(), "time is up") || time.Since(start) != time.Hour {
			t.Errorf("got %v after %s, want the step's error after an hour", err, time.Since(start))
		}
		if eng.World().Schedules.Len() != 1 {
			t.Error("the operation was not undone")
		}
	})
}

func TestAlertLastsUntilAcknowledgedOrSuperseded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fail := true
		c := clustertest.NewSnapshotFixture(t, clustertest.FailSnapshotOn("n2", &fail))
		defer c.Close()
		expectAlerts := func(n int) {
			t.Helper()
			if got := c.AlertsOfKind(v1.AlertOperation); len(got) != n {
				t.Fatalf("got the alerts %+v, want %d", got, n)
			}
		}
		c.ExpectActionableError("POST", snapshotsOfAA, v1.Snapshot{Name: "s1"}, "on node 'n2'")
		op := cluster.Get[[]v1.Operation](c, "/v1/operations?states=failed&resources=AA")[0]
		c.StopController()
		c.StartController()
		time.Sleep(10 * time.Second) // simulated time
		expectAlerts(1)
		c.ExpectActionableError("POST", "/v1/operations/"+op.ID+"/cancel", nil, "already failed")
		c.Must("POST", "/v1/operations/"+op.ID[:8]+"/acknowledge", nil)
		expectAlerts(0)

		c.ExpectRejected("POST", snapshotsOfAA, v1.Snapshot{Name: "s2"})
		fail = false
		c.Must("POST", "/v1/resource-definitions/bb/snapshots", v1.Snapshot{Name: "other"})
		expectAlerts(1)
		c.Must("POST", snapshotsOfAA, v1.Snapshot{Name: "s3"})
		expectAlerts(0)

		c.ExpectActionableError("GET", "/v1/operations/nothing", nil, "not found")
		c.ExpectActionableError("GET", "/v1/operations?states=done", nil, "'states'")
	})
}

// slowPeer never completes the preparation of a snapshot of resource aa.
type slowPeer struct{ link.Peer }

func (p slowPeer) Snapshot(ctx context.Context, r wire.SnapshotRequest) (wire.SnapshotResponse, error) {
	if r.Phase == wire.SnapshotPrepare && slices.Contains(r.Resources, "aa") {
		<-ctx.Done()
		return wire.SnapshotResponse{}, ctx.Err()
	}
	return p.Peer.Snapshot(ctx, r)
}

func withSlowSnapshots(t *testing.T) *clustertest.Cluster {
	return clustertest.NewSnapshotFixture(t, func(_ *cluster.Node, p link.Peer) link.Peer { return slowPeer{p} })
}

func TestSlowSnapshotDelaysNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withSlowSnapshots(t)
		defer c.Close()
		c.Must("POST", "/v1/controller/properties",
			v1.ControllerPropsModify{OverrideProps: map[string]string{"AutoSnapshot/RunEvery": "60"}})
		time.Sleep(6 * time.Second) // simulated time
		states := map[string]v1.OperationState{"aa": v1.OperationRunning, "bb": v1.OperationSucceeded}
		for resource, want := range states {
			if ops := cluster.Get[[]v1.Operation](c, "/v1/operations?resources="+resource); len(ops) != 1 ||
				ops[0].State != want {
				t.Errorf("%s has the operations %+v, want one that is %s", resource, ops, want)
			}
		}
	})
}

func TestCancelEndsTheWaitingRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withSlowSnapshots(t)
		defer c.Close()
		start := time.Now()
		var wg sync.WaitGroup
		wg.Go(func() { c.ExpectActionableError("POST", snapshotsOfAA, v1.Snapshot{Name: "s1"}, "was canceled") })
		time.Sleep(time.Second) // simulated time
		c.Must("POST", "/v1/operations/"+cluster.Get[[]v1.Operation](c, "/v1/operations")[0].ID+"/cancel", nil)
		if wg.Wait(); time.Since(start) > 2*time.Second {
			t.Errorf("the request took %s", time.Since(start))
		}
		clustertest.Await(t, "the snapshot is removed", func() bool { return c.World().Snapshots.Len() == 0 })
		c.ExpectAlerts()
	})
}

func TestClonePassphraseIsStoredEncrypted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t)
		defer c.Close()
		c.WrapLink = func(_ *cluster.Node, p link.Peer) link.Peer { return slowPeer{Peer: p} }
		c.StartWithDRBD(2)
		c.CreateS3Remote()
		c.Must("PUT", "/v1/resource-groups/two", v1.ResourceGroupModify{
			SelectFilter: &v1.AutoSelectFilter{LayerStack: []string{"drbd", "luks", "storage"}}})
		c.Spawn("two", "aa")
		c.AwaitDisks("aa", map[string]string{"n1": "UpToDate", "n2": "UpToDate"})
		go c.Call("POST", "/v1/resource-definitions/aa/clone",
			v1.ResourceDefinitionCloneRequest{Name: "cc", VolumePassphrases: []string{"top secret"}})
		time.Sleep(time.Second) // simulated time
		op := slices.Collect(c.World().Operations.All)[0]
		if stored, _ := json.Marshal(op); len(op.Params.Clone.Passphrases) != 1 ||
			strings.Contains(string(stored), "top secret") {
			t.Errorf("the operation is stored as %s", stored)
		}
	})
}

// laggingPeer delays the reports of a satellite while lagging is set.
type laggingPeer struct {
	link.Peer
	lagging *atomic.Bool
}

func (p laggingPeer) Watch(ctx context.Context, f wire.Fence, report func(wire.Report)) error {
	return p.Peer.Watch(ctx, f, func(r wire.Report) {
		if p.lagging.Load() {
			time.Sleep(1500 * time.Millisecond) // simulated time
		}
		report(r)
	})
}

func TestRollbackWaitsForThePeersReportOfAnUnmount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lagging atomic.Bool
		c := clustertest.NewSnapshotFixture(t, func(n *cluster.Node, p link.Peer) link.Peer {
			if n.Name == "n2" {
				return laggingPeer{p, &lagging}
			}
			return p
		})
		defer c.Close()
		c.Must("POST", snapshotsOfAA, v1.Snapshot{Name: "s1"})
		c.WriteData("n1", "after")
		c.HoldOpen("n1")
		lagging.Store(true)
		c.Node("n1").Machine.Release(clustertest.DRBDDevice)
		clustertest.Await(t, "n1 reports the unmount", func() bool {
			st, _ := c.World().ResourceStatus.Get("aa", "n1")
			return !*st.InUse
		})
		c.Must("POST", "/v1/resource-definitions/aa/snapshot-rollback/s1", nil)
		c.ExpectData("aa", "before", "n1", "n2")
	})
}

func TestAttemptsAreStoredAndBackOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewSnapshotFixture(t, nil)
		defer c.Close()
		c.CreateS3Remote()
		c.Bucket.Fail(func(string, string) error { return shippingtest.ErrConnectionLost })
		c.Must("POST", clustertest.BackupsPath, v1.BackupCreate{RscName: "aa"})
		time.Sleep(2 * time.Minute) // simulated time
		c.StopController()
		c.StartController()
		time.Sleep(time.Second) // simulated time
		c.Must("PATCH", "/v1/encryption/passphrase", "hush")
		op := cluster.Get[[]v1.Operation](c, "/v1/operations")[0]
		hasBackedOff := op.Attempts >= 5 && op.Attempts <= 12 && op.NextAttempt > 0
		if !hasBackedOff || !strings.Contains(op.Phase, shippingtest.ErrConnectionLost.Error()) {
			t.Errorf("during the outage: %+v", op)
		}
		c.Bucket.Fail(nil)
		time.Sleep(time.Minute) // simulated time
		if op = cluster.Get[[]v1.Operation](c, "/v1/operations")[0]; op.State != v1.OperationSucceeded {
			t.Errorf("after the outage: %+v", op)
		}
	})
}
