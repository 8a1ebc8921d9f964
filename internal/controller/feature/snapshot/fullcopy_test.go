package snapshot_test

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// slowCopyHost is a host on which every cp command is delayed by three minutes.
type slowCopyHost struct {
	hostio.Host
	started *atomic.Int32
}

func (h slowCopyHost) Run(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	if c.Argv[0] == "cp" {
		h.started.Add(1)
		time.Sleep(3 * time.Minute) // simulated time
	}
	return h.Host.Run(ctx, c)
}

// clusterWithoutReflinks returns a cluster in which resource aa has one replica, on ext4, that holds
// "before". The satellite rescans several times during each copy.
func clusterWithoutReflinks(t *testing.T) (c *clustertest.Cluster, copies *atomic.Int32) {
	t.Helper()
	c, copies = clustertest.New(t), new(atomic.Int32)
	c.WrapHost = func(_ *cluster.Node, h hostio.Host) hostio.Host { return slowCopyHost{h, copies} }
	c.StartWithDRBD(1)
	c.Node("n1").Machine.MountFS("/pool", simhost.FileSystem{Type: "ext4", CapacityBytes: 1 << 30})
	time.Sleep(time.Minute) // simulated time
	c.DefineResource("aa", nil)
	c.Must("POST", "/v1/resource-definitions/aa/resources",
		[]v1.ResourceCreate{clustertest.ReplicaRequest("n1", "pool")})
	c.AwaitDisks("aa", map[string]string{"n1": "UpToDate"})
	c.WriteData("n1", "before")
	return c, copies
}

func poolFiles(t *testing.T, c *clustertest.Cluster, part string) []string {
	t.Helper()
	files, err := c.Node("n1").Machine.Observer().Glob(t.Context(), "/pool/*")
	hidden, hiddenErr := c.Node("n1").Machine.Observer().Glob(t.Context(), "/pool/.*")
	if err != nil || hiddenErr != nil {
		t.Fatal(err, hiddenErr)
	}
	return slices.DeleteFunc(append(files, hidden...), func(f string) bool { return !strings.Contains(f, part) })
}

func TestSnapshotIsCopiedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, copies := clusterWithoutReflinks(t)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/aa/snapshots?wait=false", v1.Snapshot{Name: "s1"})
		c.WriteData("n1", "after")
		time.Sleep(10 * time.Minute) // simulated time
		if got := c.SnapshotData("n1", "aa", "s1"); got != "before" || copies.Load() != 1 {
			t.Errorf("the snapshot holds %q and was copied %d times", got, copies.Load())
		}
	})
}

func TestIncompleteSnapshotIsNotTakenAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := clusterWithoutReflinks(t)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		c.WriteData("n1", "after")
		s, _ := c.World().Snapshots.Get("aa", "s1")
		sidecar := `{"uuid":"` + s.Nodes[0].Devices[0].UUID + `","phase":"allocating","size_kib":0}`
		file := hostio.File{Path: "/pool/.aa_00000_s1.img.holdfast", Data: []byte(sidecar)}
		if err := c.Node("n1").Machine.WriteFile(t.Context(), file); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Minute) // simulated time
		if got := c.SnapshotData("n1", "aa", "s1"); got != "before" {
			t.Errorf("the snapshot holds %q", got)
		}
		alerts := cluster.Get[v1.ClusterStatus](c, "/v1/status").Alerts
		if !slices.ContainsFunc(alerts, func(n v1.Alert) bool {
			return strings.Contains(n.Message, "Snapshot s1")
		}) {
			t.Errorf("no alert names the snapshot: %+v", alerts)
		}
	})
}

func TestSnapshotAbortedDuringItsCopyLeavesNoFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := clusterWithoutReflinks(t)
		defer c.Close()
		go c.Call("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		time.Sleep(10 * time.Second) // simulated time
		c.StopController()
		c.StartController()
		time.Sleep(20 * time.Minute) // simulated time
		if files := poolFiles(t, c, "_s1"); len(files) > 0 || c.World().Snapshots.Len() > 0 {
			t.Errorf("leftovers: %d snapshots, files %v", c.World().Snapshots.Len(), files)
		}
	})
}
