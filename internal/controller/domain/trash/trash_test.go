package trash_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const (
	dataPath    = "/v1/resource-definitions/data"
	restorePath = "/v1/trash/data/restore"
)

// fixture is a cluster of three nodes with a retention of one hour. All sleeps are in simulated time.
type fixture struct {
	*clustertest.Cluster
	t *testing.T
}

func run(t *testing.T, test func(fixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := fixture{clustertest.New(t), t}
		c.StartWithDRBD(3)
		defer c.Close()
		c.Must("POST", "/v1/controller/properties",
			v1.ControllerPropsModify{OverrideProps: map[string]string{prop.KeyTrashRetention: "1"}})
		test(c)
	})
}

// fill spawns "data" and writes to it.
func (c fixture) fill(group, value string) {
	c.Spawn(group, "data")
	time.Sleep(10 * time.Second)
	c.WriteData("n1", value)
	time.Sleep(10 * time.Second)
}

func (c fixture) discard(group string, resources ...string) {
	for _, name := range resources {
		c.Spawn(group, name)
		time.Sleep(10 * time.Second)
		c.Must("DELETE", "/v1/resource-definitions/"+name, nil)
	}
}

func (c fixture) expectTrash(want ...string) {
	c.t.Helper()
	time.Sleep(2 * time.Minute)
	var got []string
	for _, e := range cluster.Get[[]v1.TrashEntry](c, "/v1/trash") {
		got = append(got, e.ResourceName)
	}
	if orphans := cluster.Get[[]v1.Orphan](c, "/v1/view/orphans"); !slices.Equal(got, want) || len(orphans) > 0 {
		c.t.Fatalf("the trash has %v, want %v; the orphans are %+v", got, want, orphans)
	}
}

func (c fixture) expectNoFiles(node string) {
	c.t.Helper()
	if files, _ := c.Node(node).Machine.Glob(c.t.Context(), "/pool/*trash*"); len(files) > 0 {
		c.t.Errorf("%s still has %v", node, files)
	}
}

func TestRestoreOnEveryKindOfPool(t *testing.T) {
	for _, kind := range []v1.ProviderKind{v1.ProviderKindFileThin, v1.ProviderKindLvm, v1.ProviderKindLvmThin,
		v1.ProviderKindZfs} {
		run(t, func(c fixture) {
			c.t.Log(kind)
			const tiebreaker = "DrbdOptions/auto-add-quorum-tiebreaker"
			c.CreatePair(kind, map[string]string{tiebreaker: "false"})
			c.Must("PUT", dataPath, v1.ResourceDefinitionModify{DeleteProps: []string{tiebreaker}})
			c.WriteData("n1", "precious")
			c.Must("DELETE", dataPath, nil)
			c.DefineResource("data", nil)
			c.Must("POST", dataPath+"/resources/n1", clustertest.ReplicaRequest("n1", clustertest.PairPool))
			c.Reboot("n2")
			c.StopController()
			c.StartController()
			c.expectTrash("data")
			c.ExpectRejected("POST", restorePath, nil, "--as")
			c.Must("POST", restorePath, v1.TrashRestore{ResourceName: "old"})
			c.AwaitDisks("old", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "Diskless"})
			c.ExpectData("old", "precious", "n1", "n2")
			c.ExpectData("data", "", "n1")
			c.Must("DELETE", "/v1/resource-definitions/old", nil)
			c.Must("DELETE", "/v1/nodes/n2/storage-pools/"+clustertest.PairPool, nil)
			c.expectTrash("old")
			c.Must("DELETE", "/v1/trash/old", nil)
			c.expectTrash()
		})
	}
}

func TestLastEncryptedReplica(t *testing.T) {
	run(t, func(c fixture) {
		c.Must("POST", "/v1/encryption/passphrase", v1.PassPhraseCreate{NewPassphrase: "hush"})
		c.Must("PUT", "/v1/resource-groups/two", v1.ResourceGroupModify{
			SelectFilter: &v1.AutoSelectFilter{LayerStack: []string{"drbd", "luks", "storage"}}})
		c.fill("two", "precious")
		for _, n := range []string{"n3", "n2", "n1"} {
			c.Must("DELETE", dataPath+"/resources/"+n, nil)
		}
		c.Must("POST", restorePath, nil)
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate"})
		c.ExpectReads("precious", "n1")
	})
}

func TestOfflineAndRemovedNodes(t *testing.T) {
	run(t, func(c fixture) {
		c.fill("three", "precious")
		c.Node("n3").Stop()
		c.Network.Isolate("n3")
		time.Sleep(time.Minute)
		c.Call("DELETE", dataPath, nil)
		c.Must("DELETE", "/v1/nodes/n2", nil)
		c.expectNoFiles("n2")
		reply := c.Must("POST", restorePath, v1.TrashRestore{ResourceName: "old"})
		clustertest.ExpectWarning(c.t, reply, "not restored")
		c.AwaitDisks("old", map[string]string{"n1": "UpToDate"})
		c.ExpectData("old", "precious", "n1")
		c.ExpectRejected("POST", restorePath, nil, "node lost n3")
		c.Must("DELETE", "/v1/nodes/n3/lost", nil)
		c.expectTrash()
	})
}

// TestInterruptedRename makes each command of a rename fail, in both directions, and then cuts the power.
func TestInterruptedRename(t *testing.T) {
	for _, command := range []string{"mv", "sync"} {
		run(t, func(c fixture) {
			c.CreateSingleReplicaGroup("n1")
			c.fill("one", "precious")
			for _, request := range [][2]string{{"DELETE", dataPath}, {"POST", restorePath}} {
				c.Node("n1").Machine.SetFaults(clustertest.FailCommands(command))
				c.Call(request[0], request[1], nil)
				c.Node("n1").Machine.SetFaults(nil)
				c.Reboot("n1")
				time.Sleep(time.Minute)
			}
			c.expectTrash()
			c.ExpectData("data", "precious", "n1")
		})
	}
}

func TestCanceledDeletion(t *testing.T) {
	run(t, func(c fixture) {
		c.CreateSingleReplicaGroup("n1")
		c.fill("one", "precious")
		c.Node("n1").Machine.SetFaults(clustertest.FailCommands("sync"))
		c.Call("DELETE", dataPath+"/resources/n1", nil)
		c.Call("POST", dataPath+"/resources/n1", clustertest.ReplicaRequest("n1", "pool"))
		c.Node("n1").Machine.SetFaults(nil)
		c.expectTrash()
		c.ExpectData("data", "precious", "n1")
	})
}

func TestExpiryAndPressure(t *testing.T) {
	run(t, func(c fixture) {
		c.discard("three", "data", "data")
		c.ExpectRejected("DELETE", "/v1/trash/data", nil, "ambiguous")
		time.Sleep(55 * time.Minute)
		c.expectTrash("data", "data")
		c.discard("three", "late")
		time.Sleep(5 * time.Minute)
		c.expectTrash("late")
		c.ExpectAlerts()
		c.Must("POST", "/v1/resource-groups/three/spawn",
			v1.ResourceGroupSpawn{ResourceDefinitionName: "big", VolumeSizes: []int64{60 << 20}})
		m := c.Node("n1").Machine
		if err := m.WriteAndAllocate(m.LoopsOf("/pool/big_00000.img")[0], 56<<30, "x"); err != nil {
			c.t.Fatal(err)
		}
		c.expectTrash()
		c.expectNoFiles("n2")
		if op := cluster.Get[[]v1.Operation](c, "/v1/operations")[0]; op.Subject != "late (n1/pool was nearly full)" {
			c.t.Errorf("the last operation is %+v", op)
		}
	})
}

func TestCreationPurgesOnlyWhatItNeeds(t *testing.T) {
	for _, limit := range []v1.ResourceGroupModify{
		{OverrideProps: map[string]string{prop.KeyQuotaSize: "2"}},
		{SelectFilter: &v1.AutoSelectFilter{StoragePoolList: []string{"thick"}}},
	} {
		run(t, func(c fixture) {
			c.discard("three", "unrelated")
			c.Node("n1").Machine.MakeDir("/thick")
			c.Node("n1").Machine.MountFS("/thick", simhost.FileSystem{Type: "xfs", CapacityBytes: 5 << 29})
			c.Must("POST", "/v1/nodes/n1/storage-pools", v1.StoragePool{StoragePoolName: "thick",
				ProviderKind: v1.ProviderKindFile, Props: map[string]string{model.KeyPoolBacking: "/thick"}})
			c.CreateSingleReplicaGroup("n1")
			c.Must("PUT", "/v1/resource-groups/one", limit)
			c.discard("one", "first", "second")
			c.ExpectRejected("POST", "/v1/resource-groups/one/spawn",
				v1.ResourceGroupSpawn{ResourceDefinitionName: "huge", VolumeSizes: []int64{4 << 20}})
			c.expectTrash("unrelated", "first", "second")
			c.Spawn("one", "data")
			c.expectTrash("unrelated", "second")
		})
	}
}

func TestUnreachablePoolIsDeleted(t *testing.T) {
	run(t, func(c fixture) {
		c.discard("three", "data")
		c.Node("n3").Stop()
		time.Sleep(time.Minute)
		c.Must("DELETE", "/v1/nodes/n3/storage-pools/pool", nil)
		c.expectTrash("data")
		c.ExpectRejected("POST", restorePath,
			v1.TrashRestore{ResourceName: "Trash-d1f3b8ab-b9f3-4b7a-9cc1-781a6291e05a"}, "reserved")
	})
}

func TestDifferencesSurviveRestore(t *testing.T) {
	run(t, func(c fixture) {
		c.fill("two", "precious")
		c.Must("PUT", dataPath,
			v1.ResourceDefinitionModify{OverrideProps: map[string]string{"DrbdOptions/Net/verify-alg": "sha256"}})
		c.Node("n1").DRBD.Corrupt("data", 0, "corrupt")
		c.Must("POST", dataPath+"/scrub", nil)
		time.Sleep(5 * time.Minute)
		c.Must("DELETE", dataPath, nil)
		c.Must("POST", restorePath, nil)
		c.ExpectRejected("POST", dataPath+"/resources/n2/move", nil, "replicas differ")
	})
}
