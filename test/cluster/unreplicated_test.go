package cluster

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// unreplicatedCluster has resource data with separate disks on n1 and n2. Only n2 has been written to.
func unreplicatedCluster(t *testing.T) *Cluster {
	t.Helper()
	c := replicated(t, 3)
	bucket(c)
	two := v1.FlexInt(2)
	c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{Name: "plain",
		SelectFilter: &v1.AutoSelectFilter{PlaceCount: &two, LayerStack: []string{"storage"},
			NodeNameList: []string{"n1", "n2"}}})
	warns(t, spawn(c, "plain", "data"), "is not replicated")
	if err := c.Node("n2").Machine.SetMark(device(c, "data", "n2"), simhost.MarkData, "precious"); err != nil {
		t.Fatal(err)
	}
	return c
}

// warns fails the test unless a response has a warning whose message contains a text.
func warns(t *testing.T, rcs []v1.ApiCallRc, text string) {
	t.Helper()
	for _, rc := range rcs {
		if rc.RetCode&v1.MaskBitsType == v1.MaskWarn && strings.Contains(rc.Message, text) {
			return
		}
	}
	t.Errorf("no warning with %q in %+v", text, rcs)
}

func TestUnreplicatedDisksAreNotReportedAsReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := unreplicatedCluster(t)
		defer c.Close()
		if got := Get[v1.ClusterStatus](c, "/v1/status").Resources; got.Total != 1 || got.Healthy != 0 {
			t.Errorf("status counts %+v", got)
		}
		expectAlerts(t, c, "not replicated")
		if d := diagnosis(c); d.Healthy {
			t.Errorf("the doctor says %+v", d)
		}
		const call = "/v1/resource-definitions/data/resources/n2"
		if _, plan := c.Call("DELETE", call+"?dry_run=true", nil); !strings.Contains(string(plan),
			"would be destroyed") {
			t.Errorf("the plan is %s", plan)
		}
		warns(t, c.Must("DELETE", call, nil), "is destroyed")
		expectAlerts(t, c)
	})
}

func TestUnreplicatedBackupNeedsNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := unreplicatedCluster(t)
		defer c.Close()
		backupRefused(t, c, "POST", backups, v1.BackupCreate{RscName: "data"}, "--node")
		c.Must("POST", "/v1/schedules", v1.Schedule{ScheduleName: "often", FullCron: "* * * * *"})
		backupRefused(t, c, "PUT", backups+"/schedule/often/enable", v1.BackupSchedule{RscName: "data"}, "--node")

		b := backUp(t, c, v1.BackupCreate{RscName: "data", NodeName: "n2"})
		c.Must("POST", backups+"/restore",
			v1.BackupRestore{LastBackup: b.ID, TargetRscName: "restored", NodeName: "n3"})
		time.Sleep(time.Minute) // simulated time
		reading(t, c, "restored", "precious", "n3")

		// The disk of another node is no substitute, whether it is in an existing snapshot or n2 is offline.
		c.Must("POST", "/v1/resource-definitions/data/snapshots", v1.Snapshot{Name: "blank", Nodes: []string{"n1"}})
		backupRefused(t, c, "POST", backups, v1.BackupCreate{RscName: "data", NodeName: "n2", SnapName: "blank"},
			"is not on node")
		c.Node("n2").Stop()
		time.Sleep(time.Minute) // simulated time
		backupRefused(t, c, "POST", backups, v1.BackupCreate{RscName: "data", NodeName: "n2"}, "not online")

		c.Must("PUT", backups+"/schedule/often/enable", v1.BackupSchedule{GrpName: "plain"})
		time.Sleep(3 * time.Minute) // simulated time
		for _, made := range Get[v1.BackupList](c, backups).Linstor {
			if made.Success && made.ID != b.ID {
				t.Errorf("the schedule has backed up the disk of %s", made.OriginNode)
			}
		}
	})
}

func TestUnreplicatedCloneAndRestoreNeedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := unreplicatedCluster(t)
		defer c.Close()
		const source = "/v1/resource-definitions/data"
		clone := v1.ResourceDefinitionCloneRequest{Name: "clone",
			LayerList: []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage}}
		backupRefused(t, c, "POST", source+"/clone", clone, "--node")
		clone.Node = "n2"
		if status, body := c.Call("POST", source+"/clone", clone); status >= http.StatusBadRequest {
			t.Fatalf("clone answers %d %s", status, body)
		}
		c.Must("POST", "/v1/resource-definitions/clone/resources", []v1.ResourceCreate{onPool("n1", "pool")})
		time.Sleep(2 * time.Minute) // simulated time
		reading(t, c, "clone", "precious", "n1", "n2")

		c.Must("POST", source+"/snapshots", v1.Snapshot{Name: "snap"})
		restore := empty(c, "restored")
		backupRefused(t, c, "POST", source+"/snapshot-restore-resource/snap", restore, "a node has to be named")
		restore.Nodes = []string{"n2"}
		c.Must("POST", source+"/snapshot-restore-resource/snap", restore)
		reading(t, c, "restored", "precious", "n2")
	})
}

func TestUnreplicatedDisksSurviveRefusedDeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := unreplicatedCluster(t)
		defer c.Close()
		time.Sleep(time.Second) // simulated time
		if err := c.Node("n1").Machine.Mount(device(c, "data", "n1"), "/mnt"); err != nil {
			t.Fatal(err)
		}
		for _, call := range []string{"data/volume-definitions/0", "data"} {
			backupRefused(t, c, "DELETE", "/v1/resource-definitions/"+call, nil, "in use")
			reading(t, c, "data", "precious", "n2")
		}
	})
}

func TestUnreplicatedDiskOfNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := unreplicatedCluster(t)
		defer c.Close()
		c.Must("PUT", "/v1/nodes/n2/evacuate", nil)
		c.Must("PUT", "/v1/nodes/n2/restore", v1.NodeRestore{DeleteResources: true})
		reading(t, c, "data", "precious", "n2")
		c.Node("n2").Stop()
		time.Sleep(time.Minute) // simulated time
		warns(t, c.Must("DELETE", "/v1/nodes/n2/lost", nil), "No good copy")
	})
}

func TestUnreplicatedSnapshotLeavesOutNoDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := unreplicatedCluster(t)
		defer c.Close()
		c.Node("n2").Cut(true)
		time.Sleep(time.Minute) // simulated time
		refused(c, "POST", "/v1/resource-definitions/data/snapshots", v1.Snapshot{Name: "s1"}, "'n2' is not online")
		c.Must("POST", "/v1/resource-definitions/data/snapshots", v1.Snapshot{Name: "s1", Nodes: []string{"n1"}})
	})
}
