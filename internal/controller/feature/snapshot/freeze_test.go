package snapshot_test

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// cachingFileSystem simulates a file system that is mounted on n3. Freezing it flushes cached data and
// thawing it writes too, so both fail while DRBD I/O is suspended.
type cachingFileSystem struct {
	c       *clustertest.Cluster
	failure error

	mu     sync.Mutex
	frozen bool
}

func (f *cachingFileSystem) Freeze(
	_ context.Context, device string, _ time.Duration,
) (func(context.Context) error, error) {
	if f.failure != nil {
		return nil, f.failure
	}
	write := func(data string, frozen bool) error {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.frozen = frozen
		return f.c.Node("n3").Machine.WriteContent(device, simhost.KeyUserData, data)
	}
	return func(context.Context) error { return write("thawed", false) }, write("cached", true)
}

func (f *cachingFileSystem) Sync(_ context.Context, device string) error {
	if f.failure != nil {
		return f.failure
	}
	return f.c.Node("n1").Machine.WriteContent(device, simhost.KeyUserData, "cached")
}

func (*cachingFileSystem) Inspect(string) (bool, bool) { return true, false }

func (*cachingFileSystem) ThawAbandoned() error { return nil }

// TestFullCopySyncsFirst mounts a volume without DRBD, which the controller learns only with the next scan.
func TestFullCopySyncsFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t)
		files := &cachingFileSystem{c: c}
		c.Freezer = files
		c.StartWithDRBD(1)
		defer c.Close()
		c.Node("n1").Machine.MountFS("/pool", simhost.FileSystem{Type: "ext4", CapacityBytes: 1 << 30})
		time.Sleep(10 * time.Minute) // simulated time
		c.DefineResource("aa", nil)
		replica := clustertest.ReplicaRequest("n1", "pool")
		replica.LayerList = []v1.LayerType{v1.LayerTypeStorage}
		c.Must("POST", "/v1/resource-definitions/aa/resources", []v1.ResourceCreate{replica})
		const path = "/v1/resource-definitions/aa/snapshots"
		files.failure = errors.New("I/O error")
		c.ExpectRejected("POST", path, v1.Snapshot{Name: "s0"}, "cannot be written: I/O error")
		files.failure = nil

		device := cluster.Get[[]v1.ResourceWithVolumes](c, "/v1/view/resources")[0].Volumes[0].DevicePath
		if err := c.Node("n1").Machine.Mount(device, "/mnt"); err != nil {
			t.Fatal(err)
		}
		_, response := c.Call("POST", path, v1.Snapshot{Name: "s1"})
		if data := c.SnapshotData("n1", "aa", "s1"); data != "cached" ||
			!strings.Contains(string(response), "synced but not frozen") {
			t.Errorf("the snapshot holds %q after the response %s", data, response)
		}
	})
}

func TestSnapshotFreezesFileSystems(t *testing.T) {
	for name, tt := range map[string]struct {
		property, drbd string
		failure        error
		controllerLost bool
		data, response string
	}{
		"by default":      {data: "cached", response: "at the same point in time"},
		"turned off":      {property: "false", data: "before", response: "at the same point in time"},
		"DRBD freezes":    {drbd: "9.3.0", data: "before", response: "at the same point in time"},
		"freeze fails":    {failure: errors.New("too slow"), data: "before", response: "on node 'n3': too slow"},
		"controller lost": {controllerLost: true, response: "not created"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := clustertest.NewSnapshotFixture(t, func(_ *cluster.Node, p link.Peer) link.Peer {
					return clustertest.SnapshotHookPeer{
						Peer:    p,
						Observe: func(wire.SnapshotPhase) {},
						Reject: func(phase wire.SnapshotPhase) error {
							if tt.controllerLost && phase != wire.SnapshotPrepare && phase != wire.SnapshotFreeze {
								return context.Canceled
							}
							return nil
						},
					}
				})
				defer c.Close()
				fs := &cachingFileSystem{c: c, failure: tt.failure}
				c.Freezer = fs
				c.Node("n3").Stop()
				c.Node("n3").Start(c.Logger())
				m := c.Node("n3").Machine
				m.MakeDir("/proc")
				version := "version: " + cmp.Or(tt.drbd, "9.2.18") + " (api:2/proto:118-123)\n"
				if err := errors.Join(m.AddForeignFileWithData("/proc/drbd", []byte(version)),
					m.HoldOpen(clustertest.DRBDDevice)); err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Minute) // simulated time
				if tt.property != "" {
					c.Must("PUT", "/v1/resource-definitions/aa",
						v1.ResourceDefinitionModify{
							OverrideProps: map[string]string{"Snapshot/FreezeFileSystem": tt.property},
						})
				}
				_, response := c.Call("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
				time.Sleep(3500 * time.Millisecond) // simulated time
				fs.mu.Lock()
				defer fs.mu.Unlock()
				if got := c.SnapshotData("n1", "aa", "s1"); got != tt.data || fs.frozen ||
					!strings.Contains(string(response), tt.response) {
					t.Errorf("the snapshot holds %q, frozen is %v, and the response is %s", got, fs.frozen, response)
				}
			})
		})
	}
}
