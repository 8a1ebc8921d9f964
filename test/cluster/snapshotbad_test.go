package cluster

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// TestSnapshotTrouble: what cannot be done is refused with its reason; no part of it is left, and
// nobody's writes wait.
func TestSnapshotTrouble(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := snapshotted(t, nil)
		defer c.Close()
		thick(t, c, "n1")
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		const aa = "/v1/resource-definitions/aa"
		sleep := func() { time.Sleep(6 * time.Minute) } // simulated time: a look at the pools and more
		for _, tt := range []struct {
			name         string
			before       func()
			method, path string
			body         any
			words        []string
		}{
			{"the name is taken", nil, "POST", aa + "/snapshots", v1.Snapshot{Name: "S1"}, []string{"already exists"}},
			{"the pool has none", nil, "POST", "/v1/resource-definitions/thick/snapshots", v1.Snapshot{Name: "s2"}, []string{"kind LVM, which takes no snapshots", "LVM_THIN"}},
			{"one of several has none", nil, "POST", "/v1/actions/snapshot/multi",
				v1.CreateMultiSnapshotRequest{Snapshots: []v1.Snapshot{{Name: "s2", ResourceName: "aa"}, {Name: "s2", ResourceName: "thick"}}}, []string{"takes no snapshots"}},
			{"the source of a clone that runs", func() { c.cloning("aa", "s1") }, "DELETE", aa, nil, []string{"'copy' is being cloned from it"}},
			{"a rollback in use", func() { c.hold(t, "n3") }, "POST", aa + "/snapshot-rollback/s1", nil, []string{"in use on node 'n3'"}},
			{"the pool is nearly full", func() { c.Node("n1").Machine.Fill("/pool", 1<<20); sleep() }, "POST", aa + "/snapshots", v1.Snapshot{Name: "s2", Nodes: []string{"n1"}}, []string{"100 % full", "Extend the pool"}},
			{"a node is away", func() { c.Node("n2").Cut(true); sleep() }, "POST", aa + "/snapshots", v1.Snapshot{Name: "s2", Nodes: []string{"n2"}}, []string{"node 'n2' is not online"}},
		} {
			if tt.before != nil {
				tt.before()
			}
			refused(c, tt.method, tt.path, tt.body, tt.words...)
			if list := Get[[]v1.Snapshot](c, "/v1/view/snapshots"); len(list) != 1 || len(list[0].Flags) != 1 {
				t.Errorf("%s: there are %+v", tt.name, list)
			}
			put(t, c, "n3", tt.name)
		}
	})
}

// thick makes resource thick in a pool of kind LVM.
func thick(t *testing.T, c *Cluster, node string) {
	t.Helper()
	m := c.Node(node).Machine
	m.AddDisk("/dev/vdb", "b", 1<<30)
	if err := simhost.NewLVM(m).AddVG("vg", "/dev/vdb"); err != nil {
		t.Fatal(err)
	}
	c.Must("PUT", "/v1/nodes/"+node+"/reconnect", nil)
	time.Sleep(time.Minute) // simulated time
	c.Must("POST", "/v1/nodes/"+node+"/storage-pools", v1.StoragePool{StoragePoolName: "thick", ProviderKind: v1.ProviderKindLvm, Props: map[string]string{model.KeyPoolBacking: "vg"}})
	c.Must("POST", "/v1/resource-definitions", v1.ResourceDefinitionCreate{ResourceDefinition: &v1.ResourceDefinition{Name: "thick"}})
	c.Must("POST", "/v1/resource-definitions/thick/volume-definitions", v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 65536}})
	c.Must("POST", "/v1/resource-definitions/thick/resources", []v1.ResourceCreate{onPool(node, "thick")})
}

// hold opens the device of a node, and waits until that is known.
func (c *Cluster) hold(t *testing.T, node string) {
	t.Helper()
	if err := c.Node(node).Machine.Hold(drbdDevice); err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Minute) // simulated time
}

// cloning makes resource copy one that is about to be made from a snapshot.
func (c *Cluster) cloning(source, snapshot string) {
	c.tb.Helper()
	c.Must("POST", "/v1/resource-definitions", v1.ResourceDefinitionCreate{ResourceDefinition: &v1.ResourceDefinition{Name: "copy"}})
	_, err := c.Controller().Engine().Do(context.Background(), "test", func(tx *model.Tx) error {
		d, _ := tx.Definitions.Get("copy")
		next := *d
		next.Clone = &model.Clone{Source: source, Snapshot: snapshot}
		tx.PutDefinition(&next)
		return nil
	})
	if err != nil {
		c.tb.Fatalf("%v", err)
	}
}

// noSpace lets every copy of a file run out of space.
var noSpace = simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
	if p.After || len(p.Cmd.Argv) == 0 || p.Cmd.Argv[0] != "cp" {
		return simhost.Fault{}
	}
	return simhost.Fault{Kind: simhost.Fail, Exit: 1, Stderr: "cp: error writing 'x': No space left on device"}
})

// TestDiskFullWhileCopying: where a snapshot is a copy of all data and the disk gets full in the
// middle, that is said, and the space is free again.
func TestDiskFullWhileCopying(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(t, testLog(t))
		full := false
		c.Wire = func(n *Node, p link.Peer) link.Peer {
			return phased{Peer: p, refuse: func(wire.SnapshotPhase) error { return nil }, seen: func(at wire.SnapshotPhase) {
				if full && at == wire.SnapshotPrepare {
					n.Machine.SetFaults(noSpace)
				}
			}}
		}
		fill(c, 2)
		defer c.Close()
		for _, n := range []string{"n1", "n2"} {
			c.Node(n).Machine.MountFS("/pool", simhost.FileSystem{Type: "ext4", CapacityBytes: 1 << 30})
		}
		time.Sleep(10 * time.Minute) // simulated time
		spawn(c, "two", "data")
		awaitDisks(t, c, "data", map[string]string{"n1": up, "n2": up})
		put(t, c, "n1", "before")
		full = true
		refused(c, "POST", "/v1/resource-definitions/data/snapshots", v1.Snapshot{Name: "s1"}, "file system of the pool is full")
		full = false
		for _, n := range []string{"n1", "n2"} {
			c.Node(n).Machine.SetFaults(simhost.NoFaults{})
		}
		put(t, c, "n1", "after")
		time.Sleep(10 * time.Minute) // simulated time
		if list := Get[[]v1.Snapshot](c, "/v1/view/snapshots"); len(list) > 0 {
			t.Errorf("there are %+v", list)
		}
		c.Must("POST", "/v1/resource-definitions/data/snapshots", v1.Snapshot{Name: "s1"})
	})
}
