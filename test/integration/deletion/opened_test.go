package deletion_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const aa = "/v1/resource-definitions/aa"

// race calls a function when a set of instructions is on its way to a node.
type race struct {
	*clustertest.Cluster
	t    *testing.T
	hook atomic.Pointer[func(wire.Set)]
	// deaf is a node that stays online, but never works on its instructions.
	deaf atomic.Pointer[cluster.Node]
}

type racingPeer struct {
	link.Peer
	race *race
	node *cluster.Node
}

func (p racingPeer) Apply(ctx context.Context, set wire.Set) (wire.SetResponse, error) {
	if hook := p.race.hook.Load(); hook != nil {
		(*hook)(set)
	}
	if p.race.deaf.Load() == p.node {
		set.Resources = nil
	}
	return p.Peer.Apply(ctx, set)
}

// newRace creates resource "aa" with two volumes and a disk on each of the nodes, in a cluster of three.
func newRace(t *testing.T, stack []v1.LayerType, nodes ...string) *race {
	return newRaceIn(t, "", stack, nodes...)
}

// newRaceIn is like newRace, but has two nodes with the given kind of pool, unless that is empty.
func newRaceIn(t *testing.T, kind v1.ProviderKind, stack []v1.LayerType, nodes ...string) *race {
	c := &race{Cluster: clustertest.New(t), t: t}
	c.WrapLink = func(n *cluster.Node, p link.Peer) link.Peer { return racingPeer{p, c, n} }
	if kind == "" {
		c.StartWithDRBD(3)
	} else {
		c.StartWithDRBD(2)
	}
	c.Must("POST", "/v1/encryption/passphrase", v1.PassPhraseCreate{NewPassphrase: "hush"})
	c.setTrash("0")
	pool := "pool"
	if kind != "" {
		c.CreatePair(kind, nil)
		pool = clustertest.PairPool
	}
	c.DefineResource("aa", nil)
	c.Must("POST", aa+"/volume-definitions",
		v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 65536}})
	var replicas []v1.ResourceCreate
	for _, node := range nodes {
		r := clustertest.ReplicaRequest(node, pool)
		r.LayerList = stack
		replicas = append(replicas, r)
	}
	c.Must("POST", aa+"/resources", replicas)
	time.Sleep(time.Minute) // simulated time
	return c
}

func (c *race) setTrash(hours string) {
	c.Must("POST", "/v1/controller/properties",
		v1.ControllerPropsModify{OverrideProps: map[string]string{"Holdfast/TrashRetentionHours": hours}})
}

// devices returns the devices of both volumes on a node.
func (c *race) devices(node string) (paths []string) {
	for _, r := range cluster.Get[[]v1.ResourceWithVolumes](c, "/v1/view/resources?resources=aa&nodes="+node) {
		for _, v := range r.Volumes {
			paths = append(paths, v.DevicePath)
		}
	}
	return paths
}

func (c *race) write(node, device, text string) {
	m := c.Node(node).Machine
	if err := errors.Join(m.HoldOpen(device), m.WriteContent(device, simhost.KeyUserData, text)); err != nil {
		c.t.Error(err)
	}
}

func (c *race) release(node, device string) {
	time.Sleep(time.Minute) // simulated time
	if err := c.Node(node).Machine.Release(device); err != nil {
		c.t.Fatal(err)
	}
	time.Sleep(15 * time.Minute) // simulated time
}

// fill writes "early" to both volumes on the nodes.
func (c *race) fill(nodes ...string) {
	for _, node := range nodes {
		for _, device := range c.devices(node) {
			c.write(node, device, "early")
			c.release(node, device)
		}
	}
}

func (c *race) expect(node string, want ...string) {
	c.t.Helper()
	var got []string
	for _, device := range c.devices(node) {
		got = append(got, c.Node(node).Machine.ReadContent(device, simhost.KeyUserData))
	}
	if !slices.Equal(got, want) {
		c.t.Errorf("the volumes on %s hold %q, want %q", node, got, want)
	}
}

// deleteWhileOpening writes "late" to volume 0 on a node just before the first node hears of the deletion.
func (c *race) deleteWhileOpening(method, path, node, device string) {
	c.t.Helper()
	open := sync.OnceFunc(func() { c.write(node, device, "late") })
	c.hook.Store(new(func(set wire.Set) {
		if slices.ContainsFunc(set.Resources, func(r wire.Resource) bool {
			return r.Inactive || slices.ContainsFunc(r.Volumes, func(v wire.Volume) bool { return v.Delete || v.Stop })
		}) {
			open()
		}
	}))
	c.ExpectRejected(method, path, nil, "opened on node '"+node+"'")
	c.hook.Store(nil)
	c.release(node, device)
}

func TestDeletionFailsIfAReplicaIsOpenedLate(t *testing.T) {
	for name, tc := range map[string]struct{ method, path, node, trash string }{
		"definition":            {"DELETE", aa, "n1", "0"},
		"definition with trash": {"DELETE", aa, "n1", "24"},
		"on the tiebreaker":     {"DELETE", aa, "n3", "0"},
		"all replicas":          {"DELETE", aa + "/resources", "n2", "24"},
		"volume":                {"DELETE", aa + "/volume-definitions/0", "n1", "0"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newRace(t, nil, "n1", "n2")
				defer c.Close()
				c.setTrash(tc.trash)
				c.fill("n1")
				disks := c.DiskStates("aa")
				c.deleteWhileOpening(tc.method, tc.path, tc.node, c.devices(tc.node)[0])
				c.AwaitDisks("aa", disks)
				for _, node := range []string{"n1", "n2", "n3"} {
					c.expect(node, "late", "early")
				}
				if n := c.World().Trash.Len(); n > 0 {
					t.Errorf("the trash has %d entries", n)
				}
				c.Must(tc.method, tc.path, nil)
				if left := c.devices("n1"); len(left) > 1 {
					t.Errorf("the repeated deletion has left %q", left)
				}
			})
		})
	}
}

func TestDeletionOfTheLastReplicaFailsIfItIsOpenedLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newRace(t, nil, "n1")
		defer c.Close()
		c.fill("n1")
		c.deleteWhileOpening("DELETE", aa+"/resources/n1", "n1", c.devices("n1")[0])
		c.expect("n1", "late", "early")
	})
}

func TestDeletionFailsIfAnUnreplicatedVolumeIsOpenedLate(t *testing.T) {
	plain := []v1.LayerType{v1.LayerTypeStorage}
	for name, tc := range map[string]struct {
		kind  v1.ProviderKind
		stack []v1.LayerType
	}{
		"file": {"", plain}, "LVM": {v1.ProviderKindLvmThin, plain}, "ZFS": {v1.ProviderKindZfsThin, plain},
		"LUKS": {"", []v1.LayerType{v1.LayerTypeLuks, v1.LayerTypeStorage}},
	} {
		t.Run(name, func(t *testing.T) {
			for _, path := range []string{aa, aa + "/volume-definitions/0"} {
				synctest.Test(t, func(t *testing.T) {
					c := newRaceIn(t, tc.kind, tc.stack, "n1", "n2")
					defer c.Close()
					c.fill("n1", "n2")
					c.deleteWhileOpening("DELETE", path, "n1", c.devices("n1")[0])
					c.expect("n1", "late", "early")
					c.expect("n2", "early", "early")
					c.Must("DELETE", path, nil)
				})
			}
		})
	}
}

// A single device needs no agreement among nodes, so its node gets the grant at once and refuses.
func TestDeletionFailsIfTheOnlyDeviceIsOpenedLate(t *testing.T) {
	for _, kind := range []v1.ProviderKind{v1.ProviderKindLvmThin, v1.ProviderKindZfsThin} {
		for _, hours := range []string{"0", "24"} {
			synctest.Test(t, func(t *testing.T) {
				c := newRaceIn(t, kind, []v1.LayerType{v1.LayerTypeStorage}, "n1")
				defer c.Close()
				c.setTrash(hours)
				c.Must("DELETE", aa+"/volume-definitions/1", nil)
				c.deleteWhileOpening("DELETE", aa, "n1", c.devices("n1")[0])
				c.expect("n1", "late")
			})
		}
	}
}

func TestDeletionFailsIfANodeWithoutSatelliteUsesTheResource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newRace(t, nil, "n1", "n2", "n3")
		defer c.Close()
		c.fill("n1")
		device := c.devices("n3")[0]
		c.Node("n3").Stop()
		time.Sleep(time.Minute) // simulated time
		c.deleteWhileOpening("DELETE", aa, "n3", device)
		c.write("n3", device, "later")
		time.Sleep(time.Minute) // simulated time
		c.ExpectRejected("DELETE", aa, nil, "'n3'")
		c.ExpectRejected("DELETE", aa+"/volume-definitions/0", nil, "'n3'")
		c.release("n3", device)
		c.expect("n1", "later", "early")
	})
}

// Without quorum, a node can open its disk after the others have deleted theirs.
func TestNodeThatReturnsWithAnOpenDeviceKeepsItsDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newRace(t, nil, "n1", "n2")
		defer c.Close()
		c.Must("PUT", aa, v1.ResourceDefinitionModify{OverrideProps: map[string]string{
			"DrbdOptions/Resource/quorum": "off", "DrbdOptions/auto-add-quorum-tiebreaker": "false"}})
		c.fill("n1")
		device := c.devices("n2")[0]
		c.Node("n2").Stop()
		time.Sleep(time.Minute) // simulated time
		c.Must("DELETE", aa, nil)
		if _, remains := c.World().Resources.Get("aa", "n1"); remains {
			t.Error("the online node has not deleted its replica")
		}
		c.write("n2", device, "late")
		c.Node("n2").Start(c.Logger())
		c.release("n2", device)
		c.Must("POST", aa+"/resources", []v1.ResourceCreate{clustertest.ReplicaRequest("n1", "pool")})
		c.AwaitDisks("aa", map[string]string{"n1": "UpToDate", "n2": "UpToDate"})
		c.expect("n1", "late", "early")
	})
}

func TestVolumeCannotBeOpenedOnceItsDeletionIsGranted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newRace(t, nil, "n1", "n2")
		defer c.Close()
		devices := c.devices("n1")
		c.hook.Store(new(func(set wire.Set) {
			isGranted := slices.ContainsFunc(set.Resources, func(r wire.Resource) bool { return r.Volumes[0].Delete })
			if isGranted && c.Node("n1").Machine.WriteContent(devices[0], simhost.KeyUserData, "late") == nil {
				t.Error("a write has succeeded")
			}
		}))
		c.Must("DELETE", aa+"/volume-definitions/0", nil)
		c.hook.Store(nil)
		c.write("n1", devices[1], "usable")
	})
}

func TestHangingNodeDoesNotBlockTheOtherVolumes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newRace(t, nil, "n1", "n2")
		defer c.Close()
		device := c.devices("n1")[1]
		c.deaf.Store(c.Node("n3"))
		c.Call("DELETE", aa+"/volume-definitions/0?wait=1s", nil)
		time.Sleep(3 * time.Minute) // simulated time
		c.write("n1", device, "usable")
	})
}

// Commands take no simulated time, so any that passes is spent on waiting for a retry.
func TestStopDoesNotDelayADeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newRaceIn(t, v1.ProviderKindLvmThin, nil, "n1", "n2")
		defer c.Close()
		start := time.Now()
		c.Must("DELETE", aa, nil)
		if waited := time.Since(start); waited >= time.Second {
			t.Errorf("the deletion has waited for %s", waited)
		}
	})
}

func TestBriefOpeningDoesNotCancelTheDeletionOfAPlainVolume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newRace(t, []v1.LayerType{v1.LayerTypeStorage}, "n1", "n2")
		defer c.Close()
		device, once := c.devices("n1")[0], sync.Once{}
		c.hook.Store(new(func(set wire.Set) {
			if slices.ContainsFunc(set.Resources, func(r wire.Resource) bool { return r.Inactive }) {
				once.Do(func() {
					if err := c.Node("n1").Machine.HoldOpen(device); err != nil {
						t.Error(err)
					}
					time.AfterFunc(time.Second, func() { _ = c.Node("n1").Machine.Release(device) })
				})
			}
		}))
		c.Must("DELETE", aa, nil)
	})
}
