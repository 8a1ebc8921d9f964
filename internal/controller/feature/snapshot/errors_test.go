package snapshot_test

import (
	"context"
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

// TestSnapshotErrors checks that impossible operations are rejected with a reason, leave nothing behind and
// do not block I/O.
func TestSnapshotErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewSnapshotFixture(t, nil)
		defer c.Close()
		createThickResource(t, c, "n1")
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		const aa = "/v1/resource-definitions/aa"
		sleep := func() { time.Sleep(6 * time.Minute) } // simulated time, longer than a pool scan interval
		for _, tt := range []struct {
			name         string
			before       func()
			method, path string
			body         any
			wantErr      []string
		}{
			{"duplicate name", nil, "POST", aa + "/snapshots", v1.Snapshot{Name: "S1"}, []string{"already exists"}},
			{"pool without snapshot support", nil, "POST", "/v1/resource-definitions/thick/snapshots",
				v1.Snapshot{Name: "s2"}, []string{"kind LVM, which does not support snapshots", "LVM_THIN"}},
			{"one of several pools without snapshot support", nil, "POST", "/v1/actions/snapshot/multi",
				v1.CreateMultiSnapshotRequest{Snapshots: []v1.Snapshot{{
					Name:         "s2",
					ResourceName: "aa",
				}, {Name: "s2", ResourceName: "thick"}}}, []string{"does not support snapshots"}},
			{"delete the source of a running clone", func() {
				startFakeClone(t, c, "aa", "s1")
			}, "DELETE", aa, nil, []string{"'copy' is being cloned from it"}},
			{"rollback while in use", func() {
				c.HoldOpen("n3")
			}, "POST", aa + "/snapshot-rollback/s1", nil, []string{"in use on node 'n3'"}},
			{"pool nearly full", func() {
				c.Node("n1").Machine.Fill("/pool", 1<<20)
				sleep()
			}, "POST", aa + "/snapshots", v1.Snapshot{
				Name:  "s2",
				Nodes: []string{"n1"},
			}, []string{"100 % full", "Extend the pool"}},
			{"node offline", func() {
				c.Node("n2").Disconnect()
				sleep()
			}, "POST", aa + "/snapshots", v1.Snapshot{
				Name:  "s2",
				Nodes: []string{"n2"},
			}, []string{"node 'n2' is not online"}},
		} {
			if tt.before != nil {
				tt.before()
			}
			c.ExpectRejected(tt.method, tt.path, tt.body, tt.wantErr...)
			if list := cluster.Get[[]v1.Snapshot](c, "/v1/view/snapshots"); len(list) != 1 || len(list[0].Flags) != 1 {
				t.Errorf("%s: snapshots = %+v", tt.name, list)
			}
			c.WriteData("n3", tt.name)
		}
	})
}

// createThickResource creates resource "thick" in a thick LVM pool on a node.
func createThickResource(t *testing.T, c *clustertest.Cluster, node string) {
	t.Helper()
	m := c.Node(node).Machine
	m.AddDisk("/dev/vdb", "b", 1<<30)
	if err := simhost.NewLVM(m).AddVG("vg", "/dev/vdb"); err != nil {
		t.Fatal(err)
	}
	c.Must("PUT", "/v1/nodes/"+node+"/reconnect", nil)
	time.Sleep(time.Minute) // simulated time
	c.Must("POST", "/v1/nodes/"+node+"/storage-pools", v1.StoragePool{
		StoragePoolName: "thick",
		ProviderKind:    v1.ProviderKindLvm,
		Props:           map[string]string{model.KeyPoolBacking: "vg"},
	})
	c.Must("POST", "/v1/resource-definitions",
		v1.ResourceDefinitionCreate{ResourceDefinition: &v1.ResourceDefinition{Name: "thick"}})
	c.Must("POST", "/v1/resource-definitions/thick/volume-definitions",
		v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 65536}})
	c.Must("POST", "/v1/resource-definitions/thick/resources",
		[]v1.ResourceCreate{clustertest.ReplicaRequest(node, "thick")})
}

// startFakeClone creates resource definition "copy" and marks it as being cloned from a snapshot.
func startFakeClone(t *testing.T, c *clustertest.Cluster, source, snapshot string) {
	t.Helper()
	c.Must("POST", "/v1/resource-definitions",
		v1.ResourceDefinitionCreate{ResourceDefinition: &v1.ResourceDefinition{Name: "copy"}})
	_, err := c.Controller().Engine().Do(context.Background(), "test", func(tx *model.Tx) error {
		d, _ := tx.Definitions.Get("copy")
		next := *d
		next.Clone = &model.Clone{Source: source, Snapshot: snapshot}
		tx.PutDefinition(&next)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// noSpaceFault makes every cp command fail with "No space left on device".
var noSpaceFault = simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
	if p.After || len(p.Cmd.Argv) == 0 || p.Cmd.Argv[0] != "cp" {
		return simhost.Fault{}
	}
	return simhost.Fault{Kind: simhost.Fail, Exit: 1, Stderr: "cp: error writing 'x': No space left on device"}
})

// TestDiskFullWhileCopying fills the disk while a snapshot is taken as a full copy. The error must state the
// cause, and the space must be freed again.
func TestDiskFullWhileCopying(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t)
		full := false
		c.WrapLink = func(n *cluster.Node, p link.Peer) link.Peer {
			return clustertest.SnapshotHookPeer{
				Peer:   p,
				Reject: func(wire.SnapshotPhase) error { return nil },
				Observe: func(phase wire.SnapshotPhase) {
					if full && phase == wire.SnapshotPrepare {
						n.Machine.SetFaults(noSpaceFault)
					}
				},
			}
		}
		c.StartWithDRBD(2)
		defer c.Close()
		for _, n := range []string{"n1", "n2"} {
			c.Node(n).Machine.MountFS("/pool", simhost.FileSystem{Type: "ext4", CapacityBytes: 1 << 30})
		}
		time.Sleep(10 * time.Minute) // simulated time
		c.Spawn("two", "data")
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate"})
		c.WriteData("n1", "before")
		full = true
		c.ExpectRejected("POST", "/v1/resource-definitions/data/snapshots", v1.Snapshot{Name: "s1"},
			"file system of the pool is full")
		full = false
		for _, n := range []string{"n1", "n2"} {
			c.Node(n).Machine.SetFaults(simhost.NoFaults{})
		}
		c.WriteData("n1", "after")
		time.Sleep(10 * time.Minute) // simulated time
		if list := cluster.Get[[]v1.Snapshot](c, "/v1/view/snapshots"); len(list) > 0 {
			t.Errorf("leftover snapshots: %+v", list)
		}
		c.Must("POST", "/v1/resource-definitions/data/snapshots", v1.Snapshot{Name: "s1"})
	})
}

func TestUnreplicatedSnapshotSkipsNoDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithUnreplicatedDisks(t)
		defer c.Close()
		c.Node("n2").Disconnect()
		time.Sleep(time.Minute) // simulated time
		c.ExpectRejected("POST", "/v1/resource-definitions/data/snapshots", v1.Snapshot{Name: "s1"},
			"'n2' is not online")
		c.Must("POST", "/v1/resource-definitions/data/snapshots", v1.Snapshot{Name: "s1", Nodes: []string{"n1"}})
	})
}
