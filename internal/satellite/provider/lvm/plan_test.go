package lvm_test

import (
	"context"
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/lvm"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/plantest"
)

func vol(name, uuid string, sizeKiB int64, props ...string) provider.Volume {
	return provider.Volume{Name: name, UUID: uuid, SizeKiB: sizeKiB, Props: propsFromPairs(props)}
}

// findDevice returns a modified copy of a device from the recorded scan, or nil if there is no such device.
func findDevice(
	obs provider.Observation, pool, name string, change ...func(*provider.ObservedDevice),
) *provider.ObservedDevice {
	o, ok := obs.Devices[pool][name]
	if !ok {
		return nil
	}
	o.Notes = maps.Clone(o.Notes)
	for _, f := range change {
		f(&o)
	}
	return &o
}

func setInactive(o *provider.ObservedDevice)  { o.Path = "" }
func setClosed(o *provider.ObservedDevice)    { o.Open = false }
func setSuspended(o *provider.ObservedDevice) { o.Notes["suspended"] = "true" }

func TestPlan(t *testing.T) {
	obs := scan(t, recordedHost(t), thickPool(), thinPool())
	var b strings.Builder
	for _, tc := range []struct {
		name   string
		pool   provider.Pool
		want   provider.Volume
		change []func(*provider.ObservedDevice)
	}{
		{name: "new thin volume", pool: thinPool(), want: vol("db_00000", uuidA, 10241)},
		{name: "new thin volume with options", pool: thinPool(lvm.KeyCreateOptions, "--readahead 512"),
			want: vol("db_00000", uuidA, 4096, lvm.KeyCreateOptions, "--errorwhenfull 'y'")},
		{name: "new thick volume", pool: thickPool(), want: vol("db.meta_00000", uuidA, 10241)},
		{
			name: "new thick volume with type",
			pool: thickPool(lvm.KeyCreateType, "raid1"),
			want: vol("db_00000", uuidA, 4096),
		},
		{
			name: "wiping and type set in options",
			pool: thickPool(lvm.KeyCreateType, "raid1", lvm.KeyCreateOptions, "-Wn -Zn --type raid10 -i 2"),
			want: vol("db_00000", uuidA, 4096),
		},
		{name: "exists", pool: thinPool(), want: vol("r0_00000", uuidA, 262144)},
		{name: "larger than requested", pool: thinPool(), want: vol("r0_00000", uuidA, 1000)},
		{
			name:   "inactive",
			pool:   thinPool(),
			want:   vol("r0_00000", uuidA, 262144),
			change: []func(*provider.ObservedDevice){setInactive},
		},
		{name: "grow", pool: thinPool(), want: vol("r0_00000", uuidA, 262145)},
		{
			name:   "grow inactive thick",
			pool:   thickPool(),
			want:   vol("fat_00000", uuidB, 20000),
			change: []func(*provider.ObservedDevice){setInactive},
		},
		{
			name:   "grow suspended",
			pool:   thickPool(),
			want:   vol("fat_00000", uuidB, 20000),
			change: []func(*provider.ObservedDevice){setSuspended},
		},
		{name: "foreign without tag", pool: thinPool(), want: vol("luks0", uuidA, 4096)},
		{name: "foreign UUID", pool: thinPool(), want: vol("r0_00000", uuidB, 999999)},
		{name: "two tags", pool: thickPool(), want: vol("two_00000", uuidB, 4096)},
		{name: "same name in other pool of the group", pool: thickPool(), want: vol("r0_00000", uuidA, 4096)},
		{name: "thin pool of that name", pool: thinPool(), want: vol("pool", uuidA, 4096)},
		{name: "no space", pool: thickPool(), want: vol("db_00000", uuidA, 1<<30)},
		{name: "no space to grow", pool: thickPool(), want: vol("fat_00000", uuidB, 1<<30)},
		{name: "reserved prefix", pool: thinPool(), want: vol("snapshot1_00000", uuidA, 4096)},
		{name: "reserved substring", pool: thinPool(), want: vol("db_tmeta_00000", uuidA, 4096)},
		{name: "option as name", pool: thinPool(), want: vol("-y", uuidA, 4096)},
		{name: "no UUID", pool: thinPool(), want: vol("db_00000", "", 4096)},
		{name: "no size", pool: thinPool(), want: vol("db_00000", uuidA, 0)},
		{name: "options that rename", pool: thinPool(lvm.KeyCreateOptions, "-n x"), want: vol("db_00000", uuidA, 4096)},
		{
			name: "options that retag",
			pool: thinPool(lvm.KeyCreateOptions, "--addt=x"),
			want: vol("db_00000", uuidA, 4096),
		},
		{
			name: "options with an unterminated quote",
			pool: thinPool(lvm.KeyCreateOptions, "-x 'y"),
			want: vol("db_00000", uuidA, 4096),
		},
		{name: "unknown type", pool: thickPool(lvm.KeyCreateType, "thin-pool"), want: vol("db_00000", uuidA, 4096)},
	} {
		fmt.Fprintf(&b, "== %s\n", tc.name)
		b.WriteString(plantest.FormatPlan(lvm.New().Plan(tc.pool, obs.Pools[tc.pool.Name], tc.want,
			findDevice(obs, tc.pool.Name, tc.want.Name, tc.change...))))
	}
	plantest.CheckGolden(t, "plan", b.String())
}

func TestPlanDelete(t *testing.T) {
	obs := scan(t, recordedHost(t), thickPool(), thinPool())
	var b strings.Builder
	for _, tc := range []struct {
		name   string
		pool   provider.Pool
		want   provider.Volume
		change []func(*provider.ObservedDevice)
	}{
		{name: "already deleted", pool: thinPool(), want: vol("db_00000", uuidA, 0)},
		{
			name:   "active",
			pool:   thinPool(),
			want:   vol("r0_00000", uuidA, 0),
			change: []func(*provider.ObservedDevice){setClosed},
		},
		{
			name:   "inactive",
			pool:   thickPool(),
			want:   vol("fat_00000", uuidB, 0),
			change: []func(*provider.ObservedDevice){setInactive},
		},
		{name: "open", pool: thinPool(), want: vol("r0_00000", uuidA, 0)},
		{
			name:   "suspended",
			pool:   thickPool(),
			want:   vol("fat_00000", uuidB, 0),
			change: []func(*provider.ObservedDevice){setSuspended},
		},
		{name: "origin of foreign snapshots", pool: thickPool(), want: vol("base_00000", uuidA, 0)},
		{
			name:   "foreign without tag",
			pool:   thinPool(),
			want:   vol("luks0", uuidA, 0),
			change: []func(*provider.ObservedDevice){setClosed},
		},
		{name: "foreign UUID", pool: thickPool(), want: vol("fat_00000", uuidA, 0)},
		{
			name:   "in another pool",
			pool:   thickPool(),
			want:   vol("r0_00000", uuidA, 0),
			change: []func(*provider.ObservedDevice){setClosed},
		},
		{
			name:   "no UUID",
			pool:   thinPool(),
			want:   vol("luks0", "", 0),
			change: []func(*provider.ObservedDevice){setClosed},
		},
	} {
		fmt.Fprintf(&b, "== %s\n", tc.name)
		b.WriteString(plantest.FormatPlan(lvm.New().
			PlanDelete(tc.pool, tc.want, findDevice(obs, tc.pool.Name, tc.want.Name, tc.change...))))
	}
	plantest.CheckGolden(t, "delete", b.String())
}

// A broken pool blocks only the operations that need it.
func TestPlanInBrokenPool(t *testing.T) {
	h := recordedHost(t)
	h.Responses[0].Stdout = strings.ReplaceAll(h.Responses[0].Stdout, `"vg_missing_pv_count":"0"`,
		`"vg_missing_pv_count":"1"`)
	obs := scan(t, h, thinPool())
	for _, tc := range []struct {
		want  provider.Volume
		steps int
		fails bool
	}{
		{want: vol("new_00000", uuidA, 4096), fails: true},
		{want: vol("r0_00000", uuidA, 4096)},
		{want: vol("r0_00000", uuidA, 999999), fails: true},
		{want: vol("snap1", uuidB, 4096), steps: 1},
	} {
		steps, err := lvm.New().Plan(thinPool(), obs.Pools["slim"], tc.want, findDevice(obs, "slim", tc.want.Name))
		if len(steps) != tc.steps || (err != nil) != tc.fails {
			t.Errorf("%s of %d KiB: %d steps, error %v", tc.want.Name, tc.want.SizeKiB, len(steps), err)
		}
	}
}

// A different volume group with the same name is not accepted as the pool's group.
func TestDifferentVolumeGroupWithSameName(t *testing.T) {
	h := recordedHost(t)
	h.Responses[0].Stdout = strings.ReplaceAll(h.Responses[0].Stdout, `"vg_name":"lab"`,
		`"vg_name":"lab", "vg_uuid":"new"`)
	pool := thickPool(provider.KeyIdentity, "old")
	obs := scan(t, h, pool)
	steps, err := lvm.New().Plan(pool, obs.Pools["fat"], vol("db_00000", uuidA, 4096), nil)
	namesUUID := err != nil && strings.Contains(err.Error(), "new")
	if len(steps) > 0 || !namesUUID || obs.Pools["fat"].Identity != "new" {
		t.Errorf("%v, %v", steps, err)
	}
}

func TestPVSelection(t *testing.T) {
	pvs := `{"report":[{"pv":[{"pv_name":"/dev/vdc","vg_name":"lab"},{"pv_name":"/dev/sdz","vg_name":"other"},` +
		`{"pv_name":"[unknown]","vg_name":"lab"}]}]}`
	var b strings.Builder
	for _, line := range []string{"--sort pv_name", "--select 'pv_size > 1g' -O -pv_free", "--select=pv_tags=x",
		"-o pv_all", "--config x", "--sort", "'"} {
		h := recordedHost(t)
		h.Responses = append(h.Responses, plantest.Response{Tool: "pvs", Stdout: pvs})
		obs := scan(t, h, thickPool(lvm.KeyPVSelection, line))
		fmt.Fprintf(&b, "== %s\n", line)
		if len(h.Commands) == 3 {
			fmt.Fprintf(&b, "ran: %s\n", h.Commands[2])
		}
		b.WriteString(plantest.FormatPlan(lvm.New().Plan(thickPool(lvm.KeyPVSelection, line), obs.Pools["fat"],
			vol("db_00000", uuidA, 4096), nil)))
		b.WriteString(plantest.FormatPlan(lvm.New().Plan(thickPool(lvm.KeyPVSelection, line), obs.Pools["fat"],
			vol("fat_00000", uuidB, 20000), findDevice(obs, "fat", "fat_00000"))))
	}
	h := recordedHost(t)
	h.Responses = append(h.Responses, plantest.Response{Tool: "pvs", Stdout: `{"report":[{"pv":[]}]}`})
	obs := scan(t, h, thickPool(lvm.KeyPVSelection, "--select pv_tags=x"))
	b.WriteString("== selects nothing\n")
	b.WriteString(plantest.FormatPlan(lvm.New().Plan(thickPool(), obs.Pools["fat"], vol("db_00000", uuidA, 4096), nil)))
	plantest.CheckGolden(t, "pv-selection", b.String())
}

func TestExplain(t *testing.T) {
	var b strings.Builder
	for stderr := range strings.SplitSeq(readTestdata(t, "complaints.txt"), "\n--\n") {
		steps, err := lvm.New().Plan(thinPool(), provider.PoolState{Space: provider.Space{GranularityKiB: 4096}},
			vol("db_00000", uuidA, 1), nil)
		if err != nil {
			t.Fatal(err)
		}
		err = lvm.New().Explain(*steps[0].Cmd, failedResult(stderr))
		fmt.Fprintf(&b, "== %s\n", strings.TrimSpace(stderr))
		if err == nil {
			b.WriteString("unknown\n")
			continue
		}
		plantest.WriteError(&b, err)
	}
	plantest.CheckGolden(t, "complaints", b.String())
}

// TestPropertyKeys checks that the keys that this package uses exist in the property catalog.
func TestPropertyKeys(t *testing.T) {
	data, err := os.ReadFile("../../../shared/model/prop/testdata/interface.tsv")
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{lvm.KeyCreateOptions, lvm.KeyCreateType, lvm.KeyPVSelection} {
		if !strings.Contains(string(data), "\n"+key+"\t") {
			t.Errorf("property %s is not in the catalog", key)
		}
	}
}

func TestKinds(t *testing.T) {
	var got []v1.ProviderKind
	for _, k := range lvm.New().Kinds() {
		got = append(got, k.Kind)
	}
	if d := cmp.Diff([]v1.ProviderKind{v1.ProviderKindLvm, v1.ProviderKindLvmThin}, got); d != "" {
		t.Error(d)
	}
}

func TestDevicePool(t *testing.T) {
	const gib = int64(1 << 30)
	disks := func(sizes ...int64) (out []provider.BlockDevice) {
		for i, s := range sizes {
			out = append(out, provider.BlockDevice{Path: fmt.Sprintf("/dev/vd%c", 'b'+i), SizeBytes: s})
		}
		return out
	}
	owned := provider.DevicePoolState{Exists: true, Owned: true}
	var b strings.Builder
	for _, tc := range []struct {
		name string
		want provider.DevicePool
		have provider.DevicePoolState
	}{
		{name: "LVM", want: provider.DevicePool{Kind: v1.ProviderKindLvm, Name: "fat", Devices: disks(gib, 2*gib)}},
		{
			name: "LVM_THIN on one disk",
			want: provider.DevicePool{Kind: v1.ProviderKindLvmThin, Name: "slim", Devices: disks(gib)},
		},
		{
			name: "LVM_THIN on three equal disks",
			want: provider.DevicePool{
				Kind:    v1.ProviderKindLvmThin,
				Name:    "slim",
				Devices: disks(1000*gib, 1001*gib, 1000*gib),
			},
		},
		{
			name: "LVM_THIN on unequal disks",
			want: provider.DevicePool{Kind: v1.ProviderKindLvmThin, Name: "slim", Devices: disks(10000*gib, 20000*gib)},
		},
		{
			name: "arguments",
			want: provider.DevicePool{
				Kind:    v1.ProviderKindLvmThin,
				Name:    "slim",
				Devices: disks(gib, gib),
				Args: provider.DevicePoolArgs{
					PV: []string{"--dataalignment", "4m"},
					VG: []string{"-s", "8m", "-Zy"},
					LV: []string{"-i1", "--poolmetadatasize=64m", "-L", "500m"},
				},
			},
		},
		{
			name: "existing LVM",
			want: provider.DevicePool{Kind: v1.ProviderKindLvm, Name: "fat", Devices: disks(gib)},
			have: owned,
		},
		{
			name: "partially created LVM_THIN",
			want: provider.DevicePool{Kind: v1.ProviderKindLvmThin, Name: "slim", Devices: disks(gib)},
			have: owned,
		},
		{
			name: "existing LVM_THIN",
			want: provider.DevicePool{Kind: v1.ProviderKindLvmThin, Name: "slim", Devices: disks(gib)},
			have: provider.DevicePoolState{Exists: true, Owned: true, Notes: map[string]string{"thin": "pool"}},
		},
		{
			name: "thin pool name taken by another volume",
			want: provider.DevicePool{Kind: v1.ProviderKindLvmThin, Name: "slim", Devices: disks(gib)},
			have: provider.DevicePoolState{Exists: true, Owned: true, Notes: map[string]string{"thin": "other"}},
		},
		{
			name: "foreign group",
			want: provider.DevicePool{Kind: v1.ProviderKindLvm, Name: "fat", Devices: disks(gib)},
			have: provider.DevicePoolState{Exists: true},
		},
		{name: "bad name", want: provider.DevicePool{Kind: v1.ProviderKindLvm, Name: "a b", Devices: disks(gib)}},
		{
			name: "reserved name",
			want: provider.DevicePool{Kind: v1.ProviderKindLvmThin, Name: "snapshots", Devices: disks(gib)},
		},
		{
			name: "force",
			want: provider.DevicePool{
				Kind: v1.ProviderKindLvm,
				Name: "fat",
				Args: provider.DevicePoolArgs{PV: []string{"-ff"}},
			},
		},
		{
			name: "yes in combined flags",
			want: provider.DevicePool{
				Kind: v1.ProviderKindLvm,
				Name: "fat",
				Args: provider.DevicePoolArgs{VG: []string{"-vy"}},
			},
		},
		{
			name: "abbreviated force",
			want: provider.DevicePool{
				Kind: v1.ProviderKindLvm,
				Name: "fat",
				Args: provider.DevicePoolArgs{VG: []string{"--forc"}},
			},
		},
		{
			name: "config",
			want: provider.DevicePool{
				Kind: v1.ProviderKindLvm,
				Name: "fat",
				Args: provider.DevicePoolArgs{VG: []string{"--config", "x"}},
			},
		},
		{
			name: "additional device",
			want: provider.DevicePool{
				Kind: v1.ProviderKindLvm,
				Name: "fat",
				Args: provider.DevicePoolArgs{VG: []string{"/dev/sda"}},
			},
		},
		{
			name: "LV arguments for LVM",
			want: provider.DevicePool{
				Kind: v1.ProviderKindLvm,
				Name: "fat",
				Args: provider.DevicePoolArgs{LV: []string{"-i2"}},
			},
		},
		{
			name: "RAID type of a thin pool",
			want: provider.DevicePool{
				Kind: v1.ProviderKindLvmThin,
				Name: "slim",
				Args: provider.DevicePoolArgs{LV: []string{"--type", "raid1"}},
			},
		},
		{
			name: "zpool arguments",
			want: provider.DevicePool{
				Kind: v1.ProviderKindLvm,
				Name: "fat",
				Args: provider.DevicePoolArgs{Zpool: []string{"mirror"}},
			},
		},
	} {
		fmt.Fprintf(&b, "== %s\n", tc.name)
		b.WriteString(plantest.FormatPlan(lvm.New().PlanDevicePool(tc.want, tc.have)))
	}
	plantest.CheckGolden(t, "device-pool", b.String())
}

func TestScanDevicePool(t *testing.T) {
	p := lvm.New()
	for _, tc := range []struct {
		name, pool, vgs string
		exit            int
		stderr          string
		want            provider.DevicePoolState
		fails           bool
	}{
		{
			name:   "none",
			pool:   "x",
			vgs:    `{"report":[{"vg":[]}]}`,
			exit:   5,
			stderr: `  Volume group "linstor_x" not found`,
		},
		{
			name:   "unreadable",
			pool:   "x",
			vgs:    `{"report":[{"vg":[]}]}`,
			exit:   5,
			stderr: "  Can't get lock for linstor_x.",
			fails:  true,
		},
		{
			name: "owned",
			pool: "pool",
			vgs:  strings.ReplaceAll(readTestdata(t, "vgs.json"), `"lab"`, `"linstor_pool"`),
			want: provider.DevicePoolState{
				Exists:  true,
				Owned:   true,
				Devices: []string{"/dev/vdc", "/dev/vdb"},
				Notes:   map[string]string{"thin": "pool", "grown size": "4132864k"},
			},
		},
		{
			name: "foreign",
			pool: "r0_00000",
			vgs:  strings.ReplaceAll(readTestdata(t, "vgs.json"), `"lab"`, `"linstor_r0_00000"`),
			want: provider.DevicePoolState{
				Exists:  true,
				Devices: []string{"/dev/vdc", "/dev/vdb"},
				Notes:   map[string]string{"thin": "other"},
			},
		},
	} {
		h := &plantest.Host{T: t, Responses: []plantest.Response{
			{Tool: "vgs", Stdout: tc.vgs, Stderr: tc.stderr, Exit: tc.exit},
			{
				Tool: "lvs",
				Stdout: strings.ReplaceAll(readTestdata(t, "lvs.json"), `"vg_name":"lab"`,
					`"vg_name":"linstor_`+tc.pool+`"`),
			},
		}}
		got, err := p.ScanDevicePool(context.Background(), h, v1.ProviderKindLvmThin, tc.pool)
		if d := cmp.Diff(tc.want, got); d != "" || (err != nil) != tc.fails {
			t.Errorf("%s: error %v, %s", tc.name, err, d)
		}
	}
	if b := p.BackingName(v1.ProviderKindLvmThin, "x"); b != "linstor_x/x" {
		t.Errorf("backing %s", b)
	}
	if b := p.BackingName(v1.ProviderKindLvm, "x"); b != "x" {
		t.Errorf("backing %s", b)
	}
}
