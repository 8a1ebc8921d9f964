package api

import (
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

func TestCopiesOfSnapshotsCountTowardTheQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{Name: "tenant",
			SelectFilter: &v1.AutoSelectFilter{PlaceCount: new(v1.FlexInt(1)), NodeNameList: []string{"n1"}}})
		c.Must("POST", "/v1/resource-groups/tenant/spawn",
			v1.ResourceGroupSpawn{ResourceDefinitionName: "db", VolumeSizes: []int64{256 << 10}})
		c.Must("PUT", "/v1/resource-groups/tenant",
			v1.ResourceGroupModify{OverrideProps: map[string]string{"Quota/StorageGiB": "1"}})
		const db = "/v1/resource-definitions/db"
		for _, name := range []string{"s1", "s2"} {
			c.Must("POST", db+"/snapshots", v1.Snapshot{Name: name})
		}
		c.ExpectRejected("POST", db+"/autoplace", v1.AutoPlaceRequest{CopyAllSnaps: true,
			SelectFilter: &v1.AutoSelectFilter{PlaceCount: new(v1.FlexInt(2)), NodeNameList: []string{"n2"}}}, "quota")
	})
}

func TestInterfaceOfAPathCannotBeDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := clustertest.WithThreeReplicas(t, 3)
		defer c.Close()
		const connection = "/v1/resource-definitions/data/resource-connections/n1/n2"
		const nic = "/v1/nodes/n1/net-interfaces"
		c.Must("POST", nic, v1.NetInterface{Name: "fast", Address: "10.9.0.1"})
		c.Must("POST", "/v1/nodes/n2/net-interfaces", v1.NetInterface{Name: "fast", Address: "10.9.0.2"})
		c.Must("PUT", connection, v1.ResourceConnectionModify{
			OverrideProps: map[string]string{"Paths/p1/n1": "fast", "Paths/p1/n2": "fast"}})
		c.ExpectRejected("DELETE", nic+"/fast", nil, "resource-connection path delete n1 n2 data p1")
		c.Must("PUT", connection, v1.ResourceConnectionModify{DeleteNamespaces: []string{"Paths/p1"}})
		c.Must("DELETE", nic+"/fast", nil)
	})
}

func TestLiveMigrationDoesNotSurviveTheTrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := clustertest.WithThreeReplicas(t, 3)
		defer c.Close()
		const data = "/v1/resource-definitions/data"
		c.HoldOpen("n1")
		c.Must("POST", data+"/resources/n2/make-available", v1.ResourceMakeAvailable{AutoManageDualPrimary: true})
		err := c.Node("n1").Machine.Release(clustertest.DRBDDevice)
		if err != nil || c.World().LiveMigration("data") == nil {
			t.Fatal("no migration is under way:", err)
		}
		rcs := c.Must("PUT", data, v1.ResourceDefinitionModify{
			OverrideProps: map[string]string{"DrbdOptions/Net/allow-two-primaries": "no"}})
		if rcs[2].Cause != "a live migration overrides allow-two-primaries" {
			t.Errorf("the response does not mention the migration: %+v", rcs)
		}
		c.Must("DELETE", data, nil)
		c.Must("POST", "/v1/trash/data/restore", nil)
		if c.World().LiveMigration("data") != nil {
			t.Error("two nodes may open the restored resource")
		}
	})
}

func TestLockedReplicaIsNotSyncing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithEncryptedPair(t)
		defer c.Close()
		c.StopController()
		c.PowerOff("n2")
		c.StartController()
		c.PowerOn("n2")
		time.Sleep(time.Minute) // simulated time
		if got := cluster.Get[v1.ClusterStatus](c, "/v1/status").Resources; got.Degraded != 1 {
			t.Errorf("resources: %+v", got)
		}
	})
}
