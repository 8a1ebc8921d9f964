package redundancy_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
	"github.com/holdfast-storage/holdfast/test/tools"
)

const drainPath = "/v1/nodes/n1/storage-pools/pool/drain"

// fixture has the resource "data" with the content "precious" on n1, n2 and n3. All sleeps are in simulated time.
type fixture struct {
	*clustertest.Cluster
	t     *testing.T
	nodes []string
}

func run(t *testing.T, nodes int, test func(*fixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := &fixture{Cluster: clustertest.WithDRBD(t, 3), t: t, nodes: []string{"n1", "n2", "n3"}}
		defer c.Close()
		c.Spawn("three", "data")
		time.Sleep(10 * time.Second)
		c.WriteData("n1", "precious")
		for len(c.nodes) < nodes {
			c.addNode()
		}
		test(c)
	})
}

func (c *fixture) addNode() {
	name := fmt.Sprint("n", len(c.nodes)+1)
	c.AddNode(name, 64<<20)
	c.Register(name)
	c.nodes = append(c.nodes, name)
}

func (c *fixture) addPool(name string, kind v1.ProviderKind, nodes ...string) {
	for _, node := range nodes {
		c.Node(node).Machine.MakeDir("/" + name)
		c.Node(node).Machine.MountFS("/"+name, simhost.FileSystem{Type: "xfs", CapacityBytes: 10 << 30, Reflink: true})
		c.Must("POST", "/v1/nodes/"+node+"/storage-pools", v1.StoragePool{StoragePoolName: name, ProviderKind: kind,
			Props: map[string]string{model.KeyPoolBacking: "/" + name}})
	}
}

func (c *fixture) set(key, value string) {
	c.Must("POST", "/v1/controller/properties", v1.ControllerPropsModify{OverrideProps: map[string]string{key: value}})
}

func (c *fixture) operation(kind string) v1.Operation {
	all := cluster.Get[[]v1.Operation](c, "/v1/operations")
	i := slices.IndexFunc(all, func(op v1.Operation) bool { return op.Kind == kind })
	if i < 0 {
		c.t.Fatalf("no %s among %+v", kind, all)
	}
	return all[i]
}

// await waits for the latest operation of a kind, and meanwhile checks the redundancy that DRBD itself has.
func (c *fixture) await(kind string, want v1.OperationState, minUpToDate int) {
	c.t.Helper()
	for i := 0; i < 3000 && c.operation(kind).State == v1.OperationRunning; i++ {
		upToDate := slices.DeleteFunc(slices.Clone(c.nodes), func(n string) bool {
			return c.Node(n).DRBD.Inspect("data", 0).Disk != "UpToDate"
		})
		if len(upToDate) < minUpToDate {
			c.t.Fatalf("only %v are UpToDate", upToDate)
		}
		time.Sleep(100 * time.Millisecond)
	}
	if op := c.operation(kind); op.State != want {
		c.t.Fatalf("got %+v with problem %+v, want state %s", op, op.Problem, want)
	}
	time.Sleep(30 * time.Second)
}

// expectImages checks which pools hold an image of "data", and that their nodes read its content.
func (c *fixture) expectImages(want string) {
	c.t.Helper()
	var got []string
	for _, n := range c.nodes {
		for _, pool := range []string{"pool", "new"} {
			if _, ok := c.Node(n).Machine.File("/" + pool + "/data_00000.img"); ok {
				got = append(got, n+"/"+pool)
				c.ExpectReads("precious", n)
			}
		}
	}
	if strings.Join(got, " ") != want {
		c.t.Errorf("the images are in %v, want %s", got, want)
	}
}

func TestDrainToOtherNode(t *testing.T) {
	run(t, 3, func(c *fixture) {
		c.Must("POST", "/v1/resource-definitions/data/snapshots", v1.Snapshot{Name: "s1"})
		c.ExpectRejected("POST", drainPath, nil, "Cannot move resource 'data'")
		c.addNode()
		c.HoldOpen("n1")
		c.Must("POST", drainPath, nil)
		c.await("drain", v1.OperationSucceeded, 3)
		c.expectImages("n2/pool n3/pool n4/pool")
		c.ExpectReads("precious", "n1")
		if got := c.SnapshotData("n4", "data", "s1"); got != "precious" {
			c.t.Errorf("the moved snapshot holds %q", got)
		}
		c.Must("DELETE", "/v1/nodes/n1/storage-pools/pool", nil)
	})
}

// TestDrainWithinNode restarts the controller and a satellite at different points.
func TestDrainWithinNode(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	for delay := 100 * time.Millisecond; delay < 2*time.Second; delay += 400 * time.Millisecond {
		run(t, 4, func(c *fixture) {
			c.addPool("new", v1.ProviderKindFileThin, "n1")
			c.HoldOpen("n1")
			c.Must("POST", drainPath, v1.MoveRequest{ToPool: "new"})
			time.Sleep(delay)
			c.StopController()
			c.Node("n1").Stop()
			c.StartController()
			c.Node("n1").Start(c.Logger())
			c.await("drain", v1.OperationSucceeded, 3)
			c.expectImages("n1/new n2/pool n3/pool")
			c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
		})
	}
}

func TestMoveWithoutSpareNode(t *testing.T) {
	run(t, 3, func(c *fixture) {
		const path = "/v1/resource-definitions/data/move"
		c.addPool("new", v1.ProviderKindFileThin, c.nodes...)
		c.ExpectRejected("POST", path, v1.MoveRequest{ToPool: "new"}, "--allow-degraded")
		c.Must("POST", path, v1.MoveRequest{ToPool: "new", AllowDegraded: true})
		c.await("move", v1.OperationSucceeded, 2)
		c.expectImages("n1/new n2/new n3/new")
	})
}

func TestDataFollowsPoolAndGroup(t *testing.T) {
	for want, change := range map[string]v1.ResourceDefinitionModify{
		"n1/new n2/new n3/new": {OverrideProps: map[string]string{model.KeyPool: "new"}},
		"n1/new n2/new n4/new": {ResourceGroup: "fast"},
	} {
		run(t, 4, func(c *fixture) {
			c.addPool("new", v1.ProviderKindFileThin, c.nodes...)
			c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{Name: "fast",
				SelectFilter: &v1.AutoSelectFilter{PlaceCount: new(v1.FlexInt(3)), StoragePoolList: []string{"new"}}})
			c.Must("PUT", "/v1/resource-definitions/data", change)
			c.await("move", v1.OperationSucceeded, 3)
			c.expectImages(want)
		})
	}
}

func TestInterruptedMove(t *testing.T) {
	run(t, 4, func(c *fixture) {
		c.Network.HoldResync(true)
		c.Must("POST", drainPath, nil)
		time.Sleep(time.Minute)
		c.Must("POST", "/v1/operations/"+c.operation("drain").ID+"/cancel", nil)
		c.await("drain", v1.OperationCanceled, 3)
		c.expectImages("n1/pool n2/pool n3/pool")

		c.Must("POST", drainPath, nil)
		time.Sleep(time.Minute)
		c.Node("n4").Stop()
		c.Network.Isolate("n4")
		time.Sleep(12 * time.Minute)
		if alert, _ := c.AlertAbout("stalled"); !strings.Contains(alert.Cause, "'n4' is offline") {
			c.t.Errorf("got the alert %+v", alert)
		}
		c.Must("DELETE", "/v1/nodes/n4/lost", nil)
		c.await("drain", v1.OperationFailed, 3)
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
	})
}

func TestAutomaticRebuild(t *testing.T) {
	run(t, 4, func(c *fixture) {
		c.set(prop.KeyRebuildAfter, "5")
		c.set("BalanceResourcesInterval", "60")
		c.set("BalanceResourcesGracePeriod", "1")
		c.HoldOpen("n1")
		c.Node("n1").DRBD.FailDisk("data", 0)
		time.Sleep(4 * time.Minute)
		c.expectImages("n1/pool n2/pool n3/pool")
		time.Sleep(8 * time.Minute)
		c.await("rebuild", v1.OperationSucceeded, 3)
		c.expectImages("n1/pool n2/pool n3/pool n4/pool")
		c.Must("POST", "/v1/nodes/n1/storage-pools/pool/rebuild", nil)
		c.await("rebuild", v1.OperationSucceeded, 3)
		c.expectImages("n2/pool n3/pool n4/pool")
	})
}

// TestRebuildOnNewStorage also checks that the resource with the least redundancy is first.
func TestRebuildOnNewStorage(t *testing.T) {
	run(t, 3, func(c *fixture) {
		const path = "/v1/nodes/n1/storage-pools/pool/rebuild"
		c.set(prop.KeyMoveMaxPerNode, "1")
		c.set(prop.KeyMoveMaxRate, "1234")
		c.Spawn("two", "pair")
		time.Sleep(10 * time.Second)
		if err := c.Node("n2").Machine.WriteContent(c.DevicePath("pair", "n2"), simhost.KeyUserData, "x"); err != nil {
			c.t.Fatal(err)
		}
		c.ExpectRejected("POST", path, v1.RebuildRequest{Backing: "/new"}, "is usable")
		m := c.Node("n1").Machine
		c.Node("n1").Stop()
		m.PowerLoss(0)
		m.RemoveDir("/pool")
		m.MakeDir("/new")
		m.MountFS("/new", simhost.FileSystem{Type: "xfs", CapacityBytes: 10 << 30})
		c.Reboot("n1")
		time.Sleep(time.Minute)
		c.ExpectRejected("POST", path, nil, "--backing")
		c.Network.HoldResync(true)
		c.Must("POST", path, v1.RebuildRequest{Backing: "/new"})
		time.Sleep(time.Minute)
		pair, data := c.DiskStates("pair")["n1"], c.DiskStates("data")["n1"]
		if pair != "Inconsistent" || data == pair {
			c.t.Errorf("pair is %s and data is %s; only pair should be syncing", pair, data)
		}
		if config, err := m.ReadFile(c.t.Context(), "/var/lib/linstor.d/pair.res"); !bytes.Contains(config,
			[]byte("c-max-rate 1234")) {
			c.t.Errorf("no rate limit in %s (%v)", config, err)
		}
		c.Network.HoldResync(false)
		c.await("rebuild", v1.OperationSucceeded, 2)
		c.expectImages("n1/new n2/pool n3/pool")
		c.ExpectAlerts()
	})
}

func TestRebalance(t *testing.T) {
	run(t, 4, func(c *fixture) {
		c.addPool("thick", v1.ProviderKindFile, "n1", "n2", "n3")
		c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{Name: "thick",
			SelectFilter: &v1.AutoSelectFilter{PlaceCount: new(v1.FlexInt(2)), StoragePoolList: []string{"thick"}}})
		for i := range 6 {
			c.Spawn("thick", fmt.Sprint("vol", i))
		}
		c.addPool("thick", v1.ProviderKindFile, "n4")
		c.set(prop.KeyRebalanceAuto, "true")
		time.Sleep(11 * time.Minute)
		c.await("rebalance", v1.OperationSucceeded, 3)
		for _, n := range c.nodes {
			if images, _ := c.Node(n).Machine.Glob(c.t.Context(), "/thick/*.img"); len(images) != 3 {
				c.t.Errorf("%s has %v, want 3 images", n, images)
			}
		}
		if rcs := c.Must("POST", "/v1/actions/rebalance", nil); !strings.Contains(rcs[0].Message, "nothing to move") {
			c.t.Errorf("the second run returns %+v", rcs)
		}
		c.ExpectAlerts()
	})
}

func TestRebuildPurgesTrash(t *testing.T) {
	run(t, 4, func(c *fixture) {
		c.set(prop.KeyRebuildAfter, "1")
		c.set(prop.KeyTrashMaxPercent, "100")
		c.addPool("new", v1.ProviderKindFile, "n4")
		c.Must("DELETE", "/v1/nodes/n4/storage-pools/pool", nil)
		c.CreateSingleReplicaGroup("n4")
		c.Must("POST", "/v1/resource-groups/one/spawn",
			v1.ResourceGroupSpawn{ResourceDefinitionName: "big", VolumeSizes: []int64{19 << 19}})
		c.Must("DELETE", "/v1/resource-definitions/big", nil)
		c.Node("n1").DRBD.FailDisk("data", 0)
		time.Sleep(5 * time.Minute)
		c.await("rebuild", v1.OperationSucceeded, 3)
		c.expectImages("n1/pool n2/pool n3/pool n4/new")
	})
}

func TestEvacuationAndEvictionShareTheLimit(t *testing.T) {
	for _, verb := range []string{"evacuate", "evict"} {
		run(t, 3, func(c *fixture) {
			c.Spawn("three", "second")
			c.Spawn("three", "third")
			c.set("Holdfast/Move/MaxPerNode", "1")
			c.addNode()
			if verb == "evict" {
				c.Node("n3").Stop()
				c.Node("n3").Machine.PowerLoss(0)
			}
			time.Sleep(time.Minute)
			c.Must("PUT", "/v1/nodes/n3/"+verb, nil)
			for _, want := range []int{1, 3} {
				got := slices.DeleteFunc(cluster.Get[[]v1.Resource](c, "/v1/view/resources?nodes=n4"),
					func(r v1.Resource) bool { return slices.Contains(r.Flags, "TIE_BREAKER") })
				if len(got) != want {
					c.t.Errorf("%s: n4 has %d replicas, want %d", verb, len(got), want)
				}
				time.Sleep(5 * time.Minute)
			}
			c.ExpectReads("precious", "n4")
		})
	}
}

func TestDrainWaitsForLocalConsumer(t *testing.T) {
	run(t, 4, func(c *fixture) {
		c.Must("PUT", "/v1/resource-definitions/data",
			v1.ResourceDefinitionModify{OverrideProps: map[string]string{prop.KeyLocalAccess: "true"}})
		c.HoldOpen("n1")
		c.Must("POST", drainPath, nil)
		time.Sleep(5 * time.Minute)
		if op := c.operation("drain"); !strings.Contains(op.Phase, "needs a local disk") {
			t.Errorf("the drain does not say why it waits: %+v", op)
		}
		if disk := c.Node("n1").DRBD.Inspect("data", 0).Disk; disk != "UpToDate" {
			t.Fatalf("the disk of the consumer is %s", disk)
		}
		if err := c.Node("n1").Machine.Release(clustertest.DRBDDevice); err != nil {
			t.Fatal(err)
		}
		c.await("drain", v1.OperationSucceeded, 3)
		c.expectImages("n2/pool n3/pool n4/pool")
	})
}
