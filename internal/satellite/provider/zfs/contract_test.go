package zfs_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/providertest"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/zfs"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

func TestContract(t *testing.T) {
	for _, kind := range []v1.ProviderKind{v1.ProviderKindZfs, v1.ProviderKindZfsThin} {
		t.Run(string(kind), func(t *testing.T) {
			zfsOf := map[*simhost.Machine]*simhost.ZFS{}
			h := providertest.Harness{
				Kind: kind, Provider: zfs.New(),
				Setup: func(t testing.TB) (*simhost.Machine, provider.Pool) {
					m := simhost.NewMachine("n1")
					m.AddDisk("/dev/vdb", "b", providertest.PoolKiB<<10)
					zfsOf[m] = simhost.NewZFS(m)
					if err := zfsOf[m].AddPool("tank", "/dev/vdb"); err != nil {
						t.Fatal(err)
					}
					zfsOf[m].AddDataset("tank/volumes", nil)
					return m, provider.Pool{Name: "p", Kind: kind, Backing: "tank/volumes"}
				},
				WithMissingBacking: func(p provider.Pool) provider.Pool { p.Backing = "gone"; return p },
				ForeignObjects: map[string]func(*simhost.Machine, provider.Pool, string) error{
					"volume without property": func(m *simhost.Machine, p provider.Pool, name string) error {
						zfsOf[m].AddForeignVolume(p.Backing+"/"+name, 8<<20, nil)
						return nil
					},
					"volume with a different UUID": func(m *simhost.Machine, p provider.Pool, name string) error {
						zfsOf[m].AddForeignVolume(p.Backing+"/"+name, 8<<20,
							map[string]string{"holdfast:uuid": "aaaaaaaa-2222-4333-8444-555555555555"})
						return nil
					},
					"volume that inherits the UUID": func(m *simhost.Machine, p provider.Pool, name string) error {
						zfsOf[m].AddDataset(p.Backing,
							map[string]string{"holdfast:uuid": "11111111-2222-4333-8444-000000000007" + name})
						zfsOf[m].AddForeignVolume(p.Backing+"/"+name, 8<<20, nil)
						return nil
					},
					"file system": func(m *simhost.Machine, p provider.Pool, name string) error {
						zfsOf[m].AddForeignDataset(p.Backing + "/" + name)
						return nil
					},
				},
				LinstorCreateCommands: func(p provider.Pool, name string, sizeKiB int64) []hostio.Cmd {
					return []hostio.Cmd{
						hostio.Command("zfs", "create", "-V", fmt.Sprint(sizeKiB<<10), p.Backing+"/"+name),
						hostio.Command("udevadm", "settle"),
					}
				},
			}
			if kind == v1.ProviderKindZfs {
				h.FillPool = func(m *simhost.Machine, _ provider.Pool) { zfsOf[m].Fill("tank") }
			}
			providertest.Run(t, h)
		})
	}
}

// A scan takes two commands. Creating a volume takes one command plus the wait for its device.
func TestCommandCount(t *testing.T) {
	m := simhost.NewMachine("n1")
	m.AddDisk("/dev/vdb", "b", 1<<30)
	if err := simhost.NewZFS(m).AddPool("tank", "/dev/vdb"); err != nil {
		t.Fatal(err)
	}
	obs, err := zfs.New().Scan(context.Background(), m, []provider.Pool{thickPool()})
	if err != nil {
		t.Fatal(err)
	}
	if c := m.Commands(); len(c) != 2 {
		t.Errorf("a scan ran %v", c)
	}
	steps, err := zfs.New().Plan(thickPool(), obs.Pools["fat"], vol("r_00000", uuidA, 8192), nil)
	if err != nil || len(steps) != 2 {
		t.Errorf("creating a volume takes %v, %v", steps, err)
	}
}

// A snapshot that is taken after the scan still prevents the deletion.
func TestSnapshotIsKept(t *testing.T) {
	m := simhost.NewMachine("n1")
	m.AddDisk("/dev/vdb", "b", 1<<30)
	z := simhost.NewZFS(m)
	if err := z.AddPool("tank", "/dev/vdb"); err != nil {
		t.Fatal(err)
	}
	z.AddForeignVolume("tank/r_00000", 8<<20, map[string]string{"holdfast:uuid": uuidA})
	pool := thickPool(zfs.KeyDeleteStrategy, "Delete")
	planDelete := func() ([]provider.Step, error) {
		obs, err := zfs.New().Scan(context.Background(), m, []provider.Pool{pool})
		if err != nil {
			t.Fatal(err)
		}
		return zfs.New().PlanDelete(pool, vol("r_00000", uuidA, 0), findDevice(obs, "fat", "r_00000"))
	}
	steps, err := planDelete()
	if err != nil || len(steps) != 2 {
		t.Fatalf("%v, %v", steps, err)
	}
	z.Snapshot("tank/r_00000", "s")
	for _, s := range steps {
		err = provider.Execute(context.Background(), m, s)
	}
	var exit *hostio.ExitError
	if !errors.As(err, &exit) {
		t.Fatalf("destroy with a snapshot: %v", err)
	}
	if err := zfs.New().Explain(exit.Cmd, exit.Result); !errors.Is(err, zfs.ErrDependents) {
		t.Errorf("explained as %v", err)
	}
	if steps, err := planDelete(); err == nil {
		t.Errorf("planned %v although the volume has a snapshot", steps)
	}
}

// A volume can be removed immediately after it was created, although zfs reports it as busy while udev probes
// the new device.
func TestRemoveWhileUdevProbes(t *testing.T) {
	m := simhost.NewMachine("n1")
	m.AddDisk("/dev/vdb", "b", 1<<30)
	if err := simhost.NewZFS(m).AddPool("tank", "/dev/vdb"); err != nil {
		t.Fatal(err)
	}
	ctx, p := context.Background(), zfs.New()
	execute := func(steps []provider.Step, err error) {
		t.Helper()
		for _, s := range steps {
			err = errors.Join(err, provider.Execute(ctx, m, s))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	scanPool := func() provider.Observation {
		t.Helper()
		obs, err := p.Scan(ctx, m, []provider.Pool{thickPool()})
		if err != nil {
			t.Fatal(err)
		}
		return obs
	}
	want := vol("r_00000", uuidA, 8192)
	execute(p.Plan(thickPool(), scanPool().Pools["fat"], want, nil))
	r, err := m.Run(ctx, hostio.Command("zfs", "destroy", "tank/r_00000"))
	if err != nil || !errors.Is(p.Explain(hostio.Command("zfs", "destroy", "tank/r_00000"), r), zfs.ErrInUse) {
		t.Fatalf("without waiting: %v, %s", err, r.Stderr)
	}
	execute(p.PlanDelete(thickPool(), want, findDevice(scanPool(), "fat", "r_00000")))
	if d := findDevice(scanPool(), "fat", "r_00000"); d != nil {
		t.Errorf("left behind: %+v", d)
	}
}

func TestSnapshotContract(t *testing.T) {
	for _, kind := range []v1.ProviderKind{v1.ProviderKindZfs, v1.ProviderKindZfsThin} {
		t.Run(string(kind), func(t *testing.T) {
			zfsOf := map[*simhost.Machine]*simhost.ZFS{}
			providertest.RunSnapshots(t, providertest.SnapshotHarness{
				Harness: providertest.Harness{
					Kind:     kind,
					Provider: zfs.New(),
					Setup: func(t testing.TB) (*simhost.Machine, provider.Pool) {
						m := simhost.NewMachine("n1")
						m.AddDisk("/dev/vdb", "b", providertest.PoolKiB<<10)
						zfsOf[m] = simhost.NewZFS(m)
						if err := zfsOf[m].AddPool("tank", "/dev/vdb"); err != nil {
							t.Fatal(err)
						}
						return m, provider.Pool{Name: "p", Kind: kind, Backing: "tank"}
					},
				},
				ReadData: func(m *simhost.Machine, p provider.Pool, name string) string {
					obs, err := zfs.New().Scan(context.Background(), m.Process(), []provider.Pool{p})
					if err != nil {
						return err.Error()
					}
					return zfsOf[m].ReadSnapshotContent(p.Backing+"/"+obs.Devices[p.Name][name].Name,
						simhost.KeyUserData)
				},
				// The snapshot inherits the UUID of its volume.
				CreateForeign: func(m *simhost.Machine, p provider.Pool, name string) error {
					volume, snap, _ := strings.Cut(name, "@")
					zfsOf[m].Snapshot(p.Backing+"/"+volume, snap)
					return nil
				},
			})
		})
	}
}

// Options that affect other datasets or override the UUID are rejected.
func TestSnapshotOptions(t *testing.T) {
	want, have := vol("r_00000", uuidA, 1), &provider.ObservedDevice{Pool: "fat", Name: "r_00000", UUID: uuidA}
	snap := provider.Volume{Name: "r_00000@s1", UUID: "77777777-2222-4333-8444-555555555555"}
	for _, bad := range []string{"-r", "-R", "-o holdfast:uuid=x", "-oholdfast:uuid=x", "tank/other@s1", "'"} {
		pool := thickPool()
		pool.Props = map[string]string{zfs.KeySnapshotOptions: bad}
		if steps, err := zfs.New().PlanSnapshot(pool, provider.PoolState{}, want, have, snap, nil); err == nil {
			t.Errorf("options %q were accepted: %v", bad, steps)
		}
	}
	for _, name := range []string{"r_00000", "r_00000@", "r_00000@a,b", "r_00000@%", "r_00000@-r"} {
		invalid := snap
		invalid.Name = name
		if steps, err := zfs.New().PlanSnapshotDelete(thickPool(), invalid, &provider.ObservedDevice{
			Name: name,
			UUID: snap.UUID,
		}); err == nil {
			t.Errorf("the name %q was accepted: %v", name, steps)
		}
	}
}
