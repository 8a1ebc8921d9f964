package redundancy_test

import (
	"slices"
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
	"github.com/holdfast-storage/holdfast/test/tools"
)

// reason is a cause for giving n4 a disk of several resources, which are on n1, n2 and n3.
type reason struct {
	name string
	// isRepair is set if the change goes ahead during maintenance and despite the findings of a scrub.
	isRepair bool
	start    func(c *fixture)
}

func resources() []string { return []string{"data", "second", "third"} }

func forEachResource(change func(c *fixture, name string)) func(*fixture) {
	return func(c *fixture) {
		for _, name := range resources() {
			change(c, name)
		}
	}
}

func reasons() []reason {
	return []reason{
		{"evacuation", false, func(c *fixture) { c.Must("PUT", "/v1/nodes/n1/evacuate", nil) }},
		{"drain", false, func(c *fixture) { c.Must("POST", drainPath, nil) }},
		{"rebalance", false, func(c *fixture) { c.Must("POST", "/v1/actions/rebalance", nil) }},
		{"eviction", true, func(c *fixture) {
			c.PowerOff("n1")
			c.Must("PUT", "/v1/nodes/n1/evict", nil)
		}},
		{"rebuild", true, forEachResource(func(c *fixture, name string) { c.Node("n1").DRBD.FailDisk(name, 0) })},
		{"adjustment", false, forEachResource(func(c *fixture, name string) {
			c.Must("PUT", "/v1/resource-definitions/"+name+"/resources/n1/toggle-disk/diskless", nil)
			c.setNodeProp("n1", "AutoplaceTarget", "false")
		})},
		{"move", false, func(c *fixture) {
			c.addPool("new", v1.ProviderKindFileThin, "n1", "n2", "n3") // n4 gets the temporary replicas
			for _, name := range resources() {
				c.Must("POST", "/v1/resource-definitions/"+name+"/move", v1.MoveRequest{ToPool: "new"})
			}
		}},
		{"auto-diskful", false, forEachResource(func(c *fixture, name string) {
			c.set("DrbdOptions/auto-diskful", "1")
			c.Must("POST", "/v1/resource-definitions/"+name+"/resources/n4/make-available", nil)
			if err := c.Node("n4").Machine.HoldOpen(c.DevicePath(name, "n4")); err != nil {
				c.t.Fatal(err)
			}
		})},
	}
}

// blocker is a condition that arises while changes wait for their turn.
type blocker struct {
	name        string
	stopsRepair bool
	arise       func(c *fixture)
}

func blockers() []blocker {
	return []blocker{
		{"no room", true, func(c *fixture) { c.Node("n4").Machine.Fill("/pool", 10<<30) }},
		{"failing disk", true, func(c *fixture) { c.failSMART("n4") }},
		{"target in maintenance", true, func(c *fixture) {
			c.Must("POST", "/v1/nodes/n4/maintenance/enter", v1.MaintenanceEnter{Force: true})
		}},
		{"constraint", true, func(c *fixture) {
			c.setNodeProp("n4", "Aux/tier", "slow")
			c.Must("PUT", "/v1/resource-groups/three", v1.ResourceGroupModify{
				SelectFilter: &v1.AutoSelectFilter{ReplicasOnDifferent: []string{"Aux/tier=slow"}}})
		}},
		{"no source", true, func(c *fixture) { c.PowerOff("n1", "n2", "n3") }},
		{"peer in maintenance", false, func(c *fixture) {
			c.Must("POST", "/v1/nodes/n2/maintenance/enter", v1.MaintenanceEnter{Force: true})
		}},
		{"scrub findings", false, forEachResource((*fixture).suspectReplica)},
	}
}

// TestAdmission runs every reason for a change of disks against every blocker. It checks what the host does.
func TestAdmission(t *testing.T) {
	for i, r := range reasons() {
		for k, b := range append(blockers(), blocker{name: "nothing"}) {
			t.Run(r.name+"/"+b.name, func(t *testing.T) {
				if i != k {
					tools.SkipIfShort(t, "all combinations take a minute")
				}
				t.Parallel()
				run(t, 3, func(c *fixture) { c.checkAdmission(r, b) })
			})
		}
	}
}

func (c *fixture) checkAdmission(r reason, b blocker) {
	c.Spawn("three", "second")
	c.Spawn("three", "third")
	for _, name := range resources() {
		c.allocate(name, 600<<20)
	}
	for key, value := range map[string]string{prop.KeyMoveMaxPerNode: "1", prop.KeyRebuildAfter: "1",
		"BalanceResourcesInterval": "60", "BalanceResourcesGracePeriod": "1", prop.KeyRebalanceThreshold: "1"} {
		c.set(key, value)
	}
	c.addNode()
	c.Network.HoldResync(true)
	time.Sleep(61 * time.Second)
	r.start(c)
	time.Sleep(3 * time.Minute)
	first := c.images("n4")
	if len(first) != 1 {
		c.t.Fatalf("with a limit of one resync, n4 has %v", first)
	}
	if b.arise != nil {
		b.arise(c)
	}
	time.Sleep(2 * time.Minute)
	c.Node("n4").Machine.ForgetCommands()
	c.Network.HoldResync(false)
	time.Sleep(4 * time.Minute)
	hasStarted := slices.ContainsFunc(c.Node("n4").Machine.Commands(), func(r simhost.Record) bool {
		return slices.ContainsFunc(resources(), func(name string) bool {
			image := "/pool/" + name + "_00000.img"
			return image != first[0] && slices.Contains(r.Argv, image)
		})
	})
	if wantBlocked := b.arise != nil && (b.stopsRepair || !r.isRepair); hasStarted == wantBlocked {
		c.t.Errorf("n4 has %v; another disk was created: %v", c.images("n4"), hasStarted)
	}
}

func (c *fixture) images(node string) []string {
	files, _ := c.Node(node).Machine.Glob(c.t.Context(), "/pool/*.img")
	return files
}

// allocate makes the images of a resource occupy space.
func (c *fixture) allocate(resource string, bytes int64) {
	for _, node := range c.nodes {
		m := c.Node(node).Machine
		for _, loop := range m.LoopsOf("/pool/" + resource + "_00000.img") {
			if err := m.WriteAndAllocate(loop, bytes, "precious"); err != nil {
				c.t.Fatal(err)
			}
		}
	}
}

func (c *fixture) setNodeProp(node, key, value string) {
	c.Must("PUT", "/v1/nodes/"+node, v1.NodeModify{OverrideProps: map[string]string{key: value}})
}

// failSMART makes the disk below a node's pool fail its health check. The restart has it checked within a minute.
func (c *fixture) failSMART(node string) {
	n := c.Node(node)
	n.Machine.Register("smartctl", func(*simhost.Machine, hostio.Cmd) hostio.Result {
		return hostio.Result{Stdout: []byte(`{"smart_status":{"passed":false}}`)}
	})
	n.Stop()
	n.Start(c.Logger())
	time.Sleep(time.Minute)
}

// suspectReplica has a scrub find a damaged replica, and leave it damaged.
func (c *fixture) suspectReplica(resource string) {
	c.Node("n2").DRBD.Corrupt(resource, 0, "damaged")
	c.Call("POST", "/v1/resource-definitions/"+resource+"/scrub", v1.ScrubRequest{NoRepair: true})
}

func TestRequestedCountIsKept(t *testing.T) {
	run(t, 4, func(c *fixture) {
		c.Must("POST", "/v1/resource-definitions/data/resources/n4", clustertest.ReplicaRequest("n4", "pool"))
		time.Sleep(150 * time.Minute)
		c.expectImages("n1/pool n2/pool n3/pool n4/pool")
		const path = "/v1/resource-definitions/data"
		c.ExpectRejected("PUT", path, v1.ResourceDefinitionModify{ReplicaCount: new(int32(5))}, "Not enough")
		c.HoldOpen("n4")
		c.Must("PUT", path, v1.ResourceDefinitionModify{ReplicaCount: new(int32(1))})
		time.Sleep(150 * time.Minute)
		c.expectImages("n4/pool")
		c.Must("PUT", path, v1.ResourceDefinitionModify{ReplicaCount: new(int32(0))})
		time.Sleep(time.Minute)
		got := slices.DeleteFunc(slices.Clone(c.nodes), func(n string) bool {
			return c.Node(n).DRBD.Inspect("data", 0).Data != "precious"
		})
		if len(got) != 3 {
			t.Errorf("%v have the data, want the 3 nodes of the group", got)
		}
		c.ExpectAlerts()
	})
}

// TestReplacementIsEncrypted uses disks whose layers differ from those of their definition.
func TestReplacementIsEncrypted(t *testing.T) {
	for _, request := range [][2]string{{"POST", drainPath}, {"PUT", "/v1/nodes/n1/evacuate"}} {
		run(t, 3, func(c *fixture) {
			c.Must("DELETE", "/v1/resource-definitions/data", nil)
			c.Must("POST", "/v1/encryption/passphrase", v1.PassPhraseCreate{NewPassphrase: "hush"})
			c.Must("POST", "/v1/resource-definitions", v1.ResourceDefinitionCreate{
				ResourceDefinition: &v1.ResourceDefinition{Name: "web", LayerData: []v1.ResourceDefinitionLayer{
					{Type: v1.LayerTypeDrbd}, {Type: v1.LayerTypeStorage}}}})
			c.Must("POST", "/v1/resource-definitions/web/volume-definitions",
				v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 1 << 16}})
			for _, node := range []string{"n1", "n2"} {
				in := clustertest.ReplicaRequest(node, "pool")
				in.LayerList = []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeLuks, v1.LayerTypeStorage}
				c.Must("POST", "/v1/resource-definitions/web/resources/"+node, in)
			}
			c.Must(request[0], request[1], nil)
			time.Sleep(5 * time.Minute)
			n3 := c.Node("n3")
			disk, open := n3.DRBD.Inspect("web", 0).Disk, n3.LUKS.OpenContainers()
			if disk != "UpToDate" || len(open) != 1 {
				t.Errorf("%s: the new disk is %s, with the LUKS containers %v", request[1], disk, open)
			}
		})
	}
}

func TestInitialSyncMustFit(t *testing.T) {
	run(t, 3, func(c *fixture) {
		c.Must("POST", "/v1/encryption/passphrase", v1.PassPhraseCreate{NewPassphrase: "hush"})
		spawn := func(sizeKiB int64) v1.ResourceGroupSpawn {
			return v1.ResourceGroupSpawn{ResourceDefinitionName: "empty", VolumeSizes: []int64{sizeKiB},
				SelectFilter: &v1.AutoSelectFilter{LayerStack: []string{"drbd", "luks", "storage"}}}
		}
		c.ExpectRejected("POST", "/v1/resource-groups/three/spawn", spawn(70<<20), "would write")
		// With the sync, the volume fills most of the pool, so that it cannot grow.
		c.Must("PUT", "/v1/resource-groups/three",
			v1.ResourceGroupModify{OverrideProps: map[string]string{"DrbdOptions/ForceInitialSync": "True"}})
		c.Must("POST", "/v1/resource-groups/three/spawn", spawn(50<<20))
		c.AwaitDisks("empty", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
		time.Sleep(2 * time.Minute)
		c.ExpectRejected("PUT", "/v1/resource-definitions/empty/volume-definitions/0",
			v1.VolumeDefinitionModify{SizeKiB: new(int64(70 << 20))}, "would write")
	})
}

func TestResyncPausesBeforePoolIsFull(t *testing.T) {
	run(t, 4, func(c *fixture) {
		n4 := c.Node("n4")
		c.allocate("data", 1<<30)
		c.Network.HoldResync(true)
		c.Must("POST", drainPath, nil)
		time.Sleep(time.Minute)
		n4.Machine.Fill("/pool", 512<<20)
		time.Sleep(61 * time.Second)
		c.Network.HoldResync(false)
		n4.Stop()
		n4.Start(c.Logger())
		time.Sleep(5 * time.Minute)
		if disk := n4.DRBD.Inspect("data", 0).Disk; disk != "Inconsistent" {
			t.Fatalf("the new disk is %s, want a paused resync", disk)
		}
		if _, ok := c.AlertAbout("full"); !ok {
			t.Error("there is no alert about the pool")
		}
		n4.Machine.Fill("/pool", 30<<30)
		c.await("drain", v1.OperationSucceeded, 3)
		c.expectImages("n2/pool n3/pool n4/pool")
	})
}
