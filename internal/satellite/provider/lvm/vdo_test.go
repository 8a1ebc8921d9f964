package lvm_test

import (
	"fmt"
	"strings"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/lvm"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/plantest"
)

func TestPlanVDO(t *testing.T) {
	const thin, gib = v1.ProviderKindLvmThin, 1 << 20
	onVDO := func(want provider.DevicePool, logicalKiB, slabKiB int64) provider.DevicePool {
		want.VDO = &provider.VDO{LogicalSizeKiB: logicalKiB, SlabSizeKiB: slabKiB}
		return want
	}
	existing := func(notes ...string) provider.DevicePoolState {
		return provider.DevicePoolState{Exists: true, Owned: true, Notes: propsFromPairs(notes)}
	}
	disk := raidPool(thin, "", 100)
	var b strings.Builder
	for _, tc := range []struct {
		name string
		want provider.DevicePool
		have provider.DevicePoolState
	}{
		{name: "defaults", want: onVDO(disk, 0, 0)},
		{name: "sizes", want: onVDO(disk, 300*gib, gib)},
		{name: "large devices get larger slabs", want: onVDO(raidPool(thin, "", 20000, 20000), 0, 0)},
		{"interrupted", onVDO(disk, 0, 0),
			existing("vdo", "true", "unassembled metadata", "true", "unassembled data", "true")},
		{"exists without VDO", onVDO(disk, 0, 0), existing()},
		{"exists with VDO", disk, existing("vdo", "true")},
		{name: "thick", want: onVDO(raidPool(v1.ProviderKindLvm, "", 100), 0, 0)},
		{name: "with RAID", want: onVDO(raidPool(thin, "RAID1", 100, 100), 0, 0)},
		{name: "small device", want: onVDO(raidPool(thin, "", 4), 0, 0)},
		{name: "odd slab size", want: onVDO(disk, 0, 3*gib)},
		{name: "negative logical size", want: onVDO(disk, -1, 0)},
	} {
		fmt.Fprintf(&b, "== %s\n%s", tc.name, plantest.FormatPlan(lvm.New().PlanDevicePool(tc.want, tc.have)))
	}
	plantest.CheckGolden(t, "vdo", b.String())
}

func TestPoolOnVDOCountsOnlyPhysicalSpaceAsFree(t *testing.T) {
	const gib = 1 << 20
	for _, c := range []struct {
		usage, mode       string
		freeKiB, totalKiB int64
		isFull, hasError  bool
	}{
		{usage: "25", mode: "normal", freeKiB: 75 * gib, totalKiB: 175 * gib},
		{usage: "100", mode: "normal", totalKiB: 100 * gib, isFull: true, hasError: true},
		{usage: "25", mode: "read-only", freeKiB: 75 * gib, totalKiB: 175 * gib, hasError: true},
		{usage: "", hasError: true},
	} {
		vgs := `{"report":[{"vg":[{"vg_name":"lab","vg_attr":"wz--n-","vg_free":"1073741824",
"vg_extent_size":"4194304","vg_tags":"holdfast.vdo"}]}]}`
		lvs := fmt.Sprintf(`{"report":[{"lv":[
{"lv_name":"pool","vg_name":"lab","segtype":"thin-pool","lv_size":"%d","data_percent":"10","metadata_percent":"1"},
{"lv_name":"pool-vdo","vg_name":"lab","segtype":"vdo-pool","lv_size":"%d","data_percent":%q,
"vdo_operating_mode":%q}]}]}`, 1000*gib<<10, 100*gib<<10, c.usage, c.mode)
		h := &plantest.Host{T: t,
			Responses: []plantest.Response{{Tool: "vgs", Stdout: vgs}, {Tool: "lvs", Stdout: lvs}}}
		obs, err := lvm.New().Scan(t.Context(), h, []provider.Pool{thinPool()})
		if err != nil {
			t.Fatal(err)
		}
		s := obs.Pools[thinPool().Name]
		isSized := s.Space.FreeKiB == c.freeKiB && s.Space.TotalKiB == c.totalKiB && s.ExtendableKiB == 0
		if !isSized || s.Full != c.isFull || (s.Err != nil) != c.hasError {
			t.Errorf("%+v: got %+v", c, s)
		}
	}
}

func TestDeletionOnVDODiscardsOnlyAfterTheVolumeIsGone(t *testing.T) {
	vgs := `{"report":[{"vg":[{"vg_name":"lab","vg_attr":"wz--n-","vg_tags":"holdfast.vdo"}]}]}`
	lvs := fmt.Sprintf(`{"report":[{"lv":[
{"lv_name":"pool","vg_name":"lab","segtype":"thin-pool","lv_size":"4096","data_percent":"1","metadata_percent":"1"},
{"lv_name":"pool-vdo","vg_name":"lab","segtype":"vdo-pool","lv_size":"4096","data_percent":"100"},
{"lv_name":"vol","vg_name":"lab","pool_lv":"pool","lv_tags":"holdfast.uuid.%[1]s"},
{"lv_name":"holdfast.deleted.%[2]s","vg_name":"lab","pool_lv":"pool","lv_tags":"holdfast.uuid.%[2]s"},
{"lv_name":"holdfast.deleted.foreign","vg_name":"lab","pool_lv":"pool"}]}]}`, uuidA, uuidB)
	h := &plantest.Host{T: t, Responses: []plantest.Response{{Tool: "vgs", Stdout: vgs}, {Tool: "lvs", Stdout: lvs}}}
	pools := []provider.Pool{thinPool()}
	obs, err := lvm.New().Scan(t.Context(), h, pools)
	if err != nil {
		t.Fatal(err)
	}
	have := obs.Devices[thinPool().Name]["vol"]
	got := plantest.FormatPlan(lvm.New().PlanDelete(thinPool(), provider.Volume{Name: "vol", UUID: uuidA}, &have))
	for _, steps := range lvm.New().PlanSweep(pools, obs) {
		got += "== sweep\n" + plantest.FormatPlan(steps, nil)
	}
	plantest.CheckGolden(t, "vdo-delete", got)
}
