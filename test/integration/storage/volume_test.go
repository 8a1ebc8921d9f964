package storage_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// TestLVMThinCommands counts the commands that a node runs to create one LVM thin volume.
func TestLVMThinCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t)
		defer c.Close()
		m := c.AddNode("n1", 1<<20).Machine
		m.AddDisk("/dev/vdb", "b", 64<<30)
		lvm := simhost.NewLVM(m)
		if err := lvm.AddVG("vg", "/dev/vdb"); err != nil {
			t.Fatal(err)
		}
		if err := lvm.AddThinPool("vg", "thin"); err != nil {
			t.Fatal(err)
		}
		c.StartController()
		c.Register("n1")
		c.Must("POST", "/v1/nodes/n1/storage-pools", v1.StoragePool{StoragePoolName: "thin",
			ProviderKind: v1.ProviderKindLvmThin, Props: map[string]string{model.KeyPoolBacking: "vg/thin"}})
		one := v1.FlexInt(1)
		c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{Name: "grp", SelectFilter: &v1.AutoSelectFilter{
			PlaceCount: &one, LayerStack: []string{"storage"}, StoragePoolList: []string{"thin"}}})
		synctest.Wait() // until the scan of the new pool has finished
		m.ForgetCommands()
		c.Must("POST", "/v1/resource-groups/grp/spawn", v1.ResourceGroupSpawn{
			ResourceDefinitionName: "data",
			VolumeSizes:            []int64{1 << 20},
		})
		mutating, all := len(m.Changes()), m.Commands()
		if readOnly := len(all) - mutating; mutating != 1 || readOnly > 2 {
			t.Errorf("one volume took %d mutating and %d read-only commands:\n%v", mutating, readOnly, all)
		}
	})
}

// TestVanishedVolume checks that a volume that has disappeared is reported and not replaced by an empty
// volume.
func TestVanishedVolume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithoutDRBD(t)
		defer c.Close()
		c.Must("POST", "/v1/resource-groups/grp/spawn", v1.ResourceGroupSpawn{
			ResourceDefinitionName: "data",
			VolumeSizes:            []int64{1 << 20},
		})
		node := cluster.Get[[]v1.Resource](c, "/v1/resource-definitions/data/resources")[0].NodeName
		n := c.Node(node)
		n.Stop()
		n.Machine.PowerLoss(0)
		n.Machine.Unlink("/pool/data_00000.img")
		n.Machine.Unlink("/pool/.data_00000.img.holdfast")
		n.Start(c.Logger())
		time.Sleep(time.Minute)
		synctest.Wait()
		rows := cluster.Get[[]v1.ResourceWithVolumes](c, "/v1/view/resources?nodes="+node)
		reports := rows[0].Volumes[0].Reports
		if len(reports) == 0 || !strings.Contains(reports[0].Message, "vanished") {
			t.Fatalf("the loss is not reported: %+v", rows[0].Volumes[0])
		}
		if _, exists := n.Machine.File("/pool/data_00000.img"); exists {
			t.Fatal("the lost volume was replaced by an empty volume")
		}
	})
}
