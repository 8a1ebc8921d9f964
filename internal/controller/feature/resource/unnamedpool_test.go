package resource_test

import (
	"testing"
	"testing/synctest"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// clusterWithTwoPools returns a cluster whose nodes have the storage pool "pool" and the larger pool "big".
func clusterWithTwoPools(t *testing.T) *clustertest.Cluster {
	t.Helper()
	c := clustertest.WithDRBD(t, 4)
	for _, n := range []string{"n1", "n2", "n3", "n4"} {
		c.Node(n).Machine.MakeDir("/big")
		c.Node(n).Machine.MountFS("/big", simhost.FileSystem{Type: "xfs", CapacityBytes: 1 << 40, Reflink: true})
		c.Must("POST", "/v1/nodes/"+n+"/storage-pools", v1.StoragePool{StoragePoolName: "big",
			ProviderKind: v1.ProviderKindFileThin, Props: map[string]string{model.KeyPoolBacking: "/big"}})
	}
	return c
}

// TestUnnamedPool checks which storage pool a disk gets if the request names none: the pool of the resource
// group, else that of the other replicas, else the placer's choice.
func TestUnnamedPool(t *testing.T) {
	const rsc = "/v1/resource-definitions/data/resources"
	on := func(node string, props map[string]string) []v1.ResourceCreate {
		return []v1.ResourceCreate{{Resource: &v1.Resource{NodeName: node, Props: props}}}
	}
	inPool := map[string]string{"StorPoolName": "pool"}
	for name, test := range map[string]struct {
		group string
		do    func(c *clustertest.Cluster)
		want  string
	}{
		"pool of the group": {"pool", func(c *clustertest.Cluster) { c.Must("POST", rsc, on("n3", nil)) }, "pool"},
		"pool of the other replicas": {"", func(c *clustertest.Cluster) {
			c.Must("POST", rsc, on("n1", inPool))
			c.Must("POST", rsc, on("n3", nil))
		}, "pool"},
		"choice of the placer": {"", func(c *clustertest.Cluster) { c.Must("POST", rsc, on("n3", nil)) }, "big"},
		"toggle to diskful": {"", func(c *clustertest.Cluster) {
			c.Must("POST", rsc, on("n1", inPool))
			c.Must("POST", rsc+"/n3/make-available", nil)
			c.Must("PUT", rsc+"/n3/toggle-disk/diskful", nil)
		}, "pool"},
		"toggle to diskful from a named diskless pool": {"", func(c *clustertest.Cluster) {
			c.Must("POST", rsc, on("n1", inPool))
			c.Must("POST", rsc, []v1.ResourceCreate{{Resource: &v1.Resource{NodeName: "n3", Flags: []string{"DISKLESS"},
				Props: map[string]string{"StorPoolName": "DfltDisklessStorPool"}}}})
			c.Must("PUT", rsc+"/n3/toggle-disk/diskful", nil)
		}, "pool"},
		"migrate to a node without a replica": {"", func(c *clustertest.Cluster) {
			c.Must("POST", rsc, on("n1", inPool))
			c.Must("PUT", rsc+"/n3/migrate-disk/n1", nil)
		}, "pool"},
		"add a volume to an empty replica": {"pool", func(c *clustertest.Cluster) {
			c.Must("DELETE", "/v1/resource-definitions/data/volume-definitions/0", nil)
			c.Must("POST", rsc, on("n3", nil))
			c.Must("POST", "/v1/resource-definitions/data/volume-definitions",
				v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 65536}})
		}, "pool"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := clusterWithTwoPools(t)
				defer c.Close()
				if test.group != "" {
					c.Must("PUT", "/v1/resource-groups/DfltRscGrp",
						v1.ResourceGroupModify{
							SelectFilter: &v1.AutoSelectFilter{StoragePoolList: []string{test.group}},
						})
				}
				c.DefineResource("data", nil)
				test.do(c)
				if r, ok := c.World().Resources.Get("data", "n3"); !ok || r.Volumes[0].Pool != test.want {
					t.Errorf("want the disk in pool %q, got %+v", test.want, r)
				}
			})
		})
	}
}

// TestMigrationWithoutReplica checks that a disk can be migrated to a node without a replica, and that the
// source replica is then deleted.
func TestMigrationWithoutReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clusterWithTwoPools(t)
		defer c.Close()
		c.Spawn("two", "data")
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "Diskless"})
		c.ExpectRejected("PUT", "/v1/resource-definitions/data/resources/n4/migrate-disk/n3", nil, "no disk")
		c.Must("PUT", "/v1/resource-definitions/data/resources/n4/migrate-disk/n1", nil)
		c.AwaitDisks("data", map[string]string{"n2": "UpToDate", "n3": "Diskless", "n4": "UpToDate"})
	})
}
