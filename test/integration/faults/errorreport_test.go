package faults_test

import (
	"slices"
	"strings"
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

// TestErrorReportsOfSatellites checks that the controller lists and shows unexpected satellite errors
// together with their node, and that the replica's problem refers to the report.
func TestErrorReportsOfSatellites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 2)
		defer c.Close()
		c.Node("n2").Machine.Register("losetup", func(_ *simhost.Machine, cmd hostio.Cmd) hostio.Result {
			if !slices.Contains(cmd.Argv, "--find") {
				return hostio.Result{Stdout: []byte(`{"loopdevices":[]}`)}
			}
			return hostio.Result{ExitCode: 1, Stderr: []byte("losetup: simulated kernel failure")}
		})
		c.Call("POST", "/v1/resource-groups/two/spawn", v1.ResourceGroupSpawn{
			ResourceDefinitionName: "data",
			VolumeSizes:            []int64{65536},
		})
		time.Sleep(10 * time.Minute) // simulated time
		list := cluster.Get[[]v1.ErrorReport](c, "/v1/error-reports?node=n2")
		if len(list) == 0 || len(list) > 10 {
			t.Fatalf("n2 has %d error reports, want 1 to 10", len(list))
		}
		for _, r := range list {
			fromSatellite := r.NodeName == "n2" && r.Module == "Satellite"
			isSummary := r.Text == "" && r.ExceptionMessage != "" && r.ErrorTime != 0
			if !fromSatellite || !isSummary {
				t.Errorf("%+v", r)
			}
		}
		if other := cluster.Get[[]v1.ErrorReport](c, "/v1/error-reports?node=n1"); len(other) != 0 {
			t.Errorf("n1 has %d error reports, want none", len(other))
		}
		st, _ := c.World().ResourceStatus.Get("data", "n2")
		if st == nil || st.Problem == nil || len(st.Problem.ErrorReportIDs) != 1 {
			t.Fatalf("the replica's problem refers to no error report: %+v", st)
		}
		shown := cluster.Get[[]v1.ErrorReport](c, "/v1/error-reports/"+st.Problem.ErrorReportIDs[0])
		found := len(shown) == 1 && shown[0].NodeName == "n2"
		if !found || !strings.Contains(shown[0].Text, "simulated kernel failure") ||
			!strings.Contains(shown[0].Text, "data") {
			t.Errorf("%+v", shown)
		}
	})
}

// TestErrorReportsOfPools checks that an unexpected failure while scanning storage creates one report per
// kind of failure, however many pools and scans it affects. A missing pool creates no report.
func TestErrorReportsOfPools(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t)
		c.StartWithDRBD(1)
		defer c.Close()
		m := c.Node("n1").Machine
		m.AddDisk("/dev/vdb", "b", 64<<30)
		if err := simhost.NewZFS(m).AddPool("tank", "/dev/vdb"); err != nil {
			t.Fatal(err)
		}
		c.Must("PUT", "/v1/nodes/n1/reconnect", nil)
		time.Sleep(time.Minute) // simulated time
		for name, kind := range map[string]v1.ProviderKind{
			"thick": v1.ProviderKindZfs,
			"thin":  v1.ProviderKindZfsThin,
		} {
			c.Must("POST", "/v1/nodes/n1/storage-pools", v1.StoragePool{
				StoragePoolName: name,
				ProviderKind:    kind,
				Props:           map[string]string{model.KeyPoolBacking: "tank"},
			})
		}
		setZpoolOutput := func(out string) {
			m.Register("zpool", func(*simhost.Machine, hostio.Cmd) hostio.Result {
				return hostio.Result{Stdout: []byte(out)}
			})
			time.Sleep(30 * time.Minute)
		}
		reports := func() []v1.ErrorReport { return cluster.Get[[]v1.ErrorReport](c, "/v1/error-reports?node=n1") }
		setZpoolOutput("") // an unlisted pool is missing
		if list := reports(); len(list) != 0 {
			t.Fatalf("a missing pool created error reports: %+v", list)
		}
		setZpoolOutput("bad\n")
		if list := reports(); len(list) != 1 {
			t.Fatalf("got %d reports for the first failure, want 1", len(list))
		}
		for _, p := range []string{"thick", "thin"} {
			st, _ := c.World().PoolStatus.Get("n1", p)
			if st == nil || st.Problem == nil || len(st.Problem.ErrorReportIDs) != 1 {
				t.Fatalf("the problem of pool %s refers to no error report: %+v", p, st)
			}
			shown := cluster.Get[[]v1.ErrorReport](c, "/v1/error-reports/"+st.Problem.ErrorReportIDs[0])
			found := len(shown) == 1 && shown[0].NodeName == "n1"
			if !found || !strings.Contains(shown[0].Text, "bad") || !strings.Contains(shown[0].Text, "storage pool") {
				t.Errorf("%+v", shown)
			}
		}
		setZpoolOutput("worse\n")
		if list := reports(); len(list) != 2 {
			t.Errorf("got %d reports for two different failures, want 2", len(list))
		}
	})
}
