package snapshot_test

import (
	"context"
	"errors"
	"slices"
	"strings"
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

// opener opens a device at the last moment: when the first instruction that matches is on its way to a node.
type opener struct {
	link.Peer
	trap *atomic.Pointer[trap]
}

type trap struct {
	matches func(wire.Resource) bool
	open    func()
}

func (o opener) Apply(ctx context.Context, set wire.Set) (wire.SetResponse, error) {
	if t := o.trap.Load(); t != nil && slices.ContainsFunc(set.Resources, t.matches) {
		t.open()
	}
	return o.Peer.Apply(ctx, set)
}

// rollBackWhileOpening rolls "aa" back while a process opens its volume 0 on a node and writes "late" to it.
func rollBackWhileOpening(
	t *testing.T, c *clustertest.Cluster, set *atomic.Pointer[trap], node string, matches func(wire.Resource) bool,
) {
	t.Helper()
	m, device := c.Node(node).Machine, c.DevicePath("aa", node)
	set.Store(&trap{matches, sync.OnceFunc(func() {
		if err := errors.Join(m.HoldOpen(device), m.WriteContent(device, simhost.KeyUserData, "late")); err != nil {
			t.Error(err)
		}
	})})
	c.ExpectRejected("POST", rollbackAA+"s1", nil, "opened on node '"+node+"'")
	set.Store(nil)
	time.Sleep(time.Minute) // simulated time
	if err := m.Release(device); err != nil {
		t.Fatal(err)
	}
	time.Sleep(15 * time.Minute) // simulated time
	if d, _ := c.World().Definitions.Get("aa"); d.Rollback != nil || d.Deleting != nil {
		t.Errorf("the rollback has not ended: %+v", d.Rollback)
	}
}

func TestRollbackFailsIfAReplicaIsOpenedLate(t *testing.T) {
	for _, node := range []string{"n1", "n3"} {
		t.Run(node, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var set atomic.Pointer[trap]
				c := clustertest.NewSnapshotFixture(t, func(_ *cluster.Node, p link.Peer) link.Peer {
					return opener{p, &set}
				})
				defer c.Close()
				c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
				rollBackWhileOpening(t, c, &set, node, func(r wire.Resource) bool {
					return r.Name == "aa" && (r.Inactive || r.Delete)
				})
				c.AwaitDisks("aa", healthyDisks)
				c.ExpectData("aa", "late", "n1", "n2", "n3")
				if got := remainingSnapshots(t, c, "aa"); got != "s1" {
					t.Errorf("the snapshots are %s", got)
				}
				c.Must("POST", rollbackAA+"s1", nil)
				c.AwaitDisks("aa", healthyDisks)
				c.ExpectData("aa", "before", "n1", "n2", "n3")
			})
		})
	}
}

func TestRollbackIsRefusedWhileANodeWithoutSatelliteIsConnected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewSnapshotFixture(t, nil)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		c.Node("n3").Stop()
		time.Sleep(time.Minute) // simulated time
		c.ExpectRejected("POST", rollbackAA+"s1", nil, "'n3' is offline")
		c.WriteData("n3", "late")
		c.ExpectData("aa", "late", "n1", "n2")
	})
}

func TestRollbackFailsIfAnEncryptedVolumeIsOpenedLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var set atomic.Pointer[trap]
		c := clustertest.New(t)
		c.WrapLink = func(_ *cluster.Node, p link.Peer) link.Peer { return opener{p, &set} }
		c.StartWithDRBD(1)
		defer c.Close()
		c.Must("POST", "/v1/encryption/passphrase", v1.PassPhraseCreate{NewPassphrase: "hush"})
		c.DefineResource("aa", nil)
		encrypted := clustertest.ReplicaRequest("n1", "pool")
		encrypted.LayerList = []v1.LayerType{v1.LayerTypeLuks, v1.LayerTypeStorage}
		c.Must("POST", "/v1/resource-definitions/aa/resources", []v1.ResourceCreate{encrypted})
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		rollBackWhileOpening(t, c, &set, "n1", func(r wire.Resource) bool {
			return r.Name == "aa" && (r.Inactive || r.Delete)
		})
		c.ExpectData("aa", "late", "n1")
	})
}

// unstoppable keeps the devices until they are deleted, as ZFS and earlier satellites do.
type unstoppable struct{ link.Peer }

func (p unstoppable) Apply(ctx context.Context, set wire.Set) (wire.SetResponse, error) {
	set.Resources = slices.Clone(set.Resources)
	for i := range set.Resources {
		r := &set.Resources[i]
		r.Volumes = slices.Clone(r.Volumes)
		for j := range r.Volumes {
			r.Volumes[j].Stop = false
		}
	}
	return p.Peer.Apply(ctx, set)
}

// The disk on n2, and volume 1 on n1, are deleted before n1 refuses to delete volume 0.
func TestRollbackFailsIfAPlainVolumeIsOpenedLate(t *testing.T) {
	for name, matches := range map[string]func(wire.Resource) bool{
		"while stopping": func(r wire.Resource) bool { return r.Name == "aa" && (r.Inactive || r.Delete) },
		"while deleting": func(r wire.Resource) bool { return r.Name == "aa" && r.Delete },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var set atomic.Pointer[trap]
				c := clustertest.New(t)
				c.WrapLink = func(_ *cluster.Node, p link.Peer) link.Peer {
					if name == "while deleting" {
						p = unstoppable{p}
					}
					return opener{p, &set}
				}
				c.StartWithDRBD(2)
				defer c.Close()
				const aa = "/v1/resource-definitions/aa"
				c.DefineResource("aa", nil)
				c.Must("POST", aa+"/volume-definitions",
					v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 4096}})
				for _, node := range []string{"n1", "n2"} {
					plain := clustertest.ReplicaRequest(node, "pool")
					plain.LayerList = []v1.LayerType{v1.LayerTypeStorage}
					c.Must("POST", aa+"/resources", []v1.ResourceCreate{plain})
				}
				c.Must("POST", aa+"/snapshots", v1.Snapshot{Name: "s1"})
				for _, device := range plainDevices(c) {
					if err := device.WriteContent(device.path, simhost.KeyUserData, "current"); err != nil {
						t.Fatal(err)
					}
				}
				rollBackWhileOpening(t, c, &set, "n1", matches)
				var got []string
				for _, device := range plainDevices(c) {
					got = append(got, device.ReadContent(device.path, simhost.KeyUserData))
				}
				if strings.Join(got, " ") != "late current current current" {
					t.Errorf("the volumes hold %q", got)
				}
			})
		})
	}
}

type plainDevice struct {
	*simhost.Machine
	path string
}

func plainDevices(c *clustertest.Cluster) (out []plainDevice) {
	for _, r := range cluster.Get[[]v1.ResourceWithVolumes](c, "/v1/view/resources?resources=aa") {
		for _, v := range r.Volumes {
			out = append(out, plainDevice{c.Node(r.NodeName).Machine, v.DevicePath})
		}
	}
	return out
}

// A change of a node does not touch its unreplicated resources, and no report follows it.
func TestRollbackOfAPlainVolumeContinuesWithoutALostNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t)
		c.WrapLink = func(n *cluster.Node, p link.Peer) link.Peer { return lostAtStop{p, n} }
		c.StartWithDRBD(2)
		defer c.Close()
		c.DefineResource("aa", nil)
		for _, node := range []string{"n1", "n2"} {
			plain := clustertest.ReplicaRequest(node, "pool")
			plain.LayerList = []v1.LayerType{v1.LayerTypeStorage}
			c.Must("POST", "/v1/resource-definitions/aa/resources", []v1.ResourceCreate{plain})
		}
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		c.Call("POST", rollbackAA+"s1?wait=1s", nil)
		time.Sleep(time.Minute) // simulated time
		if d, _ := c.World().Definitions.Get("aa"); d.Rollback != nil && d.Rollback.Stopping {
			t.Error("the rollback still waits for the lost node")
		}
	})
}

// lostAtStop loses n2 while it is asked to take a resource down, after the other node has done so.
type lostAtStop struct {
	link.Peer
	node *cluster.Node
}

func (p lostAtStop) Apply(ctx context.Context, set wire.Set) (wire.SetResponse, error) {
	if p.node.Name == "n2" && slices.ContainsFunc(set.Resources, func(r wire.Resource) bool { return r.Inactive }) {
		time.Sleep(2 * time.Second) // simulated time
		p.node.Disconnect()
	}
	return p.Peer.Apply(ctx, set)
}
