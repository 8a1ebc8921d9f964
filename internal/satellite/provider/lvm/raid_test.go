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

func raidPool(kind v1.ProviderKind, level string, sizesGiB ...int64) provider.DevicePool {
	want := provider.DevicePool{Kind: kind, Name: "pool", RAIDLevel: level}
	for i, size := range sizesGiB {
		want.Devices = append(want.Devices,
			provider.BlockDevice{Path: fmt.Sprintf("/dev/sd%c", 'a'+i), SizeBytes: size << 30})
	}
	return want
}

func TestPlanRAID(t *testing.T) {
	const thick, thin = v1.ProviderKindLvm, v1.ProviderKindLvmThin
	existing := func(notes ...string) provider.DevicePoolState {
		return provider.DevicePoolState{Exists: true, Owned: true, Notes: propsFromPairs(notes)}
	}
	var b strings.Builder
	for _, tc := range []struct {
		name string
		want provider.DevicePool
		have provider.DevicePoolState
	}{
		{name: "thick", want: raidPool(thick, "RAID10", 9, 9, 9, 9)},
		{name: "thin", want: raidPool(thin, "raid6", 9, 9, 9, 9, 9)},
		{"interrupted", raidPool(thin, "RAID1", 9, 9),
			existing("raid", "holdfast.raid.raid1.2", "unassembled metadata", "true")},
		{"exists without RAID", raidPool(thick, "RAID1", 9, 9), existing()},
		{"exists with RAID", raidPool(thin, "", 9, 9), existing("raid", "holdfast.raid.raid1.2")},
		{name: "too few devices", want: raidPool(thin, "RAID5", 9, 9)},
		{name: "odd number of devices", want: raidPool(thin, "RAID10", 9, 9, 9, 9, 9)},
		{name: "different sizes", want: raidPool(thick, "RAID1", 9, 8)},
		{name: "unknown level", want: raidPool(thick, "RAID7", 9, 9)},
	} {
		fmt.Fprintf(&b, "== %s\n%s", tc.name, plantest.FormatPlan(lvm.New().PlanDevicePool(tc.want, tc.have)))
	}
	plantest.CheckGolden(t, "raid", b.String())
}

// scanRAID scans a group of three disks with 100 extents each, of which 40 are free.
func scanRAID(t *testing.T, pool provider.Pool, missing int, health string) (provider.PoolState, string) {
	t.Helper()
	const extent = 4 << 20
	vgs := fmt.Sprintf(`{"report":[{"vg":[{"vg_name":"lab","vg_attr":"wz--n-","vg_size":"%d","vg_free":"%d",
"vg_extent_size":"%d","vg_missing_pv_count":"%d","vg_tags":"holdfast.raid.raid5.3"}]}]}`,
		300*extent, 120*extent, extent, missing)
	poolHealth := map[bool]string{true: "partial"}[missing > 0]
	lvs := fmt.Sprintf(`{"report":[{"lv":[
{"lv_name":"pool","vg_name":"lab","segtype":"thin-pool","lv_health_status":%q,
"data_percent":"1","metadata_percent":"1"},
{"lv_name":"[pool_tdata]","vg_name":"lab","segtype":"raid5","lv_health_status":%q},
{"lv_name":"vol","vg_name":"lab","segtype":"thin","pool_lv":"pool","lv_health_status":%[1]q}]}]}`, poolHealth, health)
	h := &plantest.Host{T: t, Responses: []plantest.Response{{Tool: "vgs", Stdout: vgs}, {Tool: "lvs", Stdout: lvs}}}
	obs, err := lvm.New().Scan(t.Context(), h, []provider.Pool{pool})
	if err != nil {
		t.Fatal(err)
	}
	return obs.Pools[pool.Name], obs.Devices[pool.Name]["vol"].Fault
}

func TestCapacityOfRAID(t *testing.T) {
	state, _ := scanRAID(t, thickPool(), 0, "")
	if s := state.Space; s.FreeKiB != 2*39*4096 || s.TotalKiB != 2*99*4096 || s.GranularityKiB != 2*4096 {
		t.Errorf("got %+v", s)
	}
}

func TestHealthOfRAID(t *testing.T) {
	for _, c := range []struct {
		missing            int
		health             string
		isDegraded, isLost bool
	}{
		{0, "", false, false}, {0, "refresh needed", true, false},
		{1, "partial", true, false}, {2, "partial", true, true},
	} {
		state, fault := scanRAID(t, thinPool(), c.missing, c.health)
		if (state.Degraded != "") != c.isDegraded || (fault != "") != c.isLost {
			t.Errorf("%+v: the pool says %q, the volume %q", c, state.Degraded, fault)
		}
	}
}

func TestThinVolumeIsActivatedOnADegradedRAID(t *testing.T) {
	want := provider.Volume{UUID: uuidA, Name: "vol", SizeKiB: 4096}
	for fault, isPartial := range map[string]bool{"": true, "too many disks are missing": false} {
		have := &provider.ObservedDevice{UUID: uuidA, Name: "vol", SizeKiB: 4096, Fault: fault}
		plan := plantest.FormatPlan(lvm.New().Plan(thinPool(), provider.PoolState{Degraded: "a disk"}, want, have))
		if strings.Contains(plan, "--activationmode partial") != isPartial {
			t.Errorf("with the fault %q:\n%s", fault, plan)
		}
	}
}
