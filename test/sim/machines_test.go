package sim_test

import (
	"fmt"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// machine is a simulated host and its storage.
type machine struct {
	*cluster.Node
	pools []provider.Pool
	lvm   *simhost.LVM
	zfs   *simhost.ZFS
	// services and stopPromoter are nil unless the run has gateway targets.
	services     *simhost.Services
	stopPromoter func()
	// filledBytes holds, for each full pool directory, the number of bytes that were used to fill it.
	filledBytes  map[string]int64
	disconnected bool
	// foreignNames holds the storage names that foreign volumes occupy, by pool.
	foreignNames map[string]map[string]bool
}

const poolKiB = 4 << 20

func (s *simulation) addMachine(name string) *machine {
	m := &machine{
		Node:         s.c.AddNode(name, poolKiB),
		filledBytes:  map[string]int64{},
		foreignNames: map[string]map[string]bool{},
	}
	m.pools = append(m.pools, provider.Pool{Name: "pool", Kind: v1.ProviderKindFileThin, Backing: "/pool"})
	secondPool := s.rnd.IntN(6)
	if s.replicated && !s.exactSize {
		// DRBD cannot combine devices whose sizes are rounded up differently, so use file pools only.
		secondPool = 0
	}
	switch secondPool {
	case 0:
		m.Machine.MountFS("/thick", simhost.FileSystem{Type: "ext4", CapacityBytes: poolKiB << 10})
		m.addPool(v1.ProviderKindFile, "/thick")
	case 1, 2:
		m.addLVM(secondPool == 2)
	case 3, 4:
		m.Machine.AddDisk("/dev/vdd", "d", poolKiB<<10)
		m.zfs = simhost.NewZFS(m.Machine)
		must(m.zfs.AddPool("tank", "/dev/vdd"))
		m.addPool(map[int]v1.ProviderKind{3: v1.ProviderKindZfs, 4: v1.ProviderKindZfsThin}[secondPool], "tank")
	}
	for _, p := range m.pools {
		m.foreignNames[p.Name] = map[string]bool{}
		// In a replicated run, a name conflict would block the peers too.
		if !s.replicated && s.rnd.IntN(2) == 0 {
			m.addForeignVolume(p, fmt.Sprintf("a%d_%05d", s.rnd.IntN(numNames), s.rnd.IntN(2)), s.rnd.IntN(3))
		}
		m.addForeignVolume(p, "other_00000", s.rnd.IntN(3))
	}
	return m
}

func (m *machine) addPool(kind v1.ProviderKind, backing string) {
	m.pools = append(m.pools, provider.Pool{Name: "pool2", Kind: kind, Backing: backing})
}

func (m *machine) addLVM(thin bool) {
	m.Machine.AddDisk("/dev/vdb", "b", poolKiB<<9)
	m.Machine.AddDisk("/dev/vdc", "c", poolKiB<<9)
	m.lvm = simhost.NewLVM(m.Machine)
	must(m.lvm.AddVG("vg", "/dev/vdb", "/dev/vdc"))
	if !thin {
		m.addPool(v1.ProviderKindLvm, "vg")
		return
	}
	must(m.lvm.AddThinPool("vg", "thin"))
	m.addPool(v1.ProviderKindLvmThin, "vg/thin")
}

// otherUUID is the UUID of the volumes that belong to another cluster.
const otherUUID = "aaaaaaaa-2222-4333-8444-555555555555"

// addForeignVolume creates a foreign volume that is named like a Holdfast volume. Variant 0 is a plain
// volume, variant 1 has an unrelated tag or loop device, and variant 2 has the ownership tag of another
// cluster.
func (m *machine) addForeignVolume(p provider.Pool, name string, variant int) {
	m.foreignNames[p.Name][name] = true
	switch p.Kind {
	case v1.ProviderKindFile, v1.ProviderKindFileThin:
		m.addForeignImage(p.Backing, name, variant)
	case v1.ProviderKindLvm, v1.ProviderKindLvmThin:
		pool := map[bool]string{true: "thin"}[p.Kind == v1.ProviderKindLvmThin]
		tags := [][]string{nil, {"backup"}, {"holdfast.uuid." + otherUUID}}[variant]
		must(m.lvm.AddForeignLV("vg", pool, name, 8<<20, tags...))
	default:
		props := []map[string]string{nil, {"other:uuid": "x"}, {"holdfast:uuid": otherUUID}}[variant]
		m.zfs.AddForeignVolume(p.Backing+"/"+name, 8<<20, props)
	}
}

func (m *machine) addForeignImage(dir, name string, variant int) {
	img := dir + "/" + name + ".img"
	must(m.Machine.AddForeignFile(img, 'f', 1<<20))
	switch variant {
	case 1:
		_, err := m.Machine.AddForeignLoop(img, 0)
		must(err)
	case 2:
		sidecar := dir + "/." + name + ".img.holdfast"
		data := fmt.Appendf(nil, `{"uuid":%q,"phase":"ready","size_kib":1024}`, otherUUID)
		must(m.Machine.AddForeignFileWithData(sidecar, data))
	}
}

// setPoolFull uses up the free space of a file pool, or frees it again. It reports whether anything changed.
func (m *machine) setPoolFull(dir string, full bool) bool {
	taken, isFull := m.filledBytes[dir]
	switch {
	case full == isFull:
		return false
	case full:
		free := m.Machine.FreeBytes(dir)
		m.filledBytes[dir] = free - 300<<10
		m.Machine.Fill(dir, 300<<10)
	default:
		delete(m.filledBytes, dir)
		m.Machine.Fill(dir, m.Machine.FreeBytes(dir)+taken)
	}
	return true
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
