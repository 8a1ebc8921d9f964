package trash_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

func backings() map[v1.ProviderKind]string {
	return map[v1.ProviderKind]string{v1.ProviderKindFile: "/small", v1.ProviderKindFileThin: "/small",
		v1.ProviderKindLvm: "vg", v1.ProviderKindLvmThin: "vg/thin", v1.ProviderKindZfs: "tank",
		v1.ProviderKindZfsThin: "tank"}
}

// addPool gives n1 all layers and the pool "small" of 100 GiB, which the groups "bank" and "shop" use without DRBD.
// The volume group of a thin pool has another 50 GiB.
func (c fixture) addPool(kind v1.ProviderKind) *simhost.LVM {
	m := c.Node("n1").Machine
	m.MakeDir("/small")
	m.MountFS("/small", simhost.FileSystem{Type: "xfs", CapacityBytes: 100 << 30})
	m.AddDisk("/dev/vdc", "c", 100<<30)
	simhost.NewCaches(m)
	simhost.NewBcache(m)
	lvm := simhost.NewLVM(m)
	c.check(simhost.NewZFS(m).AddPool("tank", "/dev/vdc"))
	if kind == v1.ProviderKindLvmThin {
		m.AddDisk("/dev/vdb", "b", 150<<30)
		c.check(lvm.AddVG("vg", "/dev/vdb"))
		c.command("lvcreate", "--yes", "--name", "gap", "--size", "52428800k", "vg")
		c.check(lvm.AddThinPool("vg", "thin"))
		c.command("lvremove", "--yes", "vg/gap")
	} else {
		m.AddDisk("/dev/vdb", "b", 100<<30)
		c.check(lvm.AddVG("vg", "/dev/vdb"))
	}
	c.Node("n1").Stop()
	c.Node("n1").Start(c.Logger())
	time.Sleep(time.Minute)
	c.Must("POST", "/v1/nodes/n1/storage-pools", v1.StoragePool{StoragePoolName: "small", ProviderKind: kind,
		Props: map[string]string{model.KeyPoolBacking: backings()[kind]}})
	for _, name := range []string{"bank", "shop"} {
		c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{Name: name, SelectFilter: &v1.AutoSelectFilter{
			PlaceCount: new(v1.FlexInt(1)), StoragePool: "small", LayerStack: []string{"storage"}}})
	}
	return lvm
}

func (c fixture) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c fixture) command(argv ...string) string {
	c.t.Helper()
	if strings.HasPrefix(argv[0], "lv") {
		argv = slices.Insert(argv, 1, "--config", `devices { filter=["r|^/dev/drbd.*|"] }`)
	}
	r, err := hostio.RunChecked(c.t.Context(), c.Node("n1").Machine, hostio.Command(argv...))
	c.check(err)
	return string(r.Stdout)
}

// storage lists the files and volumes of n1.
func (c fixture) storage() string {
	small, _ := c.Node("n1").Machine.Glob(c.t.Context(), "/small/*")
	pool, _ := c.Node("n1").Machine.Glob(c.t.Context(), "/pool/*")
	return fmt.Sprint(small, pool, c.command("zfs", "list", "-H", "-d", "1", "-t", "volume", "-o", "name", "tank"),
		c.command("lvs", "--reportformat", "json", "--units", "b", "--nosuffix", "-o", "lv_name", "vg"))
}

func spawnRequest(name string, gib int64) v1.ResourceGroupSpawn {
	return v1.ResourceGroupSpawn{ResourceDefinitionName: name, VolumeSizes: []int64{gib << 20}}
}

func (c fixture) spawn(group, name string, gib int64) {
	c.t.Helper()
	c.Must("POST", "/v1/resource-groups/"+group+"/spawn", spawnRequest(name, gib))
}

// write writes the name of a resource to it on n1, and allocates space in a file pool.
func (c fixture) write(name string, gib int64) {
	c.t.Helper()
	m, device := c.Node("n1").Machine, c.DevicePath(name, "n1")
	if gib > 0 {
		c.check(m.WriteAndAllocate(device, gib<<30, name))
	}
	c.check(m.WriteContent(device, simhost.KeyUserData, name))
}

func (c fixture) remove(name string) []v1.ApiCallRc {
	c.t.Helper()
	return c.Must("DELETE", "/v1/resource-definitions/"+name, nil)
}

func (c fixture) space() (freeGiB, totalGiB int64) {
	st, _ := c.World().PoolStatus.Get("n1", "small")
	return st.FreeKiB >> 20, st.TotalKiB >> 20
}

func (c fixture) expectRestorable(name string) {
	c.t.Helper()
	c.Must("POST", "/v1/trash/"+name+"/restore", nil)
	c.ExpectData(name, name, "n1")
}

func TestWriterGetsTheSpaceWithoutTheController(t *testing.T) {
	run(t, func(c fixture) {
		c.addPool(v1.ProviderKindFileThin)
		c.discard("bank", "empty")
		c.spawn("bank", "old", 45)
		c.write("old", 45)
		time.Sleep(time.Second)
		c.remove("old")
		c.spawn("shop", "new", 1500) // possible only if the trash counts as free
		c.expectTrash("empty", "old")
		device := c.DevicePath("new", "n1")
		c.StopController()
		for i := range int64(35) {
			c.check(c.Node("n1").Machine.WriteAndAllocate(device, 2*i<<30, "new"))
			time.Sleep(time.Second)
		}
		c.StartController()
		c.expectTrash("empty")
		if op := cluster.Get[[]v1.Operation](c, "/v1/operations")[0]; op.Subject != "old (n1/small needed its space)" {
			c.t.Errorf("the last operation is %+v", op)
		}
	})
}

func TestPlanForeseesThatAFullPoolKeepsNothing(t *testing.T) {
	for name, other := range map[string]struct {
		sizeGiB, writtenGiB int64
		isKept              bool
	}{"room": {70, 60, true}, "above the limit": {85, 85, false}} {
		run(t, func(c fixture) {
			c.addPool(v1.ProviderKindFileThin)
			c.spawn("bank", "old", 1)
			c.write("old", 1)
			c.spawn("shop", "other", other.sizeGiB)
			c.write("other", other.writtenGiB)
			time.Sleep(2 * time.Minute)
			_, plan := c.Call("DELETE", "/v1/resource-definitions/old?dry_run=true", nil)
			c.remove("old")
			time.Sleep(time.Minute)
			isPromised := strings.Contains(string(plan), "goes to the trash")
			if isKept := c.World().Trash.Len() > 0; isKept != other.isKept || isPromised != isKept {
				c.t.Errorf("%s: kept = %t, but the plan is %s", name, isKept, plan)
			}
		})
	}
}

func TestThickPoolsOfferTheSpaceOfTheTrash(t *testing.T) {
	for _, kind := range []v1.ProviderKind{v1.ProviderKindFile, v1.ProviderKindLvm, v1.ProviderKindZfs} {
		run(t, func(c fixture) {
			c.addPool(kind)
			before, _ := c.space()
			for i := range 4 {
				c.spawn("bank", fmt.Sprint("old", i), 10)
				c.write(fmt.Sprint("old", i), 0)
				c.remove(fmt.Sprint("old", i))
				time.Sleep(time.Second)
			}
			if free, _ := c.space(); free < before-1 {
				c.t.Errorf("%s: %d GiB are free, want %d", kind, free, before)
			}
			_, plan := c.Call("POST", "/v1/resource-groups/shop/spawn?dry_run=true", spawnRequest("big", 90))
			if strings.Contains(string(plan), "enough") {
				c.t.Errorf("%s: the plan fails: %s", kind, plan)
			}
			c.ExpectRejected("POST", "/v1/resource-groups/shop/spawn", spawnRequest("huge", 101), "enough")
			c.expectTrash("old0", "old1", "old2", "old3")
			var wg sync.WaitGroup
			for i := range 8 {
				wg.Go(func() { c.spawn("shop", fmt.Sprint("new", i), 10) })
			}
			wg.Wait()
			time.Sleep(time.Second) // simulated time; a pool may be reported after its last new volume
			c.expectRestorable("old3")
			if free, _ := c.space(); free > 10 {
				c.t.Errorf("%s: %d GiB are free, so a volume has no reservation", kind, free)
			}
		})
	}
}

func TestRequesterPaysFirst(t *testing.T) {
	run(t, func(c fixture) {
		c.addPool(v1.ProviderKindLvm)
		for _, group := range []string{"bank", "shop"} {
			c.spawn(group, group, 20)
			c.write(group, 0)
			c.remove(group)
			time.Sleep(time.Second)
		}
		c.spawn("shop", "data", 50)
		c.Must("PUT", dataPath+"/volume-definitions/0", v1.VolumeDefinitionModify{SizeKiB: new(int64(70 << 20))})
		c.expectTrash("bank")
		c.expectRestorable("bank")
	})
}

func TestFullPoolPurgesOnlyItsOwnDisk(t *testing.T) {
	run(t, func(c fixture) {
		c.fill("three", "precious")
		c.remove("data")
		c.spawn("three", "big", 60)
		m := c.Node("n1").Machine
		c.check(m.WriteAndAllocate(m.LoopsOf("/pool/big_00000.img")[0], 56<<30, "x"))
		c.expectTrash("data")
		c.expectNoFiles("n1")
		c.Must("POST", restorePath, nil)
		time.Sleep(time.Minute)
		c.ExpectData("data", "precious", "n2", "n3")
	})
}

func TestThinPoolGrowsOnlyForLiveData(t *testing.T) {
	run(t, func(c fixture) {
		lvm := c.addPool(v1.ProviderKindLvmThin)
		_, before := c.space()
		c.spawn("bank", "old", 40)
		lvm.AllocateThinVolume("vg", "old_00000", 40<<30)
		c.remove("old")
		c.Reboot("n1")
		if free, _ := c.space(); free < before-1 {
			c.t.Errorf("%d GiB are free, want %d", free, before)
		}
		c.spawn("bank", "new", 50)
		lvm.AllocateThinVolume("vg", "new_00000", 50<<30)
		c.expectTrash()
		if _, total := c.space(); total != before {
			c.t.Errorf("the pool has grown from %d to %d GiB", before, total)
		}
	})
}

func TestBudgetAndQuota(t *testing.T) {
	run(t, func(c fixture) {
		c.addPool(v1.ProviderKindLvm)
		c.set(prop.KeyTrashMaxVolumes, "3")
		c.Must("PUT", "/v1/resource-groups/shop",
			v1.ResourceGroupModify{OverrideProps: map[string]string{prop.KeyQuotaSize: "1"}})
		c.discard("bank", "ledger")
		c.discard("shop", "s1", "s2", "s3", "s4")
		c.spawn("bank", "big", 60)
		clustertest.ExpectWarning(c.t, c.remove("big"), "is not kept")
		c.expectTrash("ledger", "s3", "s4")
		if got := c.storage(); strings.Count(got, "trash-") != 3 {
			c.t.Errorf("the node has %s", got)
		}
		c.Must("POST", "/v1/trash/s3/restore", nil)
		c.ExpectRejected("POST", "/v1/trash/s4/restore", nil, "quota")
	})
}

func TestDeletionInFullPoolSaysThatNothingIsKept(t *testing.T) {
	for _, isFull := range []bool{false, true} {
		run(t, func(c fixture) {
			c.addPool(v1.ProviderKindFileThin)
			for _, name := range []string{"live", "data"} {
				c.spawn("bank", name, 45)
				c.write(name, 45)
			}
			if isFull {
				c.Node("n1").Machine.SetFaults(simhost.FaultFunc(func(simhost.Point) simhost.Fault {
					return simhost.Fault{Kind: simhost.DiskFull}
				}))
			}
			clustertest.ExpectWarning(c.t, c.remove("data"), "is not kept")
			if got := c.storage(); strings.Contains(got, "trash") || strings.Contains(got, "data_") {
				c.t.Errorf("the node has %s", got)
			}
		})
	}
}

func TestRestoreNamesAPurgedUnreplicatedDisk(t *testing.T) {
	run(t, func(c fixture) {
		request := spawnRequest("data", 1)
		request.SelectFilter = &v1.AutoSelectFilter{LayerStack: []string{"storage"}}
		c.Must("POST", "/v1/resource-groups/three/spawn", request)
		c.remove("data")
		c.spawn("three", "big", 60)
		m := c.Node("n1").Machine
		c.check(m.WriteAndAllocate(m.LoopsOf("/pool/big_00000.img")[0], 56<<30, "x"))
		c.expectTrash("data")
		c.expectNoFiles("n1")
		clustertest.ExpectWarning(c.t, c.Must("POST", restorePath, nil), "data of node 'n1' was not restored")
	})
}
