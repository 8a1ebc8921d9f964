package doctor_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// findingOfKind returns the first doctor finding of the given kind among all unhealthy resources.
func findingOfKind(c *clustertest.Cluster, kind string) (v1.DoctorFinding, bool) {
	for _, d := range cluster.Get[[]v1.Diagnosis](c, "/v1/doctor") {
		for _, f := range d.Findings {
			if f.Kind == kind && !d.Healthy {
				return f, true
			}
		}
	}
	return v1.DoctorFinding{}, false
}

// TestLossOfLastReplicaIsReported checks that declaring the node with the last diskful replica lost warns
// about the affected resources, and that the doctor reports them as unhealthy.
func TestLossOfLastReplicaIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 2)
		defer c.Close()
		c.CreateSingleReplicaGroup("n1")
		c.Spawn("one", "data")
		c.Must("POST", "/v1/resource-definitions/data/resources/n2/make-available", nil)
		c.Node("n1").Stop()
		time.Sleep(time.Minute) // simulated time
		got := c.Must("DELETE", "/v1/nodes/n1/lost", nil)
		if !slices.ContainsFunc(got, func(rc v1.ApiCallRc) bool {
			return rc.RetCode.IsWarning() && strings.Contains(rc.Message, "'data'")
		}) {
			t.Errorf("the response does not name the resource that lost its last replica: %+v", got)
		}
		if _, ok := findingOfKind(c, v1.DoctorNoReplica); !ok {
			t.Errorf("diagnoses = %+v", cluster.Get[[]v1.Diagnosis](c, "/v1/doctor"))
		}
	})
}

func TestLossOfOneSideOfASplitBrainIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := splitBrainPair(t, v1.ProviderKindZfsThin)
		defer k.Close()
		k.Node(k.victim).Disconnect()
		time.Sleep(time.Minute)
		_, plan := k.Call("DELETE", "/v1/nodes/"+k.victim+"/lost?dry_run=true", nil)
		if !strings.Contains(string(plan), "Writes to 'data' may be lost") {
			t.Errorf("the plan is %s", plan)
		}
	})
}

func TestNoLossIsReportedForConnectedOrDeletedReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 2)
		defer c.Close()
		c.Spawn("two", "data")
		c.Spawn("two", "deleted")
		c.Node("n1").Stop()
		time.Sleep(time.Minute)
		c.Must("DELETE", "/v1/resource-definitions/deleted", nil)
		for _, rc := range c.Must("DELETE", "/v1/nodes/n1/lost", nil) {
			if rc.RetCode.IsWarning() {
				t.Errorf("unexpected warning %+v", rc)
			}
		}
	})
}

// TestSatelliteErrorIsFinding checks that the doctor reports a replica whose satellite cannot apply the
// desired state, even if its DRBD state is healthy.
func TestSatelliteErrorIsFinding(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.Spawn("two", "data")
		if f, ok := findingOfKind(c, v1.DoctorError); ok {
			t.Fatalf("unexpected finding before the fault: %+v", f)
		}
		c.Node("n1").Machine.SetFaults(clustertest.FailCommands("drbdadm"))
		c.Call("PUT", "/v1/resource-definitions/data?wait=1s",
			v1.ResourceDefinitionModify{OverrideProps: map[string]string{"DrbdOptions/Net/max-buffers": "8000"}})
		time.Sleep(time.Minute) // simulated time
		if f, ok := findingOfKind(c, v1.DoctorError); !ok || !slices.Equal(f.Nodes, []string{"n1"}) {
			t.Errorf("diagnoses = %+v", cluster.Get[[]v1.Diagnosis](c, "/v1/doctor"))
		}
	})
}

func TestDoctorReportsADeletedThirdVote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := clustertest.WithThreeReplicas(t, 3)
		defer c.Close()
		const n3 = "/v1/resource-definitions/data/resources/n3"
		c.Must("PUT", n3+"/toggle-disk/diskless", nil)
		time.Sleep(time.Minute) // simulated time
		c.Node("n3").Stop()
		time.Sleep(time.Minute)
		c.Must("DELETE", n3, nil)
		f, _ := findingOfKind(c, v1.DoctorUnreachable)
		if !strings.Contains(f.Message, "the third vote is missing") {
			t.Errorf("diagnoses = %+v", cluster.Get[[]v1.Diagnosis](c, "/v1/doctor"))
		}
	})
}

// TestDoctorWithoutReplication checks that a resource without DRBD is unhealthy while its node is offline.
func TestDoctorWithoutReplication(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 2)
		defer c.Close()
		c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{Name: "plain", SelectFilter: &v1.AutoSelectFilter{
			PlaceCount: new(v1.FlexInt(1)), NodeNameList: []string{"n1"}, LayerStack: []string{"storage"}}})
		c.Spawn("plain", "data")
		if all := cluster.Get[[]v1.Diagnosis](c, "/v1/doctor"); len(all) != 1 || !all[0].Healthy {
			t.Errorf("diagnoses before the fault = %+v", all)
		}
		c.Node("n1").Stop()
		time.Sleep(time.Minute) // simulated time
		if f, ok := findingOfKind(c, v1.DoctorUnreachable); !ok || !slices.Equal(f.Nodes, []string{"n1"}) {
			t.Errorf("diagnoses = %+v", cluster.Get[[]v1.Diagnosis](c, "/v1/doctor"))
		}
		c.Must("DELETE", "/v1/nodes/n1/lost", nil)
		if _, ok := findingOfKind(c, v1.DoctorNoReplica); !ok {
			t.Errorf("diagnoses = %+v", cluster.Get[[]v1.Diagnosis](c, "/v1/doctor"))
		}
	})
}
