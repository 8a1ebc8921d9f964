// Package newprovider replaces the test in the parent directory once the provider has been added.
package newprovider

import (
	"testing"
	"testing/synctest"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/test/cluster"
)

func TestPaper(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := cluster.New(t, nil)
		defer c.Close()
		c.StartController()
		for _, n := range []string{"n1", "n2"} {
			c.AddNode(n, 1<<20).Machine.MakeDir("/notes")
			c.Register(n)
			c.Must("POST", "/v1/nodes/"+n+"/storage-pools", v1.StoragePool{StoragePoolName: "notes", ProviderKind: "PAPER",
				Props: map[string]string{"StorDriver/StorPoolName": "/notes"}})
		}
		one := v1.FlexInt(1)
		c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{Name: "written", SelectFilter: &v1.AutoSelectFilter{PlaceCount: &one,
			LayerStack: []string{"storage"}, ProviderList: []string{"paper"}}})
		c.Must("POST", "/v1/resource-groups/written/spawn", v1.ResourceGroupSpawn{ResourceDefinitionName: "data", VolumeSizes: []int64{1 << 20}})
		rows := cluster.Get[[]v1.ResourceWithVolumes](c, "/v1/view/resources")
		if len(rows) != 1 || len(rows[0].Volumes) != 1 {
			t.Fatalf("spawned %+v", rows)
		}
		if v := rows[0].Volumes[0]; v.ProviderKind != "PAPER" || v.DevicePath != "/notes/data_00000.paper" || *v.UsableSizeKiB != 1<<20 {
			t.Errorf("the volume is of kind %s, on %s with %d KiB", v.ProviderKind, v.DevicePath, *v.UsableSizeKiB)
		}
		c.Must("DELETE", "/v1/resource-definitions/data", nil)
		if capability.ByCLIName("paper").Kind != "PAPER" {
			t.Error("the command line does not know the kind")
		}
	})
}
