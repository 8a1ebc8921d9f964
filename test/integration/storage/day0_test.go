package storage_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// keyUntracked is content that is written below DRBD, so that only a full sync copies it.
const keyUntracked = "untracked"

type day0Fixture struct {
	*clustertest.Cluster
	t *testing.T
}

type untrackingSatellite struct{ link.Peer }

func (p untrackingSatellite) Hello(ctx context.Context, h wire.Hello) (wire.Welcome, error) {
	w, err := p.Peer.Hello(ctx, h)
	w.CanTrackWrites = false
	return w, err
}

// runDay0 runs a test with the empty definition "web" and four nodes with LVM thin. The satellite of n4 is too old.
func runDay0(t *testing.T, test func(c day0Fixture)) {
	synctest.Test(t, func(t *testing.T) {
		c := day0Fixture{clustertest.New(t), t}
		c.WrapLink = func(n *cluster.Node, p link.Peer) link.Peer {
			if n.Name == "n4" {
				return untrackingSatellite{p}
			}
			return p
		}
		c.Network = simhost.NewNetwork()
		nodes := []string{"n1", "n2", "n3", "n4"}
		for _, name := range nodes {
			n := c.AddNode(name, 64<<20)
			n.Stop()
			n.Machine.AddDisk("/dev/vdb", "b", 64<<30)
			lvm := simhost.NewLVM(n.Machine)
			lvm.AddThinDump()
			if lvm.AddVG("vg", "/dev/vdb") != nil || lvm.AddThinPool("vg", "thin") != nil {
				t.Fatal("cannot create the thin pool")
			}
			n.Start(c.Logger())
		}
		c.StartController()
		defer c.Close()
		for _, name := range nodes {
			c.CreateNode(name)
			c.Must("POST", "/v1/nodes/"+name+"/storage-pools", v1.StoragePool{StoragePoolName: "thin",
				ProviderKind: v1.ProviderKindLvmThin, Props: map[string]string{model.KeyPoolBacking: "vg/thin"}})
		}
		c.DefineResource("web", nil)
		test(c)
	})
}

func (c day0Fixture) create(resource string, nodes ...string) {
	c.t.Helper()
	var body []v1.ResourceCreate
	for _, n := range nodes {
		body = append(body, clustertest.ReplicaRequest(n, "thin"))
	}
	c.Must("POST", "/v1/resource-definitions/"+resource+"/resources", body)
	time.Sleep(time.Minute) // simulated time
}

func (c day0Fixture) setProp(key, value string) {
	c.t.Helper()
	change := v1.ResourceDefinitionModify{}
	if value == "" {
		change.DeleteProps = []string{key}
	} else {
		change.OverrideProps = map[string]string{key: value}
	}
	c.Must("PUT", "/v1/resource-definitions/web", change)
}

// expectSync adds a disk on target, and checks its data and whether it has received all blocks of the sources.
func (c day0Fixture) expectSync(resource, target string, wantFull bool, sources ...string) {
	c.t.Helper()
	disk := "/dev/vg/" + resource + "_00000"
	for _, n := range sources {
		if err := c.Node(n).Machine.WriteContent(disk, keyUntracked, "x"); err != nil {
			c.t.Fatal(err)
		}
	}
	c.create(resource, target)
	m := c.Node(target).Machine
	if state, data := c.DiskStates(resource)[target], m.ReadContent(disk, simhost.KeyUserData); data != "data" ||
		state != "UpToDate" {
		c.t.Fatalf("the disk on %s is %s, and holds %q", target, state, data)
	}
	if isFull := m.ReadContent(disk, keyUntracked) != ""; isFull != wantFull {
		c.t.Errorf("%s has received a full sync: %t, want %t", target, isFull, wantFull)
	}
}

func TestDay0SyncFromDiskToDisk(t *testing.T) {
	runDay0(t, func(c day0Fixture) {
		c.create("web", "n1", "n2")
		c.WriteData("n1", "data")
		c.expectSync("web", "n3", false, "n1", "n2") // a former tiebreaker
		for _, n := range []string{"n1", "n2"} {
			c.Must("PUT", webReplicas+"/"+n+"/toggle-disk/diskless", nil)
			time.Sleep(time.Minute)
		}
		c.expectSync("web", "n1", false, "n3")
	})
}

func TestDay0SyncFromDiskWhoseSyncWasInterrupted(t *testing.T) {
	runDay0(t, func(c day0Fixture) {
		c.create("web", "n1")
		c.WriteData("n1", "data")
		c.Network.HoldResync(true)
		c.create("web", "n2")
		c.PowerOff("n2")
		c.Network.HoldResync(false)
		c.PowerOn("n2")
		time.Sleep(time.Minute)
		c.Must("PUT", webReplicas+"/n1/toggle-disk/diskless", nil)
		time.Sleep(time.Minute)
		c.expectSync("web", "n1", false, "n2")
	})
}

func TestDay0SyncAfterRestore(t *testing.T) {
	runDay0(t, func(c day0Fixture) {
		c.create("web", "n1")
		c.WriteData("n1", "data")
		c.Must("POST", "/v1/resource-definitions/web/snapshots", v1.Snapshot{Name: "snap"})
		restore := c.NewRestoreTarget("copy")
		c.Must("POST", "/v1/resource-definitions/web/snapshot-restore-volume-definition/snap", restore)
		c.Must("POST", "/v1/resource-definitions/web/snapshot-restore-resource/snap", restore)
		time.Sleep(time.Minute)
		c.expectSync("copy", "n2", false, "n1")
	})
}

func TestFullSyncWithoutProof(t *testing.T) {
	temporarily := func(key, value string) func(day0Fixture) {
		return func(c day0Fixture) {
			c.create("web", "n1")
			c.setProp(key, value)
			c.setProp(key, "")
		}
	}
	for name, prepare := range map[string]func(day0Fixture){
		"no activity log":  temporarily("DrbdOptions/Disk/al-updates", "no"),
		"resync checksums": temporarily("DrbdOptions/Net/csums-alg", "sha1"),
		"old satellite":    func(c day0Fixture) { c.create("web", "n1", "n4") },
		"forced": func(c day0Fixture) {
			c.create("web", "n1")
			c.setProp("DrbdOptions/ForceInitialSync", "True")
		},
		"new generation": func(c day0Fixture) {
			c.create("web", "n1")
			c.Must("PUT", "/v1/resource-definitions/web/volume-definitions/0",
				v1.VolumeDefinitionModify{OverrideProps: map[string]string{"DrbdCurrentGi": "1234567812345678"}})
		},
		"offline during a removal": func(c day0Fixture) {
			c.create("web", "n1", "n2", "n3")
			c.PowerOff("n1")
			c.Must("PUT", webReplicas+"/n2/toggle-disk/diskless", nil)
			time.Sleep(time.Minute)
			c.PowerOn("n1")
			time.Sleep(time.Minute)
		},
		"detached during a removal": func(c day0Fixture) {
			c.create("web", "n1", "n2", "n3")
			c.Node("n1").DRBD.FailDisk("web", 0)
			c.WriteData("n1", "data")
			time.Sleep(time.Minute)
			c.Must("PUT", webReplicas+"/n2/toggle-disk/diskless", nil)
			time.Sleep(time.Minute)
			if r, _ := c.World().Resources.Get("web", "n1"); r.Volumes[0].Day0Bitmap {
				c.t.Error("the controller still counts on the bitmap of the detached disk")
			}
			c.Must("PUT", webReplicas+"/n1", v1.ResourceModify{DeleteProps: []string{"DrbdOptions/SkipDisk"}})
			time.Sleep(time.Minute)
		},
		"old module": func(c day0Fixture) {
			c.create("web", "n1")
			c.PowerOff("n1")
			c.Node("n1").DRBD.Kernel = "9.2.13"
			c.PowerOn("n1")
			time.Sleep(time.Minute)
		},
		"started at boot by another service": func(c day0Fixture) {
			c.create("web", "n1")
			c.Node("n1").Stop()
			const wants = "/etc/systemd/system/multi-user.target.wants"
			c.Node("n1").Machine.MakeDir(wants)
			if err := c.Node("n1").Machine.AddForeignFileWithData(wants+"/drbd.service", nil); err != nil {
				c.t.Fatal(err)
			}
			c.Node("n1").Start(c.Logger())
			time.Sleep(time.Minute)
		},
		"allocation unknown after a power cut": func(c day0Fixture) {
			c.create("web", "n1")
			c.PowerOff("n1")
			c.Node("n1").Machine.SetFaults(clustertest.FailCommands("thin_dump"))
			c.PowerOn("n1")
			time.Sleep(time.Minute)
		},
		"no spare slot": func(c day0Fixture) {
			c.setProp("PeerSlotsNewResource", "1")
			c.create("web", "n1")
		},
		"node ID 0": func(c day0Fixture) {
			first := clustertest.ReplicaRequest("n1", "thin")
			first.DRBDNodeID = new(int32)
			c.Must("POST", webReplicas, []v1.ResourceCreate{first})
		},
	} {
		t.Run(name, func(t *testing.T) {
			runDay0(t, func(c day0Fixture) {
				prepare(c)
				c.WriteData("n1", "data")
				sources := []string{"n1"}
				for _, n := range []string{"n3", "n4"} {
					if c.DiskStates("web")[n] == "UpToDate" {
						sources = append(sources, n)
					}
				}
				c.expectSync("web", "n2", true, sources...)
			})
		})
	}
}

func TestDay0NodeIDStaysUnused(t *testing.T) {
	runDay0(t, func(c day0Fixture) {
		c.create("web", "n1")
		second := clustertest.ReplicaRequest("n2", "thin")
		second.DRBDNodeID = new(int32)
		c.ExpectActionableError("POST", webReplicas, []v1.ResourceCreate{second}, "track the blocks")
	})
}

// A power cut during a resize leaves the activity log disabled and the bitmap half written.
func TestDay0BitmapIsWithdrawnAfterCrashDuringResize(t *testing.T) {
	runDay0(t, func(c day0Fixture) {
		c.create("web", "n1")
		c.WriteData("n1", "data")
		c.Node("n1").DRBD.InterruptResize("web", 0)
		c.PowerOff("n1")
		c.PowerOn("n1")
		time.Sleep(time.Minute)
		if r, _ := c.World().Resources.Get("web", "n1"); r.Volumes[0].Day0Bitmap {
			t.Error("the controller still counts on the bitmap")
		}
		c.expectSync("web", "n2", true, "n1")
	})
}

func TestDay0BitmapIsCompletedAfterPowerCut(t *testing.T) {
	for name, isInUse := range map[string]bool{"unused": false, "in use": true} {
		t.Run(name, func(t *testing.T) {
			runDay0(t, func(c day0Fixture) {
				c.create("web", "n1")
				c.WriteData("n1", "data")
				if isInUse {
					c.HoldOpen("n1")
				}
				c.Node("n1").DRBD.LoseDay0Marks("web", 0)
				c.PowerOff("n1")
				c.PowerOn("n1")
				time.Sleep(time.Minute)
				c.expectSync("web", "n2", false, "n1")
			})
		})
	}
}

func TestExplainPredictsTheFirstSync(t *testing.T) {
	runDay0(t, func(c day0Fixture) {
		expect := func(want string) {
			t.Helper()
			text := fmt.Sprint(cluster.Get[[]v1.Explanation](c, "/v1/explain/resources/web"))
			if !strings.Contains(text, want) {
				c.t.Errorf("%q is missing in %s", want, text)
			}
		}
		c.create("web", "n1", "n2")
		c.WriteData("n1", "data")
		c.setProp("DrbdOptions/ForceInitialSync", "true")
		expect("full (all blocks)")
		c.setProp("DrbdOptions/ForceInitialSync", "")
		expect("short in some storage pools, such as n3/thin; full in others, such as n4/thin")
		c.expectSync("web", "n3", false, "n1", "n2")
		expect("full (all blocks)")
		c.expectSync("web", "n4", true, "n1", "n2", "n3")
	})
}
