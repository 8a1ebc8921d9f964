package lifecycle_test

import (
	"context"
	"slices"
	"strings"
	"sync"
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

// TestNewVolumeIsUpToDateOnlyAfterAllNodesHaveIt checks the order of the steps, and that no node marks its metadata
// as UpToDate with set-gi.
func TestNewVolumeIsUpToDateOnlyAfterAllNodesHaveIt(t *testing.T) {
	for primaries, want := range map[string]string{
		"n2":    "n1:adjust n3:adjust n2:adjust n2:new-current-uuid",
		"n1 n2": "n3:adjust n1:adjust n2:adjust n1:new-current-uuid",
	} {
		synctest.Test(t, func(t *testing.T) {
			c := clustertest.WithDRBD(t, 3)
			defer c.Close()
			c.Spawn("three", "data")
			c.Must("PUT", "/v1/resource-definitions/data", v1.ResourceDefinitionModify{
				OverrideProps: map[string]string{"DrbdOptions/Net/allow-two-primaries": "yes"}})
			for node := range strings.FieldsSeq(primaries) {
				c.HoldOpen(node)
			}
			time.Sleep(time.Second) // simulated time
			steps := recordSteps(c, "set-gi", "adjust", "new-current-uuid")
			c.Must("POST", "/v1/resource-definitions/data/volume-definitions",
				map[string]any{"volume_definition": map[string]any{"size_kib": 8192}})
			if got := steps(); got != want {
				t.Errorf("the steps are %q, want %q", got, want)
			}
			if err := c.Node("n2").Machine.WriteContent("/dev/drbd1001", simhost.KeyUserData, "new"); err != nil {
				t.Fatal(err)
			}
			for _, node := range []string{"n1", "n2", "n3"} {
				if got := c.Node(node).DRBD.Inspect("data", 1).Data; got != "new" {
					t.Errorf("the disk of %s has %q", node, got)
				}
			}
		})
	}
}

// recordSteps records, for each command of the nodes, the first of the words that it contains.
func recordSteps(c *clustertest.Cluster, words ...string) func() string {
	var mu sync.Mutex
	var steps []string
	for n := range c.World().Nodes.All {
		node := n.Name
		c.Node(node).Machine.SetFaults(simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
			mu.Lock()
			defer mu.Unlock()
			if i := slices.IndexFunc(words, func(w string) bool { return slices.Contains(p.Cmd.Argv, w) }); i >= 0 {
				steps = append(steps, node+":"+words[i])
			}
			return simhost.Fault{}
		}))
	}
	return func() string {
		mu.Lock()
		defer mu.Unlock()
		return strings.Join(slices.Compact(slices.Clone(steps)), " ")
	}
}

func TestCreationWaitsForQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.AddNode("n4", 1<<20)
		writeAtOnce := func(node, resource string, create func()) {
			c.Network.Isolate(node)
			time.AfterFunc(3*time.Second, c.Network.HealAll)
			create()
			device := c.DevicePath(resource, node)
			if err := c.Node(node).Machine.WriteContent(device, simhost.KeyUserData, "x"); err != nil {
				t.Errorf("cannot write to %s on %s: %v", resource, node, err)
			}
		}
		writeAtOnce("n1", "data", func() { c.Spawn("three", "data") })
		c.Must("POST", "/v1/resource-definitions/data/snapshots", v1.Snapshot{Name: "snap"})
		writeAtOnce("n1", "copy", func() {
			c.Must("POST", "/v1/resource-definitions/data/snapshot-restore-resource/snap", c.NewRestoreTarget("copy"))
		})
		c.Register("n4")
		const makeAvailable = "/v1/resource-definitions/data/resources/n4/make-available"
		writeAtOnce("n4", "data", func() { c.Must("POST", makeAvailable, nil) })

		c.Network.Isolate("n4")
		time.Sleep(time.Second) // simulated time
		c.ExpectRejected("POST", makeAvailable, nil, "cannot be written yet")
	})
}

func zeroSlowly(_ context.Context, c hostio.Cmd) {
	if c.Argv[0] == "blkdiscard" {
		time.Sleep(3 * time.Minute) // simulated time
	}
}

func TestCreationWaitsForZeroing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 2)
		defer c.Close()
		c.WrapHost = func(_ *cluster.Node, h hostio.Host) hostio.Host {
			return hookedHost{h.(*simhost.Process), zeroSlowly}
		}
		createThickGroup(t, c)
		c.Spawn("thick", "data")
		c.WriteData("n1", "first")
		// The first node withdraws this volume while the second is zeroing.
		c.Must("POST", "/v1/resource-definitions/data/volume-definitions",
			map[string]any{"volume_definition": map[string]any{"size_kib": 8192}})
		if err := c.Node("n1").Machine.WriteContent("/dev/drbd1001", simhost.KeyUserData, "new"); err != nil {
			t.Fatal(err)
		}
	})
}

func createThickGroup(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	for _, name := range []string{"n1", "n2"} {
		n := c.Node(name)
		n.Stop()
		n.Machine.AddDisk("/dev/vdb", "b", 100<<30)
		if err := simhost.NewLVM(n.Machine).AddVG("vg", "/dev/vdb"); err != nil {
			t.Fatal(err)
		}
		n.Start(c.Logger())
		time.Sleep(time.Minute)
		c.Must("POST", "/v1/nodes/"+name+"/storage-pools", v1.StoragePool{StoragePoolName: "thick",
			ProviderKind: v1.ProviderKindLvm, Props: map[string]string{model.KeyPoolBacking: "vg"}})
	}
	c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{Name: "thick",
		SelectFilter: &v1.AutoSelectFilter{PlaceCount: new(v1.FlexInt(2)), StoragePool: "thick"}})
}

func TestAddedEncryptedVolumeIsSyncedOnlyOnRequest(t *testing.T) {
	for force, want := range map[string]string{"false": "n1:--clear-bitmap", "true": "n1:--force-resync"} {
		synctest.Test(t, func(t *testing.T) {
			c := clustertest.WithEncryptedPair(t)
			defer c.Close()
			c.Must("PUT", "/v1/resource-definitions/web",
				v1.ResourceDefinitionModify{OverrideProps: map[string]string{"DrbdOptions/ForceInitialSync": force}})
			steps := recordSteps(c, "--clear-bitmap", "--force-resync")
			rcs := c.Must("POST", "/v1/resource-definitions/web/volume-definitions",
				map[string]any{"volume_definition": map[string]any{"size_kib": 8192}})
			if got := steps(); got != want {
				t.Errorf("the steps are %q, want %q", got, want)
			}
			if force == "true" {
				clustertest.ExpectWarning(t, rcs, "cannot fail over")
			}
		})
	}
}

// hookedHost calls a function before each command.
type hookedHost struct {
	*simhost.Process
	before func(context.Context, hostio.Cmd)
}

func (h hookedHost) Run(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	if h.before(ctx, c); ctx.Err() != nil {
		return hostio.Result{}, ctx.Err()
	}
	return h.Process.Run(ctx, c)
}

// addVolumeUntil adds a volume while n1 is Primary. n1 hangs at the first command that contains a word.
func addVolumeUntil(c *clustertest.Cluster, word string) {
	reached := make(chan struct{})
	hang := func(ctx context.Context, cmd hostio.Cmd) {
		if slices.Contains(cmd.Argv, word) {
			close(reached)
			<-ctx.Done()
		}
	}
	c.WrapHost = func(_ *cluster.Node, h hostio.Host) hostio.Host { return hookedHost{h.(*simhost.Process), hang} }
	c.Reboot("n1")
	c.WrapHost = nil
	c.HoldOpen("n1")
	c.Must("POST", "/v1/resource-definitions/data/volume-definitions?wait=false",
		map[string]any{"volume_definition": map[string]any{"size_kib": 8192}})
	<-reached
}

func TestUnfinishedVolumeDoesNotBlockFailover(t *testing.T) {
	for name, tt := range map[string]struct {
		group, word, successor string
		losesController        bool
	}{
		"with the controller":        {"three", "create-md", "n2", true},
		"to a diskless node":         {"two", "create-md", "n3", true},
		"too few disks remain":       {"two", "create-md", "n2", false},
		"source was chosen":          {"three", "new-current-uuid", "n2", false},
		"source with the controller": {"two", "new-current-uuid", "n2", true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := clustertest.WithDRBD(t, 3)
				defer c.Close()
				placeOnFirstNodes(c, tt.group)
				addVolumeUntil(c, tt.word)
				if tt.losesController {
					c.StopController()
				}
				c.Node("n1").Stop()
				c.Node("n1").Machine.PowerLoss(0)
				time.Sleep(40 * time.Second) // simulated time
				c.HoldOpen(tt.successor)

				successor := c.Node(tt.successor)
				successor.Stop()
				successor.Start(c.Logger())
				time.Sleep(time.Minute)
				c.WriteData(tt.successor, "after the failover")

				c.Reboot("n1")
				if tt.losesController {
					c.StartController()
				}
				time.Sleep(2 * time.Minute)
				if err := successor.Machine.WriteContent("/dev/drbd1001", simhost.KeyUserData, "new"); err != nil {
					t.Fatal(err)
				}
				for _, node := range []string{"n1", "n2"} {
					for number, want := range []string{"after the failover", "new"} {
						if got := c.Node(node).DRBD.Inspect("data", number).Data; got != want {
							t.Errorf("volume %d on %s has %q, want %q", number, node, got, want)
						}
					}
				}
				c.ExpectAlerts()
			})
		})
	}
}

func placeOnFirstNodes(c *clustertest.Cluster, group string) {
	c.Must("POST", "/v1/resource-groups/"+group+"/spawn", map[string]any{
		"resource_definition_name": "data", "volume_sizes": []int{8192}, "definitions_only": true})
	for _, node := range []string{"n1", "n2", "n3"} {
		c.Must("POST", "/v1/resource-definitions/data/resources/"+node+"/make-available",
			map[string]any{"diskful": node != "n3" || group == "three"})
	}
}

func TestUnfinishedVolumeDoesNotHideTheData(t *testing.T) {
	const path = "/v1/resource-definitions/data"
	for name, use := range map[string]func(*testing.T, *clustertest.Cluster){
		"snapshot": func(_ *testing.T, c *clustertest.Cluster) {
			c.Must("POST", path+"/snapshots", v1.Snapshot{Name: "snap"})
			c.Must("POST", path+"/snapshot-restore-resource/snap", c.NewRestoreTarget("copy"))
			c.ExpectData("copy", "latest", "n2")
		},
		"snapshot during its deletion": func(_ *testing.T, c *clustertest.Cluster) {
			c.Must("DELETE", path+"/volume-definitions/1", nil)
			c.Must("POST", path+"/snapshots", v1.Snapshot{Name: "snap"})
			c.Must("POST", path+"/snapshot-restore-resource/snap", c.NewRestoreTarget("copy"))
			c.ExpectData("copy", "latest", "n2")
		},
		"clone": func(_ *testing.T, c *clustertest.Cluster) {
			c.Call("POST", path+"/clone", map[string]any{"name": "copy"})
			time.Sleep(time.Minute)
			c.ExpectData("copy", "latest", "n2")
		},
		"backup": func(_ *testing.T, c *clustertest.Cluster) {
			c.CreateS3Remote()
			c.BackUp(v1.BackupCreate{RscName: "data"})
			c.Must("POST", clustertest.BackupsPath+"/restore",
				v1.BackupRestore{SrcRscName: "data", TargetRscName: "copy", NodeName: "n2"})
			time.Sleep(time.Minute)
			c.ExpectData("copy", "latest", "n2")
		},
		"trash": func(_ *testing.T, c *clustertest.Cluster) {
			c.Must("DELETE", path, nil)
			c.Must("POST", "/v1/trash/data/restore", v1.TrashRestore{ResourceName: "copy"})
			c.ExpectData("copy", "latest", "n2")
		},
		"deferred deletion": func(_ *testing.T, c *clustertest.Cluster) {
			c.Must("DELETE", path+"/resources/n2", nil)
			c.Reboot("n1")
			c.ExpectReads("latest", "n1")
		},
		"health": func(t *testing.T, c *clustertest.Cluster) {
			if alert, found := c.AlertAbout("No replica"); found {
				t.Errorf("false alert: %+v", alert)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := clustertest.WithDRBD(t, 3)
				defer c.Close()
				placeOnFirstNodes(c, "two")
				c.Node("n1").Stop()
				c.Node("n1").Machine.PowerLoss(0)
				time.Sleep(time.Minute) // simulated time
				c.ExpectRejected("POST", path+"/volume-definitions",
					map[string]any{"volume_definition": map[string]any{"size_kib": 8192}}, "cannot be written yet")
				c.WriteData("n2", "latest")
				time.Sleep(time.Minute)
				use(t, c)
			})
		})
	}
}

func TestAdditionStartsOverIfThePrimaryLosesAPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDisklessReplica(t, "n3")
		defer c.Close()
		cutLink := func(_ context.Context, cmd hostio.Cmd) {
			if slices.Contains(cmd.Argv, "create-md") {
				c.Network.Isolate("n3")
				time.Sleep(time.Second) // simulated time
			}
		}
		c.WrapHost = func(_ *cluster.Node, h hostio.Host) hostio.Host {
			return hookedHost{h.(*simhost.Process), cutLink}
		}
		c.Reboot("n2")
		c.HoldOpen("n1")
		c.ExpectRejected("POST", "/v1/resource-definitions/data/volume-definitions",
			v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 4096}}, "cannot be written yet")
		time.Sleep(time.Minute) // simulated time
		for _, node := range []string{"n1", "n2", "n3"} {
			if got := c.Node(node).DRBD.Inspect("data", 1); got.Path != "" {
				t.Errorf("%s has the volume: %+v", node, got)
			}
		}
		c.WriteData("n1", "written")
		c.Network.HealAll()
		time.Sleep(time.Minute)
		if err := c.Node("n1").Machine.WriteContent("/dev/drbd1001", simhost.KeyUserData, "new"); err != nil {
			t.Fatal(err)
		}
		if got := c.Node("n2").DRBD.Inspect("data", 1).Data; got != "new" {
			t.Errorf("the disk of n2 has %q", got)
		}
	})
}

func TestAdditionStartsOverIfItsSourceReturnsUnconnected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		placeOnFirstNodes(c, "three")
		addVolumeUntil(c, "new-current-uuid")
		c.Node("n1").Stop()
		c.Node("n1").Machine.PowerLoss(0)
		time.Sleep(40 * time.Second) // simulated time
		c.HoldOpen("n2")
		c.Network.Isolate("n1") // real DRBD refuses the connection, because the volumes differ
		c.Reboot("n1")
		time.Sleep(time.Minute)
		for _, node := range []string{"n1", "n2", "n3"} {
			if got := c.Node(node).DRBD.Inspect("data", 1); got.Path != "" {
				t.Errorf("%s has the volume: %+v", node, got)
			}
		}
		c.Network.HealAll()
		time.Sleep(time.Minute)
		if err := c.Node("n2").Machine.WriteContent("/dev/drbd1001", simhost.KeyUserData, "new"); err != nil {
			t.Fatal(err)
		}
		if got := c.Node("n1").DRBD.Inspect("data", 1).Data; got != "new" {
			t.Errorf("the disk of n1 has %q", got)
		}
	})
}

func TestWithdrawnVolumeBecomesTheOnlyOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		placeOnFirstNodes(c, "two")
		c.Node("n2").Machine.Fill("/pool", 0)
		c.Call("POST", dataPath+"/volume-definitions?wait=5s",
			map[string]any{"volume_definition": map[string]any{"size_kib": 8192}})
		c.Node("n1").Disconnect()
		time.Sleep(time.Minute) // simulated time; the controller does not learn of the withdrawal
		// The deletion is refused while n1 can write.
		c.Network.Isolate("n1")
		time.Sleep(time.Minute) // simulated time
		// The response is an error if n2 has already reported its full pool again.
		c.Call("DELETE", dataPath+"/volume-definitions/0?wait=false", nil)
		time.Sleep(2 * time.Minute) // simulated time
		c.Network.HealAll()
		c.Node("n2").Machine.Fill("/pool", 32<<30)
		c.Node("n1").AllowConnections()
		time.Sleep(20 * time.Minute)
		if err := c.Node("n1").Machine.WriteContent("/dev/drbd1000", simhost.KeyUserData, "old"); err == nil {
			t.Fatal("the deleted volume still exists")
		}
		if err := c.Node("n1").Machine.WriteContent("/dev/drbd1001", simhost.KeyUserData, "new"); err != nil {
			t.Fatal(err)
		}
		if got := c.Node("n2").DRBD.Inspect("data", 1).Data; got != "new" {
			t.Errorf("the disk of n2 has %q", got)
		}
		c.ExpectAlerts()
	})
}
