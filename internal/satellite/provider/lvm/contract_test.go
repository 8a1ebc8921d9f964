package lvm_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/lvm"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/providertest"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const drbdFilter = `devices { filter=["r|^/dev/drbd.*|"] }`

// lvmByMachine maps each simulated machine to its simulated LVM.
type lvmByMachine map[*simhost.Machine]*simhost.LVM

func (l lvmByMachine) setup(t testing.TB, pool provider.Pool) (*simhost.Machine, provider.Pool) {
	m := simhost.NewMachine("n1")
	m.AddDisk("/dev/vdb", "b", providertest.PoolKiB<<9)
	m.AddDisk("/dev/vdc", "c", providertest.PoolKiB<<9)
	l[m] = simhost.NewLVM(m)
	if err := l[m].AddVG("lab", "/dev/vdb", "/dev/vdc"); err != nil {
		t.Fatal(err)
	}
	if pool.Kind == v1.ProviderKindLvmThin {
		if err := l[m].AddThinPool("lab", "pool"); err != nil {
			t.Fatal(err)
		}
	}
	return m, pool
}

func (l lvmByMachine) foreignVolumeCreator(
	thin string, tags ...string,
) func(*simhost.Machine, provider.Pool, string) error {
	return func(m *simhost.Machine, _ provider.Pool, name string) error {
		return l[m].AddForeignLV("lab", thin, name, 8<<20, tags...)
	}
}

func TestContractThick(t *testing.T) {
	l := lvmByMachine{}
	providertest.Run(t, providertest.Harness{
		Kind: v1.ProviderKindLvm, Provider: lvm.New(),
		Setup:              func(t testing.TB) (*simhost.Machine, provider.Pool) { return l.setup(t, thickPool()) },
		WithMissingBacking: func(p provider.Pool) provider.Pool { p.Backing = "gone"; return p },
		ForeignObjects: map[string]func(*simhost.Machine, provider.Pool, string) error{
			"volume without tag": l.foreignVolumeCreator(""),
			"volume with other tags": l.foreignVolumeCreator("", "backup",
				"holdfast.uuid.aaaaaaaa-2222-4333-8444-555555555555"),
			"volume with two tags": l.foreignVolumeCreator("",
				"holdfast.uuid.11111111-2222-4333-8444-000000000007r_00000",
				"holdfast.uuid.aaaaaaaa-2222-4333-8444-555555555555"),
		},
		FillPool: func(m *simhost.Machine, _ provider.Pool) { l[m].FillVG("lab") },
		LinstorCreateCommands: func(_ provider.Pool, name string, sizeKiB int64) []hostio.Cmd {
			return []hostio.Cmd{
				hostio.Command("lvcreate", "--config", drbdFilter, "--yes", "--size", fmt.Sprintf("%dk", sizeKiB),
					"--name", name, "lab"),
			}
		},
		TakeOverRechecksTag: true,
	})
}

func TestContractThin(t *testing.T) {
	l := lvmByMachine{}
	providertest.Run(t, providertest.Harness{
		Kind: v1.ProviderKindLvmThin, Provider: lvm.New(),
		Setup:              func(t testing.TB) (*simhost.Machine, provider.Pool) { return l.setup(t, thinPool()) },
		WithMissingBacking: func(p provider.Pool) provider.Pool { p.Backing = "lab/gone"; return p },
		ForeignObjects: map[string]func(*simhost.Machine, provider.Pool, string) error{
			"volume without tag": l.foreignVolumeCreator("pool"),
			"other identity":     l.foreignVolumeCreator("pool", "holdfast.uuid.aaaaaaaa-2222-4333-8444-555555555555"),
		},
		LinstorCreateCommands: func(_ provider.Pool, name string, sizeKiB int64) []hostio.Cmd {
			return []hostio.Cmd{
				hostio.Command("lvcreate", "--config", drbdFilter, "--yes", "--virtualsize", fmt.Sprintf("%dk",
					sizeKiB), "--thinpool", "pool", "--name", name, "lab"),
			}
		},
		TakeOverRechecksTag: true,
	})
}

// A scan takes two commands and creating a volume takes one, for both kinds of pool, unless it is wiped.
func TestCommandCount(t *testing.T) {
	for _, pool := range []provider.Pool{thickPool(), thinPool()} {
		l := lvmByMachine{}
		m, pool := l.setup(t, pool)
		obs, err := lvm.New().Scan(context.Background(), m, []provider.Pool{pool})
		if err != nil {
			t.Fatal(err)
		}
		if c := m.Commands(); len(c) != 2 {
			t.Errorf("%s: a scan ran %v", pool.Kind, c)
		}
		m.ForgetCommands()
		pool.Props = map[string]string{"StorDriver/WipeNewVolumes": "false"}
		steps, err := lvm.New().Plan(pool, obs.Pools[pool.Name], vol("r_00000", uuidA, 8192), nil)
		if err != nil || len(steps) != 1 {
			t.Fatalf("%s: %v, %v", pool.Kind, steps, err)
		}
		if err := provider.Execute(context.Background(), m, steps[0]); err != nil {
			t.Fatal(err)
		}
		if c := m.Commands(); len(c) != 1 || m.DeviceSize("/dev/lab/r_00000") != 8<<20 {
			t.Errorf("%s: creating a volume ran %v", pool.Kind, c)
		}
	}
}

// A stale signature in the space of a new volume must not become visible.
func TestNewVolumeHasNoSignature(t *testing.T) {
	l := lvmByMachine{}
	m, pool := l.setup(t, thickPool())
	create := func(name, uuid string) {
		t.Helper()
		obs := observe(t, m, pool)
		steps, err := lvm.New().Plan(pool, obs.Pools[pool.Name], vol(name, uuid, 8192), nil)
		if err != nil {
			t.Fatal(err)
		}
		executeSteps(t, m, steps)
	}
	create("old_00000", uuidA)
	if err := m.WriteContent("/dev/lab/old_00000", "drbd-md", "stale"); err != nil {
		t.Fatal(err)
	}
	obs := observe(t, m, pool)
	steps, err := lvm.New().PlanDelete(pool, vol("old_00000", uuidA, 0), findDevice(obs, pool.Name, "old_00000"))
	if err != nil {
		t.Fatal(err)
	}
	executeSteps(t, m, steps)
	create("new_00000", uuidB)
	if got := m.ReadContent("/dev/lab/new_00000", "drbd-md"); got != "" {
		t.Errorf("the new volume has DRBD metadata: %s", got)
	}
}

func observe(t *testing.T, m *simhost.Machine, pool provider.Pool) provider.Observation {
	t.Helper()
	obs, err := lvm.New().Scan(context.Background(), m, []provider.Pool{pool})
	if err != nil {
		t.Fatal(err)
	}
	return obs
}

func executeSteps(t *testing.T, m *simhost.Machine, steps []provider.Step) {
	t.Helper()
	for _, s := range steps {
		if err := provider.Execute(context.Background(), m, s); err != nil {
			t.Fatal(err)
		}
	}
}

func TestSnapshotContract(t *testing.T) {
	l := lvmByMachine{}
	providertest.RunSnapshots(t, providertest.SnapshotHarness{
		Harness: providertest.Harness{Kind: v1.ProviderKindLvmThin, Provider: lvm.New(),
			Setup: func(t testing.TB) (*simhost.Machine, provider.Pool) { return l.setup(t, thinPool()) }},
		ReadData: func(m *simhost.Machine, _ provider.Pool, name string) string {
			return l[m].ReadVolumeContent("lab", name, simhost.KeyUserData)
		},
		CreateForeign: func(m *simhost.Machine, p provider.Pool, name string) error {
			return l.foreignVolumeCreator("pool")(m, p, name)
		},
	})
}

// TestThickSnapshot checks the size of a thick snapshot, and that one that does not fit is refused.
func TestThickSnapshot(t *testing.T) {
	const gib = 1 << 20
	state := provider.PoolState{Space: provider.Space{FreeKiB: 30 * gib, GranularityKiB: 4096}}
	for sourceKiB, want := range map[int64]string{
		8192: "--size 8192k", 2 * gib: "--size 1048576k", 100 * gib: "--size 20971520k", 200 * gib: "enough space",
	} {
		source := &provider.ObservedDevice{Name: "r_00000", UUID: uuidA, SizeKiB: sourceKiB}
		steps, err := lvm.New().PlanSnapshot(thickPool(), state, vol("r_00000", uuidA, 1), source,
			vol("r_00000_s1", uuidB, 1), nil)
		if got := fmt.Sprint(steps, err); !strings.Contains(got, want) {
			t.Errorf("%d KiB: got %s, want %s", sourceKiB, got, want)
		}
	}
}

// TestThickSnapshotHasTheSizeOfItsOrigin guards against a copy that reads only as much as the copy-on-write area holds.
func TestThickSnapshotHasTheSizeOfItsOrigin(t *testing.T) {
	const sizeKiB = 64 << 10
	l := lvmByMachine{}
	m, pool := l.setup(t, thickPool())
	if err := l[m].AddForeignLV("lab", "", "origin", sizeKiB<<10); err != nil {
		t.Fatal(err)
	}
	create := hostio.Cmd{Argv: []string{"lvcreate", "--config", drbdFilter, "--yes", "--snapshot", "--size", "8192k",
		"--name", "snap", "lab/origin"}}
	if _, err := hostio.RunChecked(t.Context(), m, create); err != nil {
		t.Fatal(err)
	}
	obs, err := lvm.New().Scan(t.Context(), m, []provider.Pool{pool})
	if got := obs.Devices[pool.Name]["snap"]; err != nil || got.SizeKiB != sizeKiB || got.AllocatedKiB != 8192 {
		t.Errorf("snapshot = %+v, %v", got, err)
	}
}

// TestSnapshotCommand checks that the snapshot is created inactive, with its ownership tag and the user's
// options.
func TestSnapshotCommand(t *testing.T) {
	obs := scan(t, recordedHost(t), thinPool())
	pool := thinPool(lvm.KeySnapshotOptions, "--permission r")
	steps, err := lvm.New().PlanSnapshot(pool, obs.Pools["slim"], vol("r0_00000", uuidA, 1),
		findDevice(obs, "slim", "r0_00000"), vol("r0_00000_s1", uuidB, 1), nil)
	if err != nil || len(steps) != 1 {
		t.Fatalf("%v, %v", steps, err)
	}
	want := "lvcreate --config 'devices { filter=[\"r|^/dev/drbd.*|\"] }' --yes --snapshot --setactivationskip y " +
		"--addtag holdfast.uuid." + uuidB +
		" --name r0_00000_s1 --permission r lab/r0_00000"
	if got := steps[0].Cmd.String(); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	for _, bad := range []string{"-k n", "--setactivationskip n", "--name x", "'"} {
		if _, err := lvm.New().PlanSnapshot(thinPool(lvm.KeySnapshotOptions, bad), obs.Pools["slim"],
			vol("r0_00000", uuidA, 1),
			findDevice(obs, "slim", "r0_00000"), vol("r0_00000_s1", uuidB, 1), nil); err == nil {
			t.Errorf("options %q were accepted", bad)
		}
	}
}
