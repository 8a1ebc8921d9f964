package file

import (
	"context"
	"fmt"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/providertest"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const poolDir = "/srv/pool"

func setup(kind v1.ProviderKind) func(testing.TB) (*simhost.Machine, provider.Pool) {
	return func(testing.TB) (*simhost.Machine, provider.Pool) {
		m := simhost.NewMachine("n1")
		m.MountFS(poolDir, simhost.FileSystem{Type: "xfs", CapacityBytes: providertest.PoolKiB << 10, Reflink: true})
		return m, provider.Pool{Name: "p1", Kind: kind, Backing: poolDir}
	}
}

func harness(kind v1.ProviderKind) providertest.Harness {
	h := providertest.Harness{
		Kind: kind, Provider: New(), Setup: setup(kind),
		WithMissingBacking: func(p provider.Pool) provider.Pool {
			p.Backing = "/srv/nothing"
			return p
		},
		ForeignObjects: foreignObjects,
		FillPool:       func(m *simhost.Machine, _ provider.Pool) { m.Fill(poolDir, 0) },
		LinstorCreateCommands: func(p provider.Pool, name string, sizeKiB int64) []hostio.Cmd {
			img := imagePath(p.Backing, name)
			return []hostio.Cmd{hostio.Command("truncate", fmt.Sprintf("--size=%d", sizeKiB<<10), img),
				hostio.Command("losetup", "--find", "--show", img)}
		},
		TakeOverRechecksTag: true,
	}
	if kind == v1.ProviderKindFileThin {
		h.FillPool = nil
	}
	return h
}

// foreignObjects lists ways to create a foreign object under a volume's name.
var foreignObjects = map[string]func(m *simhost.Machine, p provider.Pool, name string) error{
	"file without sidecar": func(m *simhost.Machine, p provider.Pool, name string) error {
		return m.AddForeignFile(imagePath(p.Backing, name), 'f', 1<<20)
	},
	"empty file without sidecar": func(m *simhost.Machine, p provider.Pool, name string) error {
		return m.AddForeignFile(imagePath(p.Backing, name), 'f', 0)
	},
	"attached file without sidecar": func(m *simhost.Machine, p provider.Pool, name string) error {
		if err := m.AddForeignFile(imagePath(p.Backing, name), 'f', 1<<20); err != nil {
			return err
		}
		_, err := m.AddForeignLoop(imagePath(p.Backing, name), 0)
		return err
	},
	"directory": func(m *simhost.Machine, p provider.Pool, name string) error {
		return m.AddForeignFile(imagePath(p.Backing, name), 'd', 0)
	},
	"symbolic link": func(m *simhost.Machine, p provider.Pool, name string) error {
		return m.AddForeignFile(imagePath(p.Backing, name), 'l', 12)
	},
	"sidecar of another volume": func(m *simhost.Machine, p provider.Pool, name string) error {
		if err := m.AddForeignFile(imagePath(p.Backing, name), 'f', 1<<20); err != nil {
			return err
		}
		return m.AddForeignFileWithData(sidecarPath(p.Backing, name), sidecar{
			UUID:    "other",
			Phase:   phaseReady,
			SizeKiB: 1024,
		}.file("").Data)
	},
	"broken sidecar": func(m *simhost.Machine, p provider.Pool, name string) error {
		if err := m.AddForeignFile(imagePath(p.Backing, name), 'f', 1<<20); err != nil {
			return err
		}
		return m.AddForeignFileWithData(sidecarPath(p.Backing, name), []byte(`{"uuid":`))
	},
	"directory in place of the sidecar": func(m *simhost.Machine, p provider.Pool, name string) error {
		return m.AddForeignFile(sidecarPath(p.Backing, name), 'd', 0)
	},
	"deleted file on a loop device": func(m *simhost.Machine, p provider.Pool, name string) error {
		img := imagePath(p.Backing, name)
		if err := m.WriteFile(context.Background(), hostio.File{Path: img, Data: make([]byte, 8192)}); err != nil {
			return err
		}
		_, err := m.AddForeignLoop(img, 0)
		m.Unlink(img)
		return err
	},
}

func TestContractThick(t *testing.T) { providertest.Run(t, harness(v1.ProviderKindFile)) }

func TestContractThin(t *testing.T) { providertest.Run(t, harness(v1.ProviderKindFileThin)) }

func TestSnapshotContract(t *testing.T) {
	for _, kind := range []v1.ProviderKind{v1.ProviderKindFile, v1.ProviderKindFileThin} {
		t.Run(string(kind), func(t *testing.T) {
			providertest.RunSnapshots(t, providertest.SnapshotHarness{
				Harness: providertest.Harness{
					Kind:     kind,
					Provider: New(),
					Setup: func(t testing.TB) (*simhost.Machine, provider.Pool) {
						m := simhost.NewMachine("n1")
						m.MakeDir(poolDir)
						m.MountFS(poolDir, simhost.FileSystem{
							Type:          "xfs",
							CapacityBytes: providertest.PoolKiB << 10,
							Reflink:       true,
						})
						return m, provider.Pool{Name: "p1", Kind: kind, Backing: poolDir}
					},
				},
				ReadData: func(m *simhost.Machine, p provider.Pool, name string) string {
					return m.ReadFileContent(imagePath(p.Backing, name), simhost.KeyUserData)
				},
				CreateForeign: foreignObjects["file without sidecar"],
			})
		})
	}
}

// If the file system cannot share blocks, the pool reports that before a slow copy is started.
func TestFullCopyWithoutReflinks(t *testing.T) {
	for kind, canReflink := range map[string]bool{
		"ext4":  false,
		"tmpfs": false,
		"xfs":   true,
		"btrfs": true,
		"zfs":   true,
	} {
		m := simhost.NewMachine("n1")
		m.MakeDir(poolDir)
		m.MountFS(poolDir, simhost.FileSystem{Type: kind, CapacityBytes: 1 << 30})
		pool := provider.Pool{Name: "p1", Kind: v1.ProviderKindFileThin, Backing: poolDir}
		obs, err := New().Scan(context.Background(), m, []provider.Pool{pool})
		if err != nil {
			t.Fatal(err)
		}
		if why := obs.Pools["p1"].FullCopyReason; (why == "") != canReflink {
			t.Errorf("%s: %q", kind, why)
		}
	}
}
