package simhost

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// extentBytes is the extent size of all simulated volume groups.
const extentBytes = 4 << 20

// LVM models the volume groups, thin pools and logical volumes of a machine.
//
// The model covers extents per physical volume, tags, activation, stale signatures in freed extents, thin
// pools whose usage grows with writes, and snapshots. It does not cover RAID, locking
// or other extent sizes.
type LVM struct {
	m   *Machine
	vgs map[string]*volGroup
}

type volGroup struct {
	name string
	tags []string
	pvs  []*physVol
	lvs  map[string]*logVol
	// staleContent is the old content of the freed extents.
	staleContent *Content
	// shared makes the group appear as managed by lvmlockd.
	shared bool
	// pvMissing marks the group as partial.
	pvMissing bool
}

type physVol struct {
	path         string
	totalExtents int64
	usedExtents  int64
}

type logVol struct {
	vg      *volGroup
	name    string
	tags    []string
	size    int64
	segType string // linear, thin, thin-pool
	pool    *logVol
	active  bool
	dev     *Device
	kname   string
	content *Content
	alloc   map[*physVol]int64
	// origin is the source volume of a thin snapshot. sharedWrites is the number of writes that it shares
	// with its origin and that use no additional space.
	origin       string
	sharedWrites int
	// grownBytes is the space that GrowThinVolume has allocated.
	grownBytes int64
	// autoActivate is set if the volume is activated at boot.
	autoActivate bool
	// health is the lv_health_status of a thin pool.
	health string
	// isFull is set for a thin pool whose data space is used up.
	isFull bool
}

// NewLVM installs the tools of lvm2 on a machine.
func NewLVM(m *Machine) *LVM {
	l := &LVM{m: m, vgs: map[string]*volGroup{}}
	for name, t := range map[string]func(c hostio.Cmd) hostio.Result{
		"lvs": l.lvsTool, "vgs": l.vgsTool, "pvs": l.pvsTool, "lvcreate": l.lvcreate, "lvremove": l.lvremove,
		"lvchange": l.lvchange, "lvextend": l.lvextend, "vgcreate": l.vgcreate, "lvm": l.version,
		"lvrename": l.lvrename, "vgextend": l.vgextend, "vgmknodes": l.vgmknodes,
	} {
		m.Register(name, func(_ *Machine, c hostio.Cmd) hostio.Result { return t(c) })
	}
	m.OnPowerLoss(l.powerLoss)
	m.Register("blkdiscard", blkdiscard)
	m.Register("thin_check", func(*Machine, hostio.Cmd) hostio.Result { return ok("0.9.0\n") })
	return l
}

// powerLoss deactivates all volumes except thin pools and foreign volumes, which are activated at boot.
func (l *LVM) powerLoss() {
	for _, g := range l.vgs {
		for _, v := range g.lvs {
			if v.segType != "thin-pool" && !v.autoActivate {
				l.deactivate(v)
			}
		}
	}
}

// AddVG creates a volume group on disks of the machine.
func (l *LVM) AddVG(name string, disks ...string) (err error) {
	l.m.withLock(func() { err = l.addVG(name, nil, disks) })
	return err
}

func (l *LVM) addVG(name string, tags, disks []string) error {
	g := &volGroup{name: name, tags: tags, lvs: map[string]*logVol{}, staleContent: newContent()}
	for _, p := range disks {
		d := l.m.findDevice(p)
		if d == nil {
			return fmt.Errorf("add volume group %s: no device %s", name, p)
		}
		g.addPV(d)
	}
	l.vgs[name] = g
	return nil
}

func (g *volGroup) addPV(d *Device) {
	d.Content.Set("lvm", g.name)
	g.pvs = append(g.pvs, &physVol{path: d.Path, totalExtents: (d.SizeBytes - 1<<20) / extentBytes})
}

// AddThinPool creates a thin pool that uses all free space of a volume group, apart from the pool's metadata
// volume and LVM's spare metadata volume.
func (l *LVM) AddThinPool(vg, name string) (err error) {
	l.m.withLock(func() { err = l.addThinPool(l.vgs[vg], name, nil, 100) })
	return err
}

func (l *LVM) addThinPool(g *volGroup, name string, tags []string, percentOfFree int64) error {
	const metadataExtents = 4
	v := &logVol{vg: g, name: name, tags: tags, segType: "thin-pool", active: true, content: newContent()}
	n := g.freeExtents()*percentOfFree/100 - 2*metadataExtents
	if n <= 0 || !v.allocate(g.pvs, n+2*metadataExtents) {
		return fmt.Errorf("no space for thin pool %s", name)
	}
	v.size = n * extentBytes
	g.lvs[name] = v
	return nil
}

// AddForeignLV creates an active foreign volume with the given tags and guards it. The volume is thin if pool
// is not empty.
func (l *LVM) AddForeignLV(vg, pool, name string, sizeBytes int64, tags ...string) (err error) {
	l.m.withLock(func() {
		g := l.vgs[vg]
		v := &logVol{
			vg:           g,
			name:         name,
			tags:         tags,
			size:         sizeBytes,
			segType:      "linear",
			content:      newContent(),
			autoActivate: true,
		}
		v.content.Set(KeyUserData, "foreign")
		if pool != "" {
			v.segType, v.pool = "thin", g.lvs[pool]
		} else if !v.allocate(g.pvs, sizeBytes/extentBytes) {
			err = fmt.Errorf("no space for %s", name)
			return
		}
		g.lvs[name] = v
		l.activate(v)
		l.m.guard("logical volume "+name, func() string { return g.lvs[name].fingerprint() })
	})
	return err
}

// RenameVG renames a volume group without going through the code under test.
func (l *LVM) RenameVG(from, to string) {
	l.m.withLock(func() {
		g := l.vgs[from]
		delete(l.vgs, from)
		g.name = to
		l.vgs[to] = g
	})
}

// FillVG uses up all free extents of a volume group, as a foreign volume would.
func (l *LVM) FillVG(vg string) {
	l.m.withLock(func() {
		for _, p := range l.vgs[vg].pvs {
			p.usedExtents = p.totalExtents
		}
	})
}

// SetHealth sets the lv_health_status of a thin pool.
func (l *LVM) SetHealth(vg, pool, health string) {
	l.m.withLock(func() { l.vgs[vg].lvs[pool].health = health })
}

// SetThinPoolFull sets whether a thin pool reports that its data space is used up. Writes still succeed.
func (l *LVM) SetThinPoolFull(vg, pool string, full bool) {
	l.m.withLock(func() {
		p := l.vgs[vg].lvs[pool]
		p.isFull, p.health = full, ""
		if full {
			p.health = "out_of_data"
		}
	})
}

// GrowThinVolume allocates space to a thin volume without changing its content, up to a third of the volume or a
// tenth of its pool. It ignores unknown names.
func (l *LVM) GrowThinVolume(vg, name string, bytes int64) {
	l.m.withLock(func() {
		if v := l.vgs[vg].lvs[name]; v != nil && v.pool != nil {
			v.grownBytes = min(v.grownBytes+bytes, v.size/3, v.pool.size/10)
		}
	})
}

// AllocateThinVolume sets how much of a thin volume is allocated. Unlike GrowThinVolume, it can fill the pool.
func (l *LVM) AllocateThinVolume(vg, name string, bytes int64) {
	l.m.withLock(func() { l.vgs[vg].lvs[name].grownBytes = bytes })
}

// SetPVMissing sets whether a physical volume of the volume group is missing.
func (l *LVM) SetPVMissing(vg string, missing bool) {
	l.m.withLock(func() { l.vgs[vg].pvMissing = missing })
}

func (v *logVol) fingerprint() string {
	if v == nil {
		return "gone"
	}
	return fmt.Sprintf("tags %v size %d active %v writes %d", v.tags, v.size, v.active, v.content.writes)
}

func (g *volGroup) freeExtents() (extents int64) {
	for _, p := range g.pvs {
		extents += p.totalExtents - p.usedExtents
	}
	return extents
}

// allocate allocates extents from physical volumes in the given order. It reports whether there was enough
// space.
func (v *logVol) allocate(from []*physVol, extents int64) bool {
	var free int64
	for _, p := range from {
		free += p.totalExtents - p.usedExtents
	}
	if free < extents {
		return false
	}
	if v.alloc == nil {
		v.alloc = map[*physVol]int64{}
	}
	for _, p := range from {
		n := min(extents, p.totalExtents-p.usedExtents)
		p.usedExtents += n
		v.alloc[p] += n
		extents -= n
	}
	return true
}

func (l *LVM) activate(v *logVol) {
	if v.active {
		return
	}
	v.active = true
	l.m.noteChange()
	if v.pool != nil {
		v.pool.active = true
	}
	if v.segType == "thin-pool" {
		return
	}
	if v.kname == "" {
		v.kname = l.m.nextDM()
	}
	parents := []string{}
	for _, p := range v.vg.pvs {
		if v.alloc[p] > 0 || (v.pool != nil && v.pool.alloc[p] > 0) {
			parents = append(parents, p.path)
		}
	}
	v.dev = l.m.addDevice(&Device{
		Path:      "/dev/" + v.vg.name + "/" + v.name,
		KName:     v.kname,
		SizeBytes: v.size,
		Type:      "lvm",
		Parents:   parents,
		Content:   v.content,
		Aliases:   []string{"/dev/mapper/" + dmName(v.vg.name) + "-" + dmName(v.name)},
	})
	if v.pool != nil {
		v.dev.thin = thinStorage{v}
	}
}

func dmName(s string) string { return strings.ReplaceAll(s, "-", "--") }

func (l *LVM) deactivate(v *logVol) {
	if !v.active {
		return
	}
	v.active = false
	l.m.noteChange()
	if v.dev != nil {
		l.m.removeDevice(v.dev.Path)
		v.dev = nil
	}
}

func (v *logVol) isOpen() bool { return v.dev != nil && v.dev.isOpen() }

// mappedBytes returns the number of bytes that are allocated to a thin volume. Each write allocates one 64
// KiB chunk.
func (v *logVol) mappedBytes() int64 {
	if v.pool == nil {
		return 0
	}
	return min(v.size, v.grownBytes+int64(v.content.writes-v.sharedWrites)*(64<<10))
}

// dataPercent returns the data_percent field of a thin pool or thin volume.
func (v *logVol) dataPercent() string {
	var used int64
	thin := v.segType == "thin-pool" || v.segType == "thin"
	switch {
	case v.segType == "linear" || (thin && !v.active):
		return ""
	case v.segType == "thin":
		used = v.mappedBytes()
	case v.isFull:
		used = v.size
	default:
		for _, o := range v.vg.lvs {
			if o.pool == v {
				used += o.mappedBytes()
			}
		}
	}
	return strconv.FormatFloat(float64(used)*100/float64(max(v.size, 1)), 'f', 2, 64)
}

func (g *volGroup) sortedLVs() []*logVol {
	out := make([]*logVol, 0, len(g.lvs))
	for _, n := range slices.Sorted(maps.Keys(g.lvs)) {
		out = append(out, g.lvs[n])
	}
	return out
}

// find returns the volume named VG/LV, or LVM's error output if it does not exist.
func (l *LVM) find(name string) (*logVol, *hostio.Result) {
	vg, lv := path.Split(name)
	g := l.vgs[strings.TrimSuffix(vg, "/")]
	if g == nil {
		r := fail(5, "  Volume group %q not found\n  Cannot process volume group %s",
			strings.TrimSuffix(vg, "/"), strings.TrimSuffix(vg, "/"))
		return nil, &r
	}
	v := g.lvs[lv]
	if v == nil {
		r := fail(5, "  Failed to find logical volume %q", name)
		return nil, &r
	}
	return v, nil
}
