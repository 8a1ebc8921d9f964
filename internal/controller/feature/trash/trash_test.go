package trash_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
	"github.com/holdfast-storage/holdfast/test/tools"
)

const (
	dataPath    = "/v1/resource-definitions/data"
	restorePath = "/v1/trash/data/restore"
)

// fixture is a cluster of three nodes with the default settings. All sleeps are in simulated time.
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
		c.ExpectRejected("POST", restorePath, nil, "still being deleted", "--as")
		reply := c.Must("POST", restorePath, v1.TrashRestore{ResourceName: "old"})
		clustertest.ExpectWarning(c.t, reply, "not restored")
		c.AwaitDisks("old", map[string]string{"n1": "UpToDate"})
		c.ExpectData("old", "precious", "n1")
		c.ExpectRejected("POST", restorePath, nil, "node lost n3", "may be the only one")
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

func TestExpiry(t *testing.T) {
	run(t, func(c fixture) {
		c.set(prop.KeyTrashRetention, "1")
		c.discard("three", "data", "data")
		all := c.entries()
		c.ExpectRejected("POST", restorePath, nil, "ambiguous", all[0].ID, all[1].ID, all[1].ResourceUUID)
		time.Sleep(55 * time.Minute)
		c.expectTrash("data", "data")
		c.discard("three", "late")
		time.Sleep(5 * time.Minute)
		c.expectTrash("late")
		c.ExpectAlerts()
		time.Sleep(time.Hour)
		c.expectNoFiles("n2")
	})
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

func (c fixture) entries() []v1.TrashEntry { return cluster.Get[[]v1.TrashEntry](c, "/v1/trash") }

func (c fixture) set(key, value string) {
	c.Must("POST", "/v1/controller/properties", v1.ControllerPropsModify{OverrideProps: map[string]string{key: value}})
}

func TestEveryStackOnEveryKindOfPool(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	for kind := range backings() {
		t.Run(string(kind), func(t *testing.T) {
			run(t, func(c fixture) {
				c.addPool(kind)
				c.Must("POST", "/v1/encryption/passphrase", v1.PassPhraseCreate{NewPassphrase: "hush"})
				for _, stack := range []string{"storage", "luks,storage", "drbd,storage", "drbd,luks,storage",
					"drbd,writecache,storage", "drbd,cache,storage", "drbd,bcache,storage"} {
					c.deleteAndRestore(stack)
				}
			})
		})
	}
}

// deleteAndRestore uses external DRBD metadata, and one part in another pool.
func (c fixture) deleteAndRestore(stack string) {
	c.t.Log(stack)
	before := c.storage()
	c.Must("PUT", "/v1/resource-groups/bank", v1.ResourceGroupModify{
		SelectFilter: &v1.AutoSelectFilter{LayerStack: strings.Split(stack, ",")},
		OverrideProps: map[string]string{"StorPoolNameDrbdMeta": "small", "Writecache/PoolName": "small",
			"Writecache/Size": "20%", "Cache/CachePool": "small", "Cache/MetaPool": "pool",
			"BCache/PoolName": "small"}})
	c.spawn("bank", "data", 1)
	c.write("data", 0)
	c.Must("DELETE", dataPath, nil)
	c.expectTrash("data")
	c.Must("POST", restorePath, v1.TrashRestore{ResourceName: "old"})
	c.ExpectData("old", "data", "n1")
	c.Must("DELETE", "/v1/resource-definitions/old", nil)
	c.Must("DELETE", "/v1/trash/old", nil)
	if after := c.storage(); after != before || c.World().Trash.Len() > 0 {
		c.t.Errorf("the node has %s, want %s", after, before)
	}
}

func TestNoBlankDiskInPlaceOfTheData(t *testing.T) {
	run(t, func(c fixture) {
		c.CreateSingleReplicaGroup()
		c.fill("one", "precious")
		const attach = dataPath + "/resources/n1/make-available"
		c.Must("DELETE", dataPath+"/resources/n1", nil)
		c.ExpectRejected("POST", attach, struct{}{}, "trash restore")
		c.Must("POST", restorePath, nil)
		c.Must("POST", attach, struct{}{})
		c.ExpectData("data", "precious", "n1")

		c.Must("DELETE", dataPath+"/resources/n1", nil)
		reply := c.Must("POST", dataPath+"/resources/n1", clustertest.ReplicaRequest("n1", "pool"))
		clustertest.ExpectWarning(c.t, reply, "are empty")
		c.Must("DELETE", dataPath+"/resources/n1", nil)
		for _, e := range c.entries() {
			c.Must("DELETE", "/v1/trash/"+e.ID, nil)
		}
		c.ExpectRejected("POST", attach, struct{}{}, "would be empty")
	})
}

func TestReusedGroupNameIsAnotherOwner(t *testing.T) {
	run(t, func(c fixture) {
		c.fill("two", "precious")
		c.Must("DELETE", dataPath, nil)
		c.Must("DELETE", "/v1/resource-groups/two", nil)
		c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{Name: "two"})
		c.ExpectRejected("POST", restorePath, nil, "another owner")
		c.Must("POST", restorePath, v1.TrashRestore{ResourceGroup: "three"})
		c.ExpectData("data", "precious", "n1")
	})
}

func TestIncompletePurgeIsReportedWithoutInternalResources(t *testing.T) {
	run(t, func(c fixture) {
		c.addPool(v1.ProviderKindLvm)
		c.discard("bank", "data")
		c.Node("n1").Machine.SetFaults(clustertest.FailCommands("lvremove"))
		clustertest.ExpectWarning(c.t, c.Must("DELETE", "/v1/trash/data", nil), "not destroyed yet")
		c.expectTrash()
		if _, found := c.AlertAbout("cannot be purged"); !found || c.World().Definitions.Len() > 0 {
			c.t.Error("want an alert, and no resource definition")
		}
		c.Node("n1").Machine.SetFaults(nil)
		time.Sleep(3 * time.Minute)
		c.ExpectAlerts()
		if left := c.storage(); strings.Contains(left, "trash") {
			c.t.Errorf("the node still has %s", left)
		}
	})
}

func TestDeletionDuringScrubOnZFS(t *testing.T) {
	run(t, func(c fixture) {
		c.CreatePair(v1.ProviderKindZfsThin, map[string]string{"DrbdOptions/auto-add-quorum-tiebreaker": "false"})
		c.WriteData("n1", "precious")
		m := c.Node("n1").Machine
		m.SetFaults(simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
			if !p.After && slices.Contains(p.Cmd.Argv, "destroy") {
				return simhost.Fault{Kind: simhost.Fail, Exit: 1}
			}
			return simhost.Fault{}
		}))
		c.Must("POST", dataPath+"/scrub", nil)
		time.Sleep(30 * time.Second)
		snapshots := func() string {
			return c.command("zfs", "list", "-H", "-d", "2", "-t", "snapshot", "-o", "name", "tank")
		}
		if snapshots() == "" {
			c.t.Fatal("the scrub has no snapshot")
		}
		c.Call("DELETE", dataPath, nil)
		m.SetFaults(nil)
		time.Sleep(10 * time.Minute)
		c.Must("POST", restorePath, nil)
		c.ExpectData("data", "precious", "n1", "n2")
		if left := snapshots(); left != "" {
			c.t.Errorf("n1 still has %s", left)
		}
	})
}

// Otherwise balancing would delete the replicas that the restore has brought back.
func TestRestoreKeepsReplicaCount(t *testing.T) {
	run(t, func(c fixture) {
		c.fill("two", "kept")
		c.Must("PUT", "/v1/resource-definitions/data", v1.ResourceDefinitionModify{ReplicaCount: new(int32(3))})
		time.Sleep(time.Minute)
		c.Must("DELETE", "/v1/resource-definitions/data", nil)
		time.Sleep(time.Minute)
		c.Must("POST", restorePath, struct{}{})
		if got := cluster.Get[v1.ResourceDefinition](c, "/v1/resource-definitions/data").ReplicaCount; got != 3 {
			t.Errorf("the replica count is %d, want 3", got)
		}
	})
}
