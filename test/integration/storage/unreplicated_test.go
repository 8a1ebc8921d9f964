package storage_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

func TestUnreplicatedDisksAreNotReportedAsReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithUnreplicatedDisks(t)
		defer c.Close()
		if got := cluster.Get[v1.ClusterStatus](c, "/v1/status").Resources; got.Total != 1 || got.Healthy != 0 {
			t.Errorf("resource counts = %+v", got)
		}
		c.ExpectAlerts("not replicated")
		if d := c.Diagnosis("data"); d.Healthy {
			t.Errorf("diagnosis = %+v, want unhealthy", d)
		}
		const path = "/v1/resource-definitions/data/resources/n2"
		if _, plan := c.Call("DELETE", path+"?dry_run=true", nil); !strings.Contains(string(plan), "go to the trash") {
			t.Errorf("dry run with the default retention returned %s", plan)
		}
		c.Must("PUT", "/v1/resource-definitions/data",
			v1.ResourceDefinitionModify{OverrideProps: map[string]string{"Holdfast/TrashRetentionHours": "0"}})
		if _, plan := c.Call("DELETE", path+"?dry_run=true", nil); !strings.Contains(string(plan),
			"would be destroyed") {
			t.Errorf("dry run returned %s", plan)
		}
		clustertest.ExpectWarning(t, c.Must("DELETE", path, nil), "is destroyed")
		c.ExpectAlerts()
	})
}

func TestUnreplicatedCloneAndRestoreNeedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithUnreplicatedDisks(t)
		defer c.Close()
		const source = "/v1/resource-definitions/data"
		clone := v1.ResourceDefinitionCloneRequest{Name: "clone",
			LayerList: []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage}}
		c.ExpectActionableError("POST", source+"/clone", clone, "--node")
		clone.Node = "n2"
		if status, body := c.Call("POST", source+"/clone", clone); status >= http.StatusBadRequest {
			t.Fatalf("the clone request returned %d %s", status, body)
		}
		c.Must("POST", "/v1/resource-definitions/clone/resources",
			[]v1.ResourceCreate{clustertest.ReplicaRequest("n1", "pool")})
		time.Sleep(2 * time.Minute) // simulated time
		c.ExpectData("clone", "precious", "n1", "n2")

		c.Must("POST", source+"/snapshots", v1.Snapshot{Name: "snap"})
		restore := c.NewRestoreTarget("restored")
		c.ExpectActionableError("POST", source+"/snapshot-restore-resource/snap", restore, "a node must be specified")
		restore.Nodes = []string{"n2"}
		c.Must("POST", source+"/snapshot-restore-resource/snap", restore)
		c.ExpectData("restored", "precious", "n2")
	})
}

func TestUnreplicatedDisksSurviveRejectedDeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithUnreplicatedDisks(t)
		defer c.Close()
		time.Sleep(time.Second) // simulated time
		if err := c.Node("n1").Machine.Mount(c.DevicePath("data", "n1"), "/mnt"); err != nil {
			t.Fatal(err)
		}
		for _, path := range []string{"data/volume-definitions/0", "data"} {
			c.ExpectActionableError("DELETE", "/v1/resource-definitions/"+path, nil, "in use")
			c.ExpectData("data", "precious", "n2")
		}
	})
}

func TestUnreplicatedDiskWhenNodeIsEvacuatedOrLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithUnreplicatedDisks(t)
		defer c.Close()
		c.Must("PUT", "/v1/nodes/n2/evacuate", nil)
		c.Must("PUT", "/v1/nodes/n2/restore", v1.NodeRestore{DeleteResources: true})
		c.ExpectData("data", "precious", "n2")
		c.Node("n2").Stop()
		time.Sleep(time.Minute) // simulated time
		clustertest.ExpectWarning(t, c.Must("DELETE", "/v1/nodes/n2/lost", nil), "No UpToDate replica")
	})
}

// TestUnreplicatedInUse checks that without DRBD, the satellite itself detects whether a volume is in use. A
// volume in use cannot be rolled back. A snapshot of several such volumes returns a warning that they are not
// from the same point in time.
func TestUnreplicatedInUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 1)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions",
			v1.ResourceDefinitionCreate{ResourceDefinition: &v1.ResourceDefinition{
				Name:      "web",
				LayerData: []v1.ResourceDefinitionLayer{{Type: v1.LayerTypeStorage}},
			}})
		for range 2 {
			c.Must("POST", "/v1/resource-definitions/web/volume-definitions",
				v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 65536}})
		}
		c.Must("POST", "/v1/resource-definitions/web/resources",
			[]v1.ResourceCreate{clustertest.ReplicaRequest("n1", "pool")})
		const snapshots = "/v1/resource-definitions/web/snapshots"
		if rcs := c.Must("POST", snapshots, v1.Snapshot{Name: "s1"}); hasWarning(rcs) {
			t.Errorf("unexpected warning for unused volumes: %+v", rcs)
		}
		if err := c.Node("n1").Machine.Mount(c.DevicePath("web", "n1"), "/srv"); err != nil {
			t.Fatal(err)
		}
		if rcs := c.Must("POST", snapshots, v1.Snapshot{Name: "s2"}); !hasWarning(rcs) {
			t.Errorf("no warning that the volumes are from different points in time: %+v", rcs)
		}
		status, resp := c.Call("POST", "/v1/resource-definitions/web/snapshot-rollback/s1", nil)
		if status < 400 || !strings.Contains(string(resp), "in use on node 'n1'") {
			t.Errorf("the rollback of a volume in use returned %d %s", status, resp)
		}
		if _, exists := c.World().Resources.Get("web", "n1"); !exists {
			t.Error("the replica was deleted")
		}
	})
}

func hasWarning(rcs []v1.ApiCallRc) bool {
	return slices.ContainsFunc(rcs, func(rc v1.ApiCallRc) bool { return rc.RetCode&v1.MaskBitsType == v1.MaskWarn })
}
