package status_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// thinStatus is a host whose device mapper reports the mode of a thin pool.
type thinStatus struct {
	hostio.Host
	mode *atomic.Value
}

func (h thinStatus) Run(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	if c.Argv[0] != "dmsetup" || !slices.Contains(c.Argv, "thin-pool") {
		return h.Host.Run(ctx, c)
	}
	mode, _ := h.mode.Load().(string)
	return hostio.Result{
		Stdout: []byte("vg-thin-tpool: 0 8 thin-pool 1 1/2 2/2 - " + mode + " discard_passdown\n"),
	}, nil
}

// clusterWithFullPool returns a cluster with resource "data" and its snapshot "snap" in thin pools on n1 and
// n2. The pool on n2 entered the given health state ten seconds ago, long before the next periodic scan.
func clusterWithFullPool(t *testing.T, health, mode string) *clustertest.Cluster {
	t.Helper()
	c := clustertest.New(t)
	var modes atomic.Value
	c.WrapHost = func(_ *cluster.Node, h hostio.Host) hostio.Host {
		return thinStatus{h, &modes}
	}
	c.StartWithDRBD(2)
	c.CreateS3Remote()
	var lvm *simhost.LVM
	for _, n := range []string{"n1", "n2"} {
		c.Node(n).Machine.AddDisk("/dev/vdb", "b", 20<<30)
		lvm = simhost.NewLVM(c.Node(n).Machine)
		if err := errors.Join(lvm.AddVG("vg", "/dev/vdb"), lvm.AddThinPool("vg", "thin")); err != nil {
			t.Fatal(err)
		}
		c.Must("POST", "/v1/nodes/"+n+"/storage-pools", v1.StoragePool{StoragePoolName: "thin",
			ProviderKind: v1.ProviderKindLvmThin, Props: map[string]string{model.KeyPoolBacking: "vg/thin"}})
	}
	c.DefineResource("data", nil)
	c.Must("POST", "/v1/resource-definitions/data/resources",
		[]v1.ResourceCreate{clustertest.ReplicaRequest("n1", "thin"), clustertest.ReplicaRequest("n2", "thin")})
	c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate"})
	c.WriteData("n1", "written")
	c.Must("POST", "/v1/resource-definitions/data/snapshots", v1.Snapshot{Name: "snap"})
	time.Sleep(time.Minute) // simulated time
	lvm.SetHealth("vg", "thin", health)
	modes.Store(mode)
	time.Sleep(10 * time.Second) // simulated time
	return c
}

func logicalVolumes(t *testing.T, c *clustertest.Cluster, node string) string {
	t.Helper()
	r, err := hostio.RunChecked(t.Context(), c.Node(node).Machine.Process(), hostio.Command("lvs", "--config",
		`devices { filter=["r|^/dev/drbd.*|"] }`, "--reportformat", "json",
		"--units", "b", "--nosuffix", "-o", "lv_name", "vg"))
	if err != nil {
		t.Fatal(err)
	}
	return string(r.Stdout)
}

func TestDeletionInFullPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clusterWithFullPool(t, "out_of_data", "out_of_data_space")
		defer c.Close()
		c.Must("DELETE", "/v1/resource-definitions/data/snapshots/snap", nil)
		c.Must("DELETE", "/v1/resource-definitions/data", nil)
		if left := logicalVolumes(t, c, "n2"); strings.Contains(left, "data_00000") {
			t.Errorf("the full pool still contains %s", left)
		}
	})
}

// TestFullPoolIsReported checks that the status and the doctor both name the full pool, and that backups
// still work from the healthy node.
func TestFullPoolIsReported(t *testing.T) {
	for health, mode := range map[string]string{"out_of_data": "out_of_data_space", "metadata_read_only": "ro"} {
		synctest.Test(t, func(t *testing.T) {
			c := clusterWithFullPool(t, health, mode)
			defer c.Close()
			got := c.AlertsOfKind(v1.AlertPool)
			if len(got) != 1 || got[0].Severity != v1.AlertCritical ||
				got[0].Message != "Storage pool thin on n2 is full." {
				t.Errorf("%s: alerts %+v", health, got)
			}
			found := cluster.Get[[]v1.Diagnosis](c, "/v1/doctor")[0].Findings
			if len(found) != 1 || found[0].Nodes[0] != "n2" || !strings.Contains(found[0].Advice[0].Text, "lvextend") {
				t.Errorf("%s: findings %+v", health, found)
			}
			b := c.BackUp(v1.BackupCreate{RscName: "data"})
			c.Must("POST", clustertest.BackupsPath+"/restore",
				v1.BackupRestore{LastBackup: b.ID, TargetRscName: "back", NodeName: "n1"})
			c.AwaitDisks("back", map[string]string{"n1": "UpToDate"})
			c.ExpectData("back", "written", "n1")
		})
	}
}
