package api

import (
	"encoding/json"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

const dataPath = "/v1/resource-definitions/data"

// withPair runs a test on four nodes. The resource "data" has disks with the content "payload" on n1 and n2.
func withPair(t *testing.T, props map[string]string, test func(*testing.T, *clustertest.Cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 2)
		defer c.Close()
		c.CreatePair(v1.ProviderKindLvmThin, props)
		c.WriteData("n1", "payload")
		for _, n := range []string{"n3", "n4"} {
			c.AddNode(n, 64<<20)
			c.Register(n)
		}
		time.Sleep(2 * time.Minute) // simulated time, in which the resource gets a tiebreaker
		test(t, c)
	})
}

func TestLiveMigration(t *testing.T) {
	for _, nodes := range [][3]string{{"n1", "n2", "n4"}, {"n1", "n4", "n2"}, {"n3", "n4", "n1"}} {
		withPair(t, map[string]string{"DrbdOptions/Net/protocol": "A"}, func(t *testing.T, c *clustertest.Cluster) {
			source, target, third := nodes[0], nodes[1], nodes[2]
			on := func(node, action string) string { return dataPath + "/resources/" + node + "/" + action }
			migrate := v1.ResourceMakeAvailable{AutoManageDualPrimary: true}
			c.Must("POST", on(source, "make-available"), migrate)
			c.HoldOpen(source)
			c.Must("POST", on(target, "make-available"), migrate)
			c.HoldOpen(target)
			c.Must("POST", on(target, "make-available"), migrate)
			c.ExpectRejected("POST", on(third, "make-available"), migrate, "may already both open it")
			c.ExpectRejected("POST", on(source, "unmake-available"), nil, "is in use")
			c.Node(source).Machine.Release(clustertest.DRBDDevice)
			c.Must("POST", on(source, "unmake-available"), nil)
			if c.Node(source).Machine.HoldOpen(clustertest.DRBDDevice) == nil {
				t.Errorf("%s can still be Primary together with %s", source, target)
			}
			c.Node(target).Machine.Release(clustertest.DRBDDevice)
			c.ExpectData("data", "payload", "n1", "n2", target)
		})
	}
}

func TestTruncate(t *testing.T) {
	withPair(t, nil, func(t *testing.T, c *clustertest.Cluster) {
		const deleteEmpty = "?delete_empty_resource_definition=True"
		for _, name := range []string{"s1", "s2"} {
			c.Must("POST", dataPath+"/snapshots", v1.Snapshot{Name: name})
		}
		c.Must("DELETE", dataPath+"/snapshots/s2"+deleteEmpty, nil)
		c.HoldOpen("n2")
		c.ExpectRejected("DELETE", dataPath+"/resources", nil, "is in use")
		c.Node("n2").Machine.Release(clustertest.DRBDDevice)
		c.Must("DELETE", dataPath+"/resources"+deleteEmpty, nil)
		time.Sleep(5 * time.Minute) // simulated time
		if n := c.World().Resources.Len(); n > 0 {
			t.Fatalf("%d replicas are left", n)
		}
		c.ExpectAlerts()
		c.ExpectRejected("POST", dataPath+"/resources/n1/make-available", nil, "a new disk would be empty")
		if rows := cluster.Get[[]v1.Explanation](c, "/v1/explain/resources/data"); len(rows) == 0 {
			t.Error("explain finds no problem in a resource without replicas")
		}
		c.Must("DELETE", dataPath+"/snapshots/s1"+deleteEmpty+"&nodes=n1", nil)
		c.Must("POST", dataPath+"/snapshot-restore-resource/s1", c.NewRestoreTarget("restored"))
		c.ExpectData("restored", "payload", "n2")
		c.Must("DELETE", dataPath+"/snapshots/s1"+deleteEmpty, nil)
		c.Must("DELETE", "/v1/resource-definitions/restored/resources"+deleteEmpty, nil)
		if n := c.World().Definitions.Len(); n > 0 {
			t.Errorf("%d definitions are left", n)
		}
	})
}

func TestCloneWithLargerVolumes(t *testing.T) {
	withPair(t, nil, func(t *testing.T, c *clustertest.Cluster) {
		const sizeKiB = 3 << 20
		for _, sizes := range [][]int64{{4}, {-1}, {0, 0}, {1 << 62}} {
			c.ExpectRejected("POST", dataPath+"/clone",
				v1.ResourceDefinitionCloneRequest{Name: "bad", VolumeSizes: sizes}, "size")
		}
		for name, pool := range map[string]string{"shared": "", "copied": "pool"} {
			c.Call("POST", dataPath+"/clone",
				v1.ResourceDefinitionCloneRequest{Name: name, StoragePool: pool, VolumeSizes: []int64{sizeKiB}})
			time.Sleep(5 * time.Minute) // simulated time
			c.ExpectData(name, "payload", "n1", "n2")
			if st, _ := c.World().ResourceStatus.Get(name, "n2"); st.Volumes[0].UsableKiB < sizeKiB {
				t.Errorf("%s has %d KiB", name, st.Volumes[0].UsableKiB)
			}
		}
	})
}

func TestModifyClientFlag(t *testing.T) {
	withPair(t, nil, func(t *testing.T, c *clustertest.Cluster) {
		c.ExpectRejected("PUT", dataPath+"/resources/n1", v1.ResourceModify{DRBDClient: new(true)}, "drbd_client")
		c.Must("POST", dataPath+"/resources/n4/make-available", nil)
		for _, want := range []bool{true, false} {
			c.Must("PUT", dataPath+"/resources/n4", v1.ResourceModify{DRBDClient: &want})
			if r, _ := c.World().Resources.Get("data", "n4"); r.DRBD.Client != want {
				t.Errorf("the client flag is not %t", want)
			}
		}
	})
}

func TestEmptyNameDoesNotDeleteTheParent(t *testing.T) {
	withPair(t, nil, func(_ *testing.T, c *clustertest.Cluster) {
		for _, suffix := range []string{"/", "//", "/.", "/..", "/?keep_tiebreaker=True"} {
			c.ExpectRejected("DELETE", dataPath+"/resources"+suffix, nil, "is empty")
		}
		c.ExpectRejected("DELETE", "/api/v2/iscsi/iqn.2020-01.com.example:t/", nil, "is empty")
		c.ExpectData("data", "payload", "n1", "n2")
		c.Must("DELETE", dataPath+"/resources/n2/", nil)
	})
}

func TestTruncateWithoutDRBD(t *testing.T) {
	withPair(t, nil, func(t *testing.T, c *clustertest.Cluster) {
		const replicas, device = "/v1/resource-definitions/plain/resources", "/dev/vg/plain_00000"
		c.Must("POST", "/v1/resource-groups/DfltRscGrp/spawn", json.RawMessage(`{"resource_definition_name":"plain",
			"volume_sizes":[8192],"select_filter":{"layer_stack":["STORAGE"],"storage_pool":"`+clustertest.PairPool+`"}}`))
		m1, m2 := c.Node("n1").Machine, c.Node("n2").Machine
		if err := m2.HoldOpen(device); err != nil {
			t.Fatal(err)
		}
		c.ExpectRejected("DELETE", replicas, nil, "in use")
		if m1.DeviceSize(device) == 0 {
			t.Fatal("a rejected request has deleted a replica")
		}
		m2.Release(device)
		time.Sleep(2 * time.Minute) // simulated time
		c.Must("DELETE", replicas, nil)
		if m1.DeviceSize(device) > 0 || m2.DeviceSize(device) > 0 {
			t.Error("a device is left")
		}
	})
}

func TestLargerCloneNeedsSpace(t *testing.T) {
	withPair(t, nil, func(_ *testing.T, c *clustertest.Cluster) {
		c.ExpectRejected("POST", dataPath+"/clone",
			v1.ResourceDefinitionCloneRequest{Name: "huge", VolumeSizes: []int64{1 << 36}}, "enough space")
	})
}

func TestLargerCloneOverQuotaStartsNoOperation(t *testing.T) {
	withPair(t, nil, func(t *testing.T, c *clustertest.Cluster) {
		c.Must("PUT", "/v1/resource-groups/DfltRscGrp",
			v1.ResourceGroupModify{OverrideProps: map[string]string{"Quota/SizeGiB": "3"}})
		c.ExpectRejected("POST", dataPath+"/clone",
			v1.ResourceDefinitionCloneRequest{Name: "large", VolumeSizes: []int64{5 << 20}}, "would total")
		if n := c.World().Operations.Len(); n > 0 {
			t.Errorf("the refused request has left %d operations", n)
		}
	})
}

func TestDisklessReplicaWithUnknownPool(t *testing.T) {
	withPair(t, nil, func(t *testing.T, c *clustertest.Cluster) {
		for _, node := range []string{"n3", "n4"} { // one of them has the tiebreaker
			in := clustertest.ReplicaRequest(node, "typo")
			in.DRBDClient = true
			clustertest.ExpectWarning(t, c.Must("POST", dataPath+"/resources/"+node, in), "'typo'")
		}
	})
}
