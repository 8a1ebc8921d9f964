package physical_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/lvm"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/physical"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/plantest"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/zfs"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

func newCreator() *physical.Creator { return physical.NewCreator(lvm.New(), zfs.New()) }

func newRequest(kind v1.ProviderKind, devices ...string) v1.PhysicalStorageCreate {
	return v1.PhysicalStorageCreate{ProviderKind: kind, PoolName: "tank", DevicePaths: devices}
}

func modified(r v1.PhysicalStorageCreate, change func(r *v1.PhysicalStorageCreate)) v1.PhysicalStorageCreate {
	change(&r)
	return r
}

// hostWithoutPool returns a host on which nothing has the pool's name.
func hostWithoutPool(t *testing.T) *plantest.Host {
	return &plantest.Host{T: t, Responses: []plantest.Response{
		{
			Tool:   "lsblk --json --bytes --nodeps --output KNAME,PATH /dev/disk/by-id/ata-1",
			Stdout: `{"blockdevices":[{"kname":"sda","path":"/dev/sda"}]}`,
		},
		{Tool: "lsblk --json --bytes --nodeps", Exit: 32, Stderr: "not a block device"},
		{Tool: "lsblk", Stdout: readTestdata(t, "lsblk.json")},
		{Tool: "vgs", Exit: 5, Stdout: `{"report":[{"vg":[]}]}`, Stderr: `Volume group "x" not found`},
		{Tool: "zpool", Exit: 1, Stderr: "cannot open 'tank': no such pool"},
	}}
}

func TestPlanCreate(t *testing.T) {
	const lvmThin, zfsKind = v1.ProviderKindLvmThin, v1.ProviderKindZfs
	var b strings.Builder
	for _, tc := range []struct {
		name string
		req  v1.PhysicalStorageCreate
	}{
		{"LVM", newRequest(v1.ProviderKindLvm, "/dev/sda")},
		{"LVM_THIN", newRequest(lvmThin, "/dev/sda", "/dev/nvme0n1")},
		{"ZFS mirror by links",
			modified(newRequest(zfsKind, "/dev/disk/by-id/ata-1", "/dev/sde"), func(r *v1.PhysicalStorageCreate) {
				r.ZpoolCreateArguments = []string{"-o ashift=12", "mirror"}
			})},
		{"default name", modified(newRequest(lvmThin, "/dev/sda"), func(r *v1.PhysicalStorageCreate) {
			r.PoolName = ""
		})},
		{"arguments", modified(newRequest(lvmThin, "/dev/sda"), func(r *v1.PhysicalStorageCreate) {
			r.PVCreateArguments, r.VGCreateArguments, r.LVCreateArguments = []string{"--dataalignment", "4m"},
				[]string{"-s 8m"}, []string{"--chunksize=128k"}
		})},
		{"missing device", newRequest(lvmThin, "/dev/sdx")},
		{"twice", newRequest(lvmThin, "/dev/sda", "/dev/disk/by-id/ata-1")},
		{"file system", newRequest(lvmThin, "/dev/vda")},
		{"physical volume in use", newRequest(lvmThin, "/dev/vdb")},
		{"partition", newRequest(lvmThin, "/dev/sdb1")},
		{"partitioned disk", newRequest(zfsKind, "/dev/sdb")},
		{"empty partition table", newRequest(zfsKind, "/dev/sdc")},
		{"too small", newRequest(lvmThin, "/dev/sdd")},
		{"read-only", newRequest(lvmThin, "/dev/sdf")},
		{"DRBD", newRequest(lvmThin, "/dev/drbd1001")},
		{"loop", newRequest(lvmThin, "/dev/loop0")},
		{"zvol", newRequest(lvmThin, "/dev/zd0")},
		{"zram swap", newRequest(lvmThin, "/dev/zram0")},
		{"one usable and one unusable device", newRequest(lvmThin, "/dev/sda", "/dev/vda")},
		{"no device", newRequest(lvmThin)},
		{"relative path", newRequest(lvmThin, "sda")},
		{"path with parent", newRequest(lvmThin, "/dev/../sda")},
		{"other kind", newRequest(v1.ProviderKindSpdk, "/dev/sda")},
		{"RAID level", modified(newRequest(lvmThin, "/dev/sda"), func(r *v1.PhysicalStorageCreate) {
			r.RaidLevel = "RAID5"
		})},
		{"VDO", modified(newRequest(lvmThin, "/dev/sda"), func(r *v1.PhysicalStorageCreate) { r.VDOEnable = true })},
		{"size without VDO", modified(newRequest(lvmThin, "/dev/sda"), func(r *v1.PhysicalStorageCreate) {
			r.VDOLogicalSizeKiB = 1 << 30
		})},
		{"SED", modified(newRequest(lvmThin, "/dev/sda"), func(r *v1.PhysicalStorageCreate) { r.Sed = true })},
		{"force", modified(newRequest(lvmThin, "/dev/sda"), func(r *v1.PhysicalStorageCreate) {
			r.VGCreateArguments = []string{"--metadatasize 1m -f"}
		})},
		{"unterminated quote", modified(newRequest(lvmThin, "/dev/sda"), func(r *v1.PhysicalStorageCreate) {
			r.VGCreateArguments = []string{"'"}
		})},
	} {
		fmt.Fprintf(&b, "== %s\n", tc.name)
		h := hostWithoutPool(t)
		h.Responses = append(h.Responses, plantest.Response{Tool: "modprobe", Exit: 1})
		o, err := newCreator().Observe(context.Background(), h, tc.req)
		if err != nil {
			plantest.WriteError(&b, err)
			continue
		}
		b.WriteString(plantest.FormatPlan(newCreator().PlanCreate(tc.req, o)))
		if backing, err := newCreator().BackingName(tc.req); err == nil {
			fmt.Fprintf(&b, "backing: %s\n", backing)
		}
	}
	plantest.CheckGolden(t, "plan", b.String())
}

// createPool plans and executes steps until there is nothing left to do.
func createPool(h hostio.Host, r v1.PhysicalStorageCreate) error {
	for range 6 {
		o, err := newCreator().Observe(context.Background(), h, r)
		if err != nil {
			return err
		}
		steps, err := newCreator().PlanCreate(r, o)
		if err != nil || len(steps) == 0 {
			return err
		}
		for _, s := range steps {
			if err := provider.Execute(context.Background(), h, s); err != nil {
				return err
			}
		}
	}
	return fmt.Errorf("the plan does not converge")
}

func newMachine() *simhost.Machine {
	m := simhost.NewMachine("n1")
	for _, d := range []string{"b", "c", "d"} {
		m.AddDisk("/dev/vd"+d, d, 2<<30)
	}
	simhost.NewLVM(m)
	simhost.NewZFS(m)
	return m
}

func kinds() []v1.ProviderKind {
	return []v1.ProviderKind{v1.ProviderKindLvm, v1.ProviderKindLvmThin, v1.ProviderKindZfs, v1.ProviderKindZfsThin}
}

func providerOf(kind v1.ProviderKind) provider.Provider {
	if kind == v1.ProviderKindLvm || kind == v1.ProviderKindLvmThin {
		return lvm.New()
	}
	return zfs.New()
}

// A new device pool can be used as a storage pool, and its disks are no longer listed as unused.
func TestCreateAndUse(t *testing.T) {
	for _, kind := range kinds() {
		t.Run(string(kind), func(t *testing.T) {
			m := newMachine()
			r := newRequest(kind, "/dev/vdb", "/dev/disk/by-id/virtio-c")
			if err := createPool(m, r); err != nil {
				t.Fatal(err)
			}
			backing, err := newCreator().BackingName(r)
			if err != nil {
				t.Fatal(err)
			}
			pool := provider.Pool{Name: "p", Kind: kind, Backing: backing}
			obs, err := providerOf(kind).Scan(context.Background(), m, []provider.Pool{pool})
			if err != nil || obs.Pools["p"].Err != nil {
				t.Fatalf("scan: %v, %v", err, obs.Pools["p"].Err)
			}
			if total := obs.Pools["p"].Space.TotalKiB; total < 3<<20 {
				t.Errorf("the pool has only %d KiB", total)
			}
			left, err := physical.ListUnused(context.Background(), m)
			if err != nil || len(left) != 1 || left[0].Path != "/dev/vdd" {
				t.Errorf("still listed as unused: %v, %v", left, err)
			}
			m.ForgetCommands()
			if err := createPool(m, r); err != nil || len(m.Changes()) != 0 {
				t.Errorf("second run: %v, changes %v", err, m.Changes())
			}
			other := modified(r, func(r *v1.PhysicalStorageCreate) { r.DevicePaths = []string{"/dev/vdb", "/dev/vdd"} })
			if _, isAPIError := apierror.As(createPool(m, other)); !isAPIError {
				t.Error("want an error for the same pool name on different devices")
			}
		})
	}
}

func TestCrash(t *testing.T) {
	for _, kind := range kinds() {
		for name, f := range map[string]simhost.Fault{
			"killed":     {Kind: simhost.Crash},
			"power loss": {Kind: simhost.PowerLoss, LostChanges: -1},
			"lost reply": {Kind: simhost.UnknownOutcome},
		} {
			t.Run(string(kind)+" "+name, func(t *testing.T) {
				for k := range 3 {
					m := newMachine()
					m.SetFaults(simhost.AfterChange(k, f))
					_ = createPool(m.Process(), newRequest(kind, "/dev/vdb", "/dev/vdc"))
					m.SetFaults(nil)
					if err := createPool(m.Process(), newRequest(kind, "/dev/vdb", "/dev/vdc")); err != nil {
						t.Errorf("after a fault at change %d: %v", k, err)
					}
				}
			})
		}
	}
}

// Existing data on a disk is never overwritten, whatever it is and whenever it appeared.
func TestDataIsSafe(t *testing.T) {
	signatures := map[string]string{
		"file system": simhost.KeyFSType,
		"LUKS":        "luks",
		"DRBD":        "drbd-md",
		"LVM":         "lvm",
		"ZFS":         "zfs",
		"partitions":  simhost.KeyPartitionTable,
	}
	for _, kind := range kinds() {
		for name, mark := range signatures {
			m := newMachine()
			if err := m.WriteContent("/dev/vdc", mark, "ext4"); err != nil {
				t.Fatal(err)
			}
			if _, isAPIError := apierror.As(createPool(m, newRequest(kind, "/dev/vdb", "/dev/vdc"))); !isAPIError {
				t.Errorf("%s over %s: want an error", kind, name)
			}
			if len(m.Changes()) != 0 || m.ReadContent("/dev/vdc", mark) != "ext4" {
				t.Errorf("%s over %s: changed by %v", kind, name, m.Changes())
			}
		}
		// Between the scan and the command, the tool's own check protects the data.
		m := newMachine()
		r := newRequest(kind, "/dev/vdb")
		o, err := newCreator().Observe(context.Background(), m, r)
		if err != nil {
			t.Fatal(err)
		}
		steps, err := newCreator().PlanCreate(r, o)
		if err != nil {
			t.Fatal(err)
		}
		if err := m.WriteContent("/dev/vdb", simhost.KeyFSType, "xfs"); err != nil {
			t.Fatal(err)
		}
		if err := provider.Execute(context.Background(), m, steps[0]); err == nil ||
			m.ReadContent("/dev/vdb", simhost.KeyFSType) != "xfs" {
			t.Errorf("%s over a new file system: %v", kind, err)
		}
	}
}

func TestForeignPoolWithSameName(t *testing.T) {
	m := simhost.NewMachine("n1")
	m.AddDisk("/dev/vdb", "b", 2<<30)
	m.AddDisk("/dev/vdc", "c", 2<<30)
	l, z := simhost.NewLVM(m), simhost.NewZFS(m)
	if err := l.AddVG("tank", "/dev/vdb"); err != nil {
		t.Fatal(err)
	}
	if err := z.AddPool("tank", "/dev/vdb"); err != nil {
		t.Fatal(err)
	}
	for _, kind := range []v1.ProviderKind{v1.ProviderKindLvm, v1.ProviderKindZfs} {
		for _, dev := range []string{"/dev/vdb", "/dev/vdc"} {
			f, isAPIError := apierror.As(createPool(m, newRequest(kind, dev)))
			if !isAPIError || f.Code != v1.FailExistsStoragePool {
				t.Errorf("%s on %s: %v", kind, dev, f)
			}
		}
	}
	if len(m.Changes()) != 0 {
		t.Errorf("changes: %v", m.Changes())
	}
}

func TestDevicesAreNeverForced(t *testing.T) {
	for _, kind := range kinds() {
		r := newRequest(kind, "/dev/sda", "/dev/nvme0n1")
		o, err := newCreator().Observe(context.Background(), hostWithoutPool(t), r)
		if err != nil {
			t.Fatal(err)
		}
		steps, err := newCreator().PlanCreate(r, o)
		if err != nil {
			t.Fatal(err)
		}
		for _, w := range []string{"-f", "-ff", "--force", "-y", "--yes"} {
			if slices.Contains(steps[0].Cmd.Argv, w) {
				t.Errorf("%s: %s", kind, steps[0].Cmd)
			}
		}
	}
}

func extension(kind v1.ProviderKind, devices ...string) v1.PhysicalStorageCreate {
	return modified(newRequest(kind, devices...), func(r *v1.PhysicalStorageCreate) { r.Extend = true })
}

func totalKiB(t *testing.T, m *simhost.Machine, kind v1.ProviderKind) int64 {
	t.Helper()
	backing, _ := newCreator().BackingName(newRequest(kind, "/dev/vdb"))
	obs, err := providerOf(kind).Scan(t.Context(), m, []provider.Pool{{Name: "p", Kind: kind, Backing: backing}})
	if err != nil {
		t.Fatal(err)
	}
	return obs.Pools["p"].Space.TotalKiB
}

// An extension resumes after a lost reply to any of its commands, and then changes nothing more.
func TestExtend(t *testing.T) {
	for _, kind := range kinds() {
		for k := range 3 {
			m := newMachine()
			if err := createPool(m, newRequest(kind, "/dev/vdb")); err != nil {
				t.Fatal(err)
			}
			r := extension(kind, "/dev/vdb", "/dev/disk/by-id/virtio-c")
			m.SetFaults(simhost.AfterChange(k, simhost.Fault{Kind: simhost.UnknownOutcome}))
			_ = createPool(m.Process(), r)
			m.SetFaults(nil)
			if err := createPool(m, r); err != nil || totalKiB(t, m, kind) < 3<<20 {
				t.Errorf("%s, fault %d: %v, %d KiB", kind, k, err, totalKiB(t, m, kind))
			}
			m.ForgetCommands()
			if err := createPool(m, r); err != nil || len(m.Changes()) != 0 {
				t.Errorf("%s, second run: %v, changes %v", kind, err, m.Changes())
			}
		}
	}
}

func TestExtendIsRefused(t *testing.T) {
	for _, kind := range kinds() {
		m := newMachine()
		expectRefusal := func(want string, devices ...string) {
			t.Helper()
			m.ForgetCommands()
			f, ok := apierror.As(createPool(m, extension(kind, devices...)))
			if !ok || !strings.Contains(f.Message+f.Cause, want) || len(m.Changes()) != 0 {
				t.Errorf("%s on %v: got %v with changes %v, want %q", kind, devices, f, m.Changes(), want)
			}
		}
		expectRefusal("does not have it", "/dev/vdb")
		other := modified(newRequest(kind, "/dev/vdd"), func(r *v1.PhysicalStorageCreate) { r.PoolName = "other" })
		if err := errors.Join(createPool(m, newRequest(kind, "/dev/vdb")), createPool(m, other)); err != nil {
			t.Fatal(err)
		}
		expectRefusal("unlisted devices /dev/vdb", "/dev/vdc")
		expectRefusal("cannot use device /dev/vdd", "/dev/vdb", "/dev/vdc", "/dev/vdd")
	}
}
