package simhost

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// sizeExtents converts a size in KiB to extents, rounding up as LVM does.
func sizeExtents(s string) (int64, bool) {
	n, err := strconv.ParseInt(strings.TrimSuffix(s, "k"), 10, 64)
	return (n<<10 + extentBytes - 1) / extentBytes, err == nil && strings.HasSuffix(s, "k") && n > 0
}

// lvcreate models the creation of thick volumes, thin volumes, and thin pools that use all free space.
func (l *LVM) lvcreate(c hostio.Cmd) hostio.Result {
	o, bad := lvmArgs(c, "addtag:", "name:", "size:", "extents:", "virtualsize:", "thinpool:", "type:",
		"wipesignatures:", "zero:", "poolmetadatasize:", "stripes:", "stripesize:", "s|snapshot", "setactivationskip:",
		"ignoreactivationskip")
	if bad != nil {
		return *bad
	}
	if o.has("snapshot") {
		return l.createSnapshot(c, o)
	}
	if len(o.args) == 0 || o.values["name"] == "" {
		return notModeled(c, "a volume without group or name")
	}
	g := l.vgs[o.args[0]]
	if g == nil {
		return fail(5, "  Volume group %q not found\n  Cannot process volume group %s", o.args[0], o.args[0])
	}
	if g.pvMissing {
		return fail(5, "  Cannot change VG %s while PVs are missing.\n  Cannot process volume group %s", g.name, g.name)
	}
	if g.lvs[o.values["name"]] != nil {
		return fail(5, "  Logical Volume %q already exists in volume group %q", o.values["name"], g.name)
	}
	v := &logVol{vg: g, name: o.values["name"], tags: tagList(o), segType: "linear", content: newContent()}
	switch {
	case o.values["type"] == "thin-pool":
		return l.createPool(c, g, o)
	case o.values["type"] != "":
		return notModeled(c, "volumes of type "+o.values["type"])
	case o.has("thinpool"):
		return l.createThin(c, v, o)
	}
	return l.createThick(c, v, o)
}

func tagList(o options) []string {
	if t := o.values["addtag"]; t != "" {
		return strings.Split(t, ",")
	}
	return nil
}

func (l *LVM) createPool(c hostio.Cmd, g *volGroup, o options) hostio.Result {
	var percent int64
	if _, err := fmt.Sscanf(o.values["extents"], "%d%%FREE", &percent); err != nil {
		return notModeled(c, "a thin pool whose size is not a share of the free space")
	}
	if err := l.addThinPool(g, o.values["name"], tagList(o), percent); err != nil || l.m.diskFull {
		delete(g.lvs, o.values["name"])
		return fail(5, "  Volume group %q has insufficient free space (%d extents): %d required.",
			g.name, g.freeExtents(), g.freeExtents()+1)
	}
	l.m.noteChange()
	return ok("  Logical volume %q created.\n", o.values["name"])
}

func (l *LVM) createThin(c hostio.Cmd, v *logVol, o options) hostio.Result {
	n, valid := sizeExtents(o.values["virtualsize"])
	pool := v.vg.lvs[o.values["thinpool"]]
	switch {
	case !valid || o.has("size"):
		return notModeled(c, "this size of a thin volume")
	case pool == nil:
		return fail(5, "  Pool %s not found in Volume group %s.", o.values["thinpool"], v.vg.name)
	case pool.segType != "thin-pool":
		return fail(5, "  Logical volume %s/%s is not a thin pool.", v.vg.name, pool.name)
	case l.m.diskFull:
		return fail(5, "  Free space in pool %s/%s reached threshold, new thin volume is not created.",
			v.vg.name, pool.name)
	}
	v.segType, v.pool, v.size = "thin", pool, n*extentBytes
	v.vg.lvs[v.name] = v
	l.activate(v)
	l.m.noteChange()
	return ok("  Logical volume %q created.\n", v.name)
}

// createSnapshot models a snapshot of a thin volume. It stays inactive unless the skip flag is off or ignored.
func (l *LVM) createSnapshot(c hostio.Cmd, o options) hostio.Result {
	thinSnapshot := o.has("setactivationskip") && !o.has("size") && !o.has("extents")
	if len(o.args) != 1 || o.values["name"] == "" {
		return notModeled(c, "a snapshot without volume or name")
	}
	origin, notFound := l.find(o.args[0])
	if notFound != nil {
		return *notFound
	}
	switch {
	case thinSnapshot != (origin.pool != nil):
		return notModeled(c, "anything but a thin snapshot with --setactivationskip, or a thick snapshot with --size")
	case origin.vg.pvMissing:
		return fail(5, "  Cannot change VG %s while PVs are missing.\n  Cannot process volume group %s",
			origin.vg.name, origin.vg.name)
	case origin.vg.lvs[o.values["name"]] != nil:
		return fail(5, "  Logical Volume %q already exists in volume group %q", o.values["name"], origin.vg.name)
	case origin.pool == nil:
		return l.createThickSnapshot(c, origin, o)
	case l.m.diskFull || origin.pool.health != "":
		return fail(5, "  Free space in pool %s/%s reached threshold, new thin snapshot is not created.",
			origin.vg.name, origin.pool.name)
	}
	// The snapshot shares all data that was written to its origin.
	v := &logVol{
		vg:      origin.vg,
		name:    o.values["name"],
		tags:    tagList(o),
		segType: "thin",
		pool:    origin.pool,
		size:    origin.size,
		origin:  origin.name,
		content: origin.content.clone(),
	}
	v.sharedWrites = v.content.writes
	v.vg.lvs[v.name] = v
	if o.values["setactivationskip"] == "n" || o.has("ignoreactivationskip") {
		l.activate(v)
	}
	l.m.noteChange()
	return ok("  Logical volume %q created.\n", v.name)
}

// createThickSnapshot models a snapshot with space of its own, which never overflows.
func (l *LVM) createThickSnapshot(c hostio.Cmd, origin *logVol, o options) hostio.Result {
	n, valid := sizeExtents(o.values["size"])
	if !valid {
		return notModeled(c, "this size of a snapshot")
	}
	v := &logVol{vg: origin.vg, name: o.values["name"], tags: tagList(o), segType: "linear", size: origin.size,
		origin: origin.name, content: origin.content.clone()}
	if l.m.diskFull || !v.allocate(v.vg.pvs, n) {
		return fail(5, "  Volume group %q has insufficient free space (%d extents): %d required.",
			v.vg.name, v.vg.freeExtents(), n)
	}
	v.vg.lvs[v.name] = v
	l.activate(v)
	l.m.noteChange()
	return ok("  Logical volume %q created.\n", v.name)
}

func (v *logVol) isThickSnapshot() bool { return v.pool == nil && v.origin != "" }

func (v *logVol) isThickOrigin() bool {
	for _, o := range v.vg.lvs {
		if o.isThickSnapshot() && o.origin == v.name {
			return true
		}
	}
	return false
}

// activateWithSnapshots activates a volume together with its thick snapshots.
func (l *LVM) activateWithSnapshots(v *logVol) {
	l.activate(v)
	for _, name := range slices.Sorted(maps.Keys(v.vg.lvs)) {
		if o := v.vg.lvs[name]; o.isThickSnapshot() && o.origin == v.name {
			l.activate(o)
		}
	}
}

func (l *LVM) createThick(c hostio.Cmd, v *logVol, o options) hostio.Result {
	n, valid := sizeExtents(o.values["size"])
	if !valid {
		return notModeled(c, "this size of a volume")
	}
	from := v.vg.pvs
	if len(o.args) > 1 {
		from = nil
		for _, p := range o.args[1:] {
			i := slices.IndexFunc(v.vg.pvs, func(pv *physVol) bool { return pv.path == p })
			if i < 0 {
				return fail(5, "  Physical Volume %q not found in Volume Group %q.", p, v.vg.name)
			}
			from = append(from, v.vg.pvs[i])
		}
	}
	if l.m.diskFull || !v.allocate(from, n) {
		return fail(5, "  Volume group %q has insufficient free space (%d extents): %d required.",
			v.vg.name, v.vg.freeExtents(), n)
	}
	v.size, v.content = n*extentBytes, v.vg.staleContent.clone()
	if o.values["wipesignatures"] == "y" {
		wipeSignatures(v.content, v.size)
	}
	v.vg.lvs[v.name] = v
	l.activate(v)
	l.m.noteChange()
	return ok("  Logical volume %q created.\n", v.name)
}

var (
	tagSelection   = regexp.MustCompile(`^lv_tags=\{"([^"]+)"\}( && lv_role!=\{"thickorigin"\})?$`)
	exactSelection = regexp.MustCompile(`^lv_tags=(""|\["[^]]+"\]) && pool_lv="([^"]*)"$`)
)

// matchesSelect reports whether a volume matches the --select option. known is false unless the option has
// one of the two modeled forms: a single tag, or the exact set of tags together with the thin pool.
func matchesSelect(o options, v *logVol) (matched, known bool) {
	if !o.has("select") {
		return true, true
	}
	if m := exactSelection.FindStringSubmatch(o.values["select"]); m != nil {
		tags, pool := strings.Split(strings.Trim(m[1], `["]`), `" && "`), ""
		if v.pool != nil {
			pool = v.pool.name
		}
		actual := slices.Clone(v.tags)
		slices.Sort(tags)
		slices.Sort(actual)
		return pool == m[2] && strings.Join(tags, " ") == strings.Join(actual, " "), true
	}
	m := tagSelection.FindStringSubmatch(o.values["select"])
	if m == nil {
		return false, false
	}
	return slices.Contains(v.tags, m[1]) && (m[2] == "" || !v.isThickOrigin()), true
}

func (l *LVM) lvremove(c hostio.Cmd) hostio.Result {
	o, bad := lvmArgs(c, "select:", "f|force")
	if bad != nil {
		return *bad
	}
	if len(o.args) != 1 {
		return notModeled(c, "anything but one volume")
	}
	v, notFound := l.find(o.args[0])
	if notFound != nil {
		return *notFound
	}
	matched, known := matchesSelect(o, v)
	switch {
	case !known:
		return notModeled(c, "this --select expression")
	case !matched:
		return ok("")
	case v.isOpen():
		return fail(5, "  Logical volume %s/%s is used by another device.", v.vg.name, v.name)
	case v.active && !o.has("yes") && !o.has("force"):
		return fail(5, "Do you really want to remove active logical volume %s/%s? [y/n]: [n]\n"+
			"  Logical volume %s/%s not removed.", v.vg.name, v.name, v.vg.name, v.name)
	}
	l.deactivate(v)
	for p, n := range v.alloc {
		p.usedExtents -= n
	}
	if v.segType == "linear" {
		v.vg.staleContent = v.content.clone()
	}
	delete(v.vg.lvs, v.name)
	l.m.noteChange()
	return ok("  Logical volume %q successfully removed.\n", v.name)
}

func (l *LVM) lvchange(c hostio.Cmd) hostio.Result {
	o, bad := lvmArgs(c, "activate:", "ignoreactivationskip", "setactivationskip:", "addtag:", "deltag:", "select:")
	if bad != nil {
		return *bad
	}
	if len(o.args) != 1 {
		return notModeled(c, "anything but one volume")
	}
	v, notFound := l.find(o.args[0])
	if notFound != nil {
		return *notFound
	}
	matched, known := matchesSelect(o, v)
	switch {
	case !known:
		return notModeled(c, "this --select expression")
	case !matched:
		return ok("")
	case v.isThickSnapshot() && o.has("activate"):
		return notModeled(c, "the activation of a thick snapshot, which also affects its origin")
	case o.values["activate"] == "y":
		l.activateWithSnapshots(v)
	case o.values["activate"] == "n":
		if v.isOpen() {
			return fail(5, "  Logical volume %s/%s in use.", v.vg.name, v.name)
		}
		l.deactivate(v)
	case o.values["setactivationskip"] == "y":
		v.autoActivate = false
		l.m.noteChange()
	case o.has("deltag"):
		v.tags = slices.DeleteFunc(slices.Clone(v.tags), func(tag string) bool { return tag == o.values["deltag"] })
		l.m.noteChange()
	case o.has("addtag"):
		v.tags = append(slices.Clone(v.tags), o.values["addtag"])
		l.m.noteChange()
	default:
		return notModeled(c, "anything but --activate y or n, --setactivationskip y, or --addtag")
	}
	return ok("")
}

func (l *LVM) lvextend(c hostio.Cmd) hostio.Result {
	o, bad := lvmArgs(c, "size:", "stripes:")
	if bad != nil {
		return *bad
	}
	n, valid := sizeExtents(o.values["size"])
	if !valid || len(o.args) != 1 {
		return notModeled(c, "this size, or more than one volume")
	}
	v, notFound := l.find(o.args[0])
	if notFound != nil {
		return *notFound
	}
	current := v.size / extentBytes
	switch {
	case v.isThickOrigin() && v.active:
		return fail(5, "  Snapshot origin volumes can be resized only while inactive: try lvchange -an.")
	case n == current:
		return fail(5, "  New size (%d extents) matches existing size (%d extents).", n, current)
	case n < current:
		return fail(5, "  New size given (%d extents) not larger than existing size (%d extents)", n, current)
	case v.pool == nil && (l.m.diskFull || !v.allocate(v.vg.pvs, n-current)):
		return fail(5, "  Insufficient free space: %d extents needed, but only %d available",
			n-current, v.vg.freeExtents())
	}
	v.size = n * extentBytes
	if v.dev != nil {
		v.dev.SizeBytes = v.size
	}
	l.m.noteChange()
	return ok("  Logical volume %s/%s successfully resized.\n", v.vg.name, v.name)
}

// vgcreate models the creation of a volume group on empty devices. With -qq, LVM answers no when it would ask
// whether to wipe a signature.
func (l *LVM) vgcreate(c hostio.Cmd) hostio.Result {
	o, bad := lvmArgs(c, "addtag:", "shared")
	if bad != nil {
		return *bad
	}
	if len(o.args) < 2 || o.has("yes") {
		return notModeled(c, "a group without devices, or --yes")
	}
	name := o.args[0]
	if l.vgs[name] != nil {
		return fail(5, "  A volume group called %s already exists.", name)
	}
	if r := l.checkEmpty(o.args[1:]); r.ExitCode != 0 {
		return r
	}
	if err := l.addVG(name, tagList(o), o.args[1:]); err != nil {
		return fail(5, "  %v", err)
	}
	l.vgs[name].shared = o.has("shared")
	l.m.noteChange()
	return ok("  Volume group %q successfully created\n", name)
}

func (l *LVM) lvrename(c hostio.Cmd) hostio.Result {
	o, bad := lvmArgs(c)
	if bad != nil {
		return *bad
	}
	if len(o.args) != 2 {
		return notModeled(c, "anything but VG/OLD VG/NEW")
	}
	v, notFound := l.find(o.args[0])
	if notFound != nil {
		return *notFound
	}
	name, isSameGroup := strings.CutPrefix(o.args[1], v.vg.name+"/")
	switch {
	case v.active || !isSameGroup:
		return notModeled(c, "an active volume, or another volume group")
	case v.vg.lvs[name] != nil:
		return fail(5, "  Logical Volume %q already exists in volume group %q", name, v.vg.name)
	}
	for _, snapshot := range v.vg.lvs {
		if snapshot.origin == v.name {
			snapshot.origin = name
		}
	}
	delete(v.vg.lvs, v.name)
	v.name, v.vg.lvs[name] = name, v
	l.m.noteChange()
	return ok("")
}

// checkEmpty fails as LVM does for devices that cannot become physical volumes.
func (l *LVM) checkEmpty(disks []string) hostio.Result {
	for _, p := range disks {
		d := l.m.findDevice(p)
		switch {
		case d == nil:
			return fail(5, "  No device found for %s.", p)
		case d.content().Get("lvm") != "":
			return fail(5, "  Physical volume '%s' is already in volume group '%s'", p, d.content().Get("lvm"))
		case fsType(d) != "":
			return fail(5, "WARNING: %s signature detected on %s at offset 1080. Wipe it? [y/n]: [n]\n"+
				"  Aborted wiping of %s.\n  1 existing signature left on the device.", fsType(d), p, fsType(d))
		case d.content().Get(KeyPartitionTable) != "":
			return fail(5, "WARNING: %s signature detected on %s at offset 510. Wipe it? [y/n]: [n]\n"+
				"  Aborted wiping of %s.\n  1 existing signature left on the device.", "dos", p, "dos")
		case d.isOpen():
			return fail(5, "  Can't open %s exclusively.  Mounted filesystem?", p)
		}
	}
	return ok("")
}

func (l *LVM) vgextend(c hostio.Cmd) hostio.Result {
	o, bad := lvmArgs(c)
	if bad != nil {
		return *bad
	}
	if len(o.args) < 2 || o.has("yes") || l.vgs[o.args[0]] == nil {
		return notModeled(c, "no devices, a missing group, or --yes")
	}
	if r := l.checkEmpty(o.args[1:]); r.ExitCode != 0 {
		return r
	}
	g := l.vgs[o.args[0]]
	for _, p := range o.args[1:] {
		g.addPV(l.m.findDevice(p))
	}
	l.m.noteChange()
	return ok("  Volume group %q successfully extended\n", g.name)
}

func (l *LVM) vgmknodes(c hostio.Cmd) hostio.Result {
	if d := l.m.findDevice("/dev/" + c.Argv[len(c.Argv)-1]); d != nil {
		d.isUnlinked = false
		l.m.noteChange()
		return ok("")
	}
	return notModeled(c, "anything but one active volume")
}
