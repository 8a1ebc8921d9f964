package cluster

import (
	"testing"
	"testing/synctest"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// twoPools is a cluster whose nodes have the storage pools "pool" and, with more space, "big".
func twoPools(t *testing.T) *Cluster {
	t.Helper()
	c := replicated(t, 4)
	for _, n := range []string{"n1", "n2", "n3", "n4"} {
		c.Node(n).Machine.MakeDir("/big")
		c.Node(n).Machine.MountFS("/big", simhost.FileSystem{Type: "xfs", CapacityBytes: 1 << 40, Reflink: true})
		c.Must("POST", "/v1/nodes/"+n+"/storage-pools", v1.StoragePool{StoragePoolName: "big",
			ProviderKind: v1.ProviderKindFileThin, Props: map[string]string{model.KeyPoolBacking: "/big"}})
	}
	return c
}

// TestUnnamedPool: a disk for which nobody has named a storage pool goes to the pool of the
// resource's group, of its other replicas, or to the one the placer prefers.
func TestUnnamedPool(t *testing.T) {
	const rsc = "/v1/resource-definitions/data/resources"
	on := func(node string, props map[string]string) []v1.ResourceCreate {
		return []v1.ResourceCreate{{Resource: &v1.Resource{NodeName: node, Props: props}}}
	}
	inPool := map[string]string{"StorPoolName": "pool"}
	for name, test := range map[string]struct {
		group string
		do    func(c *Cluster)
		want  string
	}{
		"the group's": {"pool", func(c *Cluster) { c.Must("POST", rsc, on("n3", nil)) }, "pool"},
		"that of the other replicas": {"", func(c *Cluster) {
			c.Must("POST", rsc, on("n1", inPool))
			c.Must("POST", rsc, on("n3", nil))
		}, "pool"},
		"the placer's": {"", func(c *Cluster) { c.Must("POST", rsc, on("n3", nil)) }, "big"},
		"a disk added back": {"", func(c *Cluster) {
			c.Must("POST", rsc, on("n1", inPool))
			c.Must("POST", rsc+"/n3/make-available", nil)
			c.Must("PUT", rsc+"/n3/toggle-disk/diskful", nil)
		}, "pool"},
		"a disk for a replica whose diskless pool was named": {"", func(c *Cluster) {
			c.Must("POST", rsc, on("n1", inPool))
			c.Must("POST", rsc, []v1.ResourceCreate{{Resource: &v1.Resource{NodeName: "n3", Flags: []string{"DISKLESS"},
				Props: map[string]string{"StorPoolName": "DfltDisklessStorPool"}}}})
			c.Must("PUT", rsc+"/n3/toggle-disk/diskful", nil)
		}, "pool"},
		"migrated to a node without a replica": {"", func(c *Cluster) {
			c.Must("POST", rsc, on("n1", inPool))
			c.Must("PUT", rsc+"/n3/migrate-disk/n1", nil)
		}, "pool"},
		"volume of an empty replica": {"pool", func(c *Cluster) {
			c.Must("DELETE", "/v1/resource-definitions/data/volume-definitions/0", nil)
			c.Must("POST", rsc, on("n3", nil))
			c.Must("POST", "/v1/resource-definitions/data/volume-definitions", v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 65536}})
		}, "pool"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := twoPools(t)
				defer c.Close()
				if test.group != "" {
					c.Must("PUT", "/v1/resource-groups/DfltRscGrp", v1.ResourceGroupModify{SelectFilter: &v1.AutoSelectFilter{StoragePoolList: []string{test.group}}})
				}
				defined(c, "data", nil)
				test.do(c)
				if r, ok := c.World().Resources.Get("data", "n3"); !ok || r.Volumes[0].Pool != test.want {
					t.Errorf("the disk is wanted in pool %q, and there is %+v", test.want, r)
				}
			})
		})
	}
}

// TestMigrationWithoutReplica: the data moves to a node that had no part in it, and the
// replica it came from goes.
func TestMigrationWithoutReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := twoPools(t)
		defer c.Close()
		spawn(c, "two", "data")
		awaitDisks(t, c, "data", map[string]string{"n1": up, "n2": up, "n3": "Diskless"})
		refused(c, "PUT", "/v1/resource-definitions/data/resources/n4/migrate-disk/n3", nil, "no disk")
		c.Must("PUT", "/v1/resource-definitions/data/resources/n4/migrate-disk/n1", nil)
		awaitDisks(t, c, "data", map[string]string{"n2": up, "n3": "Diskless", "n4": up})
	})
}
