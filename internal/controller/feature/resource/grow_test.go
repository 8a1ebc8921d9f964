package resource_test

import (
	"slices"
	"testing"
	"testing/synctest"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// TestResizeWaitsForAllNodes checks that the volume has its new size on all nodes when the resize request
// returns.
func TestResizeWaitsForAllNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 2)
		defer c.Close()
		c.Spawn("two", "data")
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate"})
		size := int64(2 << 20)
		c.Must("PUT", "/v1/resource-definitions/data/volume-definitions/0", v1.VolumeDefinitionModify{SizeKiB: &size})
		for _, n := range []string{"n1", "n2"} {
			if got := c.Node(n).Machine.DeviceSize(clustertest.DRBDDevice) >> 10; got < size {
				t.Errorf("%s has %d KiB, want %d", n, got, size)
			}
		}
	})
}

// TestVolumesInDifferentPools checks that the volumes of a resource can be in different pools and can be
// resized individually.
func TestVolumesInDifferentPools(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 2)
		defer c.Close()
		for _, n := range []string{"n1", "n2"} {
			c.Node(n).Machine.MakeDir("/fast")
			c.Node(n).Machine.MountFS("/fast", simhost.FileSystem{Type: "xfs", CapacityBytes: 64 << 30, Reflink: true})
			c.Must("POST", "/v1/nodes/"+n+"/storage-pools", v1.StoragePool{StoragePoolName: "fast",
				ProviderKind: v1.ProviderKindFileThin, Props: map[string]string{model.KeyPoolBacking: "/fast"}})
		}
		c.Must("POST", "/v1/resource-definitions",
			v1.ResourceDefinitionCreate{ResourceDefinition: &v1.ResourceDefinition{Name: "db"}})
		for _, pool := range []string{"pool", "fast"} {
			c.Must("POST", "/v1/resource-definitions/db/volume-definitions",
				v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{
					SizeKiB: 65536, Props: map[string]string{"StorPoolName": pool}}})
		}
		c.Must("POST", "/v1/resource-definitions/db/resources",
			[]v1.ResourceCreate{{Resource: &v1.Resource{NodeName: "n1"}}, {Resource: &v1.Resource{NodeName: "n2"}}})
		c.AwaitDisks("db", map[string]string{"n1": "UpToDate", "n2": "UpToDate"})
		size := int64(131072)
		c.Must("PUT", "/v1/resource-definitions/db/volume-definitions/1", v1.VolumeDefinitionModify{SizeKiB: &size})
		for _, r := range cluster.Get[[]v1.ResourceWithVolumes](c, "/v1/view/resources?resources=db") {
			if len(r.Volumes) != 2 {
				t.Fatalf("%s has %d volumes", r.NodeName, len(r.Volumes))
			}
			for i, want := range []struct {
				pool string
				kib  int64
			}{{"pool", 65536}, {"fast", 131072}} {
				v := r.Volumes[i]
				isUpToDate := v.State != nil && v.State.DiskState == "UpToDate"
				if v.StoragePoolName != want.pool || !isUpToDate || *v.UsableSizeKiB < want.kib {
					t.Errorf("volume %d on %s: pool %s, %+v, %d KiB",
						i, r.NodeName, v.StoragePoolName, v.State, *v.UsableSizeKiB)
				}
			}
		}
	})
}

// TestReplicatedShrink checks that a replicated volume cannot be shrunk, either by size or by setting
// GROSS_SIZE.
func TestReplicatedShrink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.Spawn("three", "data")
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
		const vd = "/v1/resource-definitions/data/volume-definitions/0"
		size := int64(1 << 19)
		c.ExpectRejected("PUT", vd, v1.VolumeDefinitionModify{SizeKiB: &size}, "Cannot shrink", "may contain data")
		c.ExpectRejected("PUT", vd, v1.VolumeDefinitionModify{Flags: []string{"GROSS_SIZE"}}, "Cannot shrink",
			"GROSS_SIZE")
		if got := cluster.Get[v1.VolumeDefinition](c, vd); got.SizeKiB != 1<<20 ||
			slices.Contains(got.Flags, "GROSS_SIZE") {
			t.Errorf("volume definition = %+v", got)
		}
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
	})
}
