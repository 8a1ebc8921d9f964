package runtime_test

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/mem"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
	"github.com/holdfast-storage/holdfast/test/tools"
)

var everyWrite = flag.Bool("every-write", false, "inject each fault at every write instead of the first two")

// faultyStore is a database that injects a fault at the write at which countdown reaches zero.
type faultyStore struct {
	*mem.Store
	fault fault
	fired chan struct{}

	mu        sync.Mutex
	countdown int
	// until is the end of the period in which writes get no response.
	until time.Time
}

// fault is something that happens at a write.
type fault struct {
	name string
	// outage is how long writes get no response. applied means that the first is nevertheless stored.
	outage  time.Duration
	applied bool
	// act, if not nil, runs concurrently with the operation.
	act func(*clustertest.Cluster)
}

func (s *faultyStore) Apply(
	ctx context.Context, lease store.Lease, base uint64, changes []store.Change,
) (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.countdown--; s.countdown == 0 {
		s.until = time.Now().Add(s.fault.outage)
		close(s.fired)
		if s.fault.applied {
			_, _ = s.Store.Apply(ctx, lease, base, changes)
		}
	}
	if time.Now().Before(s.until) {
		return 0, store.ErrUnknownOutcome
	}
	return s.Store.Apply(ctx, lease, base, changes)
}

func faults() []fault {
	return []fault{
		{name: "lost response", outage: time.Minute, applied: true},
		{name: "lost write", outage: time.Minute},
		{name: "controller crash", outage: time.Hour, applied: true, act: func(c *clustertest.Cluster) {
			c.StopController()
			c.UseStore(func() store.Store { return c.Disk().Open() })
			c.StartController()
			time.Sleep(time.Second) // simulated time
			c.Must("PATCH", "/v1/encryption/passphrase", "hush")
		}},
		{name: "satellite restart", act: func(c *clustertest.Cluster) {
			c.Node("n1").Stop()
			c.Node("n1").Start(slog.New(slog.DiscardHandler))
		}},
		{name: "cancel", act: func(c *clustertest.Cluster) {
			synctest.Wait()
			for _, op := range cluster.Get[[]v1.Operation](c, "/v1/operations?states=running") {
				c.Call("POST", "/v1/operations/"+op.ID+"/cancel", nil) // it may be too late
			}
		}},
	}
}

// scenario is an operation on resource aa, which holds "after". Its snapshot s1 and its backup hold "before".
type scenario struct {
	name, kind, method, path string
	body                     any
	// tookEffect inspects the data on the nodes and in the bucket, and reports what is half done.
	tookEffect func(*testing.T, *clustertest.Cluster) bool
}

func scenarios() []scenario {
	const aa, backups = "/v1/resource-definitions/aa", clustertest.BackupsPath
	created := func(name, want string) func(*testing.T, *clustertest.Cluster) bool {
		return func(_ *testing.T, c *clustertest.Cluster) bool {
			_, exists := c.World().Definitions.Get(name)
			if exists {
				c.ExpectData(name, want, slices.Sorted(maps.Keys(c.DiskStates(name)))...)
			}
			return exists
		}
	}
	reverted := func(_ *testing.T, c *clustertest.Cluster) bool { return readAA(c) == "before" }
	hasBackups := func(n int) func(*testing.T, *clustertest.Cluster) bool {
		return func(_ *testing.T, c *clustertest.Cluster) bool {
			all := slices.Collect(maps.Values(cluster.Get[v1.BackupList](c, backups).Linstor))
			return n == len(slices.DeleteFunc(all, func(b v1.Backup) bool { return !b.Restorable }))
		}
	}
	return []scenario{
		{"snapshot", "snapshot", "POST", aa + "/snapshots", v1.Snapshot{Name: "s2"},
			func(t *testing.T, c *clustertest.Cluster) bool {
				a, b := c.SnapshotData("n1", "aa", "s2"), c.SnapshotData("n2", "aa", "s2")
				if a != b {
					t.Errorf("the snapshot holds %q on n1 and %q on n2", a, b)
				}
				return a == "after"
			}},
		{"clone", "clone", "POST", aa + "/clone", v1.ResourceDefinitionCloneRequest{Name: "cc"},
			created("cc", "after")},
		{"copy", "clone", "POST", aa + "/clone",
			v1.ResourceDefinitionCloneRequest{Name: "cc", StoragePool: "other"}, created("cc", "after")},
		{"copy between nodes", "clone", "POST", aa + "/clone",
			v1.ResourceDefinitionCloneRequest{Name: "cc", Node: "n1", TargetNodes: []string{"n1", "n2"}},
			created("cc", "after")},
		{"copying restore", "snapshot-restore", "POST", aa + "/snapshot-restore-resource/s1",
			v1.SnapshotRestore{ToResource: "empty", StorPoolRename: map[string]string{"pool": "other"}},
			func(_ *testing.T, c *clustertest.Cluster) bool {
				restored := len(c.DiskStates("empty")) > 0
				if restored {
					c.ExpectData("empty", "before", "n1", "n2")
				}
				return restored
			}},
		{"rollback", "rollback", "POST", aa + "/snapshot-rollback/s1", nil, reverted},
		{"backup", "backup", "POST", backups, v1.BackupCreate{RscName: "aa"}, hasBackups(2)},
		{"delete", "delete-backup", "DELETE", backups + "?all=true", nil, hasBackups(0)},
		{"restore", "restore", "POST", backups + "/restore",
			v1.BackupRestore{SrcRscName: "aa", TargetRscName: "cc", NodeName: "n1"}, created("cc", "before")},
		{"forced restore", "restore", "POST", backups + "/restore",
			v1.BackupRestore{SrcRscName: "aa", TargetRscName: "aa", NodeName: "n1", ForceRestore: true}, reverted},
	}
}

func readAA(c *clustertest.Cluster) string {
	return c.Node("n1").Machine.ReadContent(c.DevicePath("aa", "n1"), simhost.KeyUserData)
}

// TestFaults checks that an accepted operation ends, that it is shown as succeeded exactly if it took effect,
// and that it leaves nothing behind.
func TestFaults(t *testing.T) {
	tools.AnnounceFailure(t)
	tools.SkipIfShort(t, "injects many faults")
	for _, s := range append(scenarios(), moreScenarios()...) {
		for _, f := range faults() {
			for write, fired := 1, true; fired && (write <= 2 || *everyWrite); write++ {
				t.Run(fmt.Sprintf("%s/%s/%d", s.name, f.name, write), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) { fired = runWithFault(t, s, f, write) })
				})
				fired = fired && write < 100 // a subtest that -run skips reports nothing
			}
		}
	}
}

// runWithFault runs a scenario and reports whether it had as many writes as the fault needed.
func runWithFault(t *testing.T, s scenario, f fault, write int) (fired bool) {
	c := clustertest.New(t)
	defer c.Close()
	db := &faultyStore{Store: c.Disk().Open(), fault: f, fired: make(chan struct{})}
	c.UseStore(func() store.Store { return db })
	c.StartWithDRBD(2)
	c.CreateS3Remote()
	c.Spawn("two", "aa")
	c.NewRestoreTarget("empty")
	for _, n := range []string{"n1", "n2"} {
		c.Node(n).Machine.MakeDir("/pool/other")
		c.Must("POST", "/v1/nodes/"+n+"/storage-pools", v1.StoragePool{StoragePoolName: "other",
			ProviderKind: v1.ProviderKindFileThin, Props: map[string]string{model.KeyPoolBacking: "/pool/other"}})
	}
	c.AwaitDisks("aa", map[string]string{"n1": "UpToDate", "n2": "UpToDate"})
	c.Must("PUT", "/v1/resource-definitions/aa",
		v1.ResourceDefinitionModify{OverrideProps: map[string]string{"BackupShipping/AllowForceRestore": "true"}})
	c.WriteData("n1", "before")
	c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
	c.BackUp(v1.BackupCreate{RscName: "aa"})
	c.WriteData("n1", "after")
	if s.kind == "gateway" || s.kind == "snapshot-move" {
		defer addThirdNode(c, s)()
	}
	time.Sleep(15 * time.Second) // simulated time
	start := time.Now()
	db.mu.Lock()
	db.countdown = write
	db.mu.Unlock()
	go c.Call(s.method, s.path, s.body)
	select {
	case <-db.fired:
		if fired = true; f.act != nil {
			f.act(c)
		}
	case <-time.After(time.Minute):
	}
	time.Sleep(3 * time.Minute) // simulated time
	if left := leftovers(c.World()); len(left) > 0 {
		t.Errorf("left over: %v", left)
	}
	state := v1.OperationState("never stored")
	operations := cluster.Get[[]v1.Operation](c, "/v1/operations")
	if s.kind == "gateway" {
		slices.Reverse(operations) // a failed creation is followed by the removal of its target
	}
	for _, op := range operations {
		if op.Kind == s.kind && op.Started >= start.UnixMilli() {
			state = op.State
			break // a move is repeated after its sender has restarted, and the newest operation is first
		}
	}
	if took := s.tookEffect(t, c); took != (state == v1.OperationSucceeded) || (!fired && !took) {
		t.Errorf("the operation is shown as %s, but whether it took effect is %t", state, took)
	}
	want := "after"
	if replaces := s.name == "rollback" || s.name == "forced restore"; replaces && state == v1.OperationSucceeded {
		want = "before"
	}
	if c.ExpectData("aa", want, "n2"); s.kind != "snapshot-move" {
		c.ExpectData("aa", want, "n1")
	}
	return fired
}

func leftovers(w *model.World) (out []string) {
	for op := range w.Operations.All {
		if op.Running() {
			out = append(out, "operation "+op.Kind)
		}
	}
	for s := range w.Snapshots.All {
		if s.Group != "" || s.Safety != nil || strings.HasPrefix(s.Name, "CF_") {
			out = append(out, "snapshot "+s.Name)
		}
	}
	for d := range w.Definitions.All {
		if d.Rollback != nil || (d.Clone != nil && d.Clone.Snapshot != "") {
			out = append(out, "resource "+d.Name)
		}
	}
	for t := range w.Transfers.All {
		if t.Active() {
			out = append(out, "backup "+t.Backup)
		}
	}
	return out
}
