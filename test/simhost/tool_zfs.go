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

// ZFS models the pools, file systems, volumes and snapshots of a machine.
//
// The model covers the space of thick and thin volumes, inherited user properties, volumes that are busy
// while they are in use or until udev has settled, snapshots, clones that keep their origin alive, and pool
// health. It does not cover RAID, quotas, compression or the space used by snapshots.
type ZFS struct {
	m        *Machine
	pools    map[string]*zpool
	datasets map[string]*dataset
	nextZvol int
}

type zpool struct {
	name   string
	size   int64
	health string
	disks  []string
}

type dataset struct {
	name       string
	kind       string // filesystem, volume, snapshot
	size       int64
	blockBytes int64
	thin       bool
	origin     string
	props      map[string]string
	dev        *Device
	// content is the data of a snapshot.
	content *Content
	// udevPending is set for a volume that udev has not probed yet.
	udevPending bool
	// deferDestroy is set for a snapshot that is destroyed together with its last clone.
	deferDestroy bool
}

// zvolBlockBytes is the default block size of volumes in ZFS 2.1.
const zvolBlockBytes = 8 << 10

// NewZFS installs the tools of ZFS on a machine.
func NewZFS(m *Machine) *ZFS {
	z := &ZFS{m: m, pools: map[string]*zpool{}, datasets: map[string]*dataset{}}
	m.Register("zfs", func(_ *Machine, c hostio.Cmd) hostio.Result { return z.zfs(c) })
	m.Register("zpool", func(_ *Machine, c hostio.Cmd) hostio.Result { return z.zpool(c) })
	m.Register("udevadm", func(_ *Machine, c hostio.Cmd) hostio.Result { return z.udevadm(c) })
	return z
}

// udevadm models udevadm settle. udev probes every new or changed device and keeps it open while it does so.
func (z *ZFS) udevadm(c hostio.Cmd) hostio.Result {
	if len(c.Argv) < 2 || c.Argv[1] != "settle" {
		return notModeled(c, "subcommand")
	}
	o, bad := parseArgs(hostio.Command(c.Argv[1:]...), "timeout:", "exit-if-exists:")
	if bad != nil {
		return *bad
	}
	if len(o.args) > 0 {
		return notModeled(c, "an argument")
	}
	// The existence of a link does not mean that udev has finished with the device.
	for _, s := range z.datasets {
		s.udevPending = s.udevPending && o.has("exit-if-exists")
	}
	return ok("")
}

// AddPool creates a pool on disks of the machine.
func (z *ZFS) AddPool(name string, disks ...string) (err error) {
	z.m.withLock(func() { err = z.addPool(name, nil, disks) })
	return err
}

func (z *ZFS) addPool(name string, props map[string]string, disks []string) error {
	p := &zpool{name: name, health: "ONLINE"}
	for _, path := range disks {
		d := z.m.findDevice(path)
		if d == nil {
			return fmt.Errorf("add pool %s: no device %s", name, path)
		}
		d.Content.Set("zfs", name)
		p.size += d.SizeBytes
		p.disks = append(p.disks, d.Path)
	}
	z.pools[name] = p
	z.datasets[name] = &dataset{name: name, kind: "filesystem", props: props}
	return nil
}

// AddDataset creates a file system with user properties.
func (z *ZFS) AddDataset(name string, props map[string]string) {
	z.m.withLock(func() { z.datasets[name] = &dataset{name: name, kind: "filesystem", props: props} })
}

// AddForeignVolume creates a foreign volume and guards it.
func (z *ZFS) AddForeignVolume(name string, sizeBytes int64, props map[string]string) {
	z.m.withLock(func() {
		v := &dataset{name: name, kind: "volume", size: sizeBytes, blockBytes: zvolBlockBytes, thin: true, props: props}
		z.addVolume(v)
		v.dev.Content.Set(KeyUserData, "foreign")
		z.m.guard("dataset "+name, func() string { return z.datasets[name].fingerprint() })
	})
}

// AddForeignDataset creates a foreign file system and guards it.
func (z *ZFS) AddForeignDataset(name string) {
	z.AddDataset(name, nil)
	z.m.Guard("dataset "+name, func() string { return z.datasets[name].fingerprint() })
}

// Fill uses up all free space of a pool.
func (z *ZFS) Fill(pool string) {
	z.m.withLock(func() { z.pools[pool].size = z.used(pool) })
}

// SetHealth sets the health of a pool.
func (z *ZFS) SetHealth(pool, health string) { z.m.withLock(func() { z.pools[pool].health = health }) }

func (s *dataset) fingerprint() string {
	if s == nil {
		return "gone"
	}
	writes := 0
	if s.dev != nil {
		writes = s.dev.Content.writes
	}
	return fmt.Sprintf("%s size %d props %v writes %d", s.kind, s.size, s.props, writes)
}

func (z *ZFS) addVolume(v *dataset) {
	v.dev = z.m.addDevice(&Device{
		Path:        "/dev/zvol/" + v.name,
		KName:       fmt.Sprintf("zd%d", z.nextZvol*16),
		SizeBytes:   v.size,
		Type:        "disk",
		SectorBytes: 512,
	})
	z.nextZvol++
	z.datasets[v.name] = v
}

// setProperty models zfs set for a user property, for readonly and for refreservation=none or auto.
func (z *ZFS) setProperty(c hostio.Cmd) hostio.Result {
	key, value, _ := strings.Cut(c.Argv[1], "=")
	s := z.datasets[c.Argv[2]]
	switch {
	case s == nil:
		return fail(1, "cannot open '%s': dataset does not exist", c.Argv[2])
	case c.Argv[1] == "refreservation=none":
		s.thin = true
	case c.Argv[1] == "refreservation=auto":
		if reservation(s.size, s.blockBytes)-s.usedBytes() > z.available(s.name) {
			return fail(1, "cannot set property for '%s': size is greater than available space", s.name)
		}
		s.thin = false
	case key == "readonly" && s.kind == "volume":
		s.dev.rejectsWriters = value == "on"
	case strings.Contains(key, ":"):
		s.props = maps.Clone(s.props)
		if s.props == nil {
			s.props = map[string]string{}
		}
		s.props[key] = value
	default:
		return notModeled(c, "a property")
	}
	z.m.noteChange()
	return ok("")
}

// rename models zfs rename of a volume, which also renames its snapshots.
func (z *ZFS) rename(c hostio.Cmd) hostio.Result {
	if len(c.Argv) != 3 {
		return notModeled(c, "anything but two names")
	}
	from, to := c.Argv[1], c.Argv[2]
	v := z.datasets[from]
	switch {
	case v == nil:
		return fail(1, "cannot open '%s': dataset does not exist", from)
	case v.kind == "snapshot":
		return z.renameSnapshot(v, to)
	case v.kind != "volume":
		return notModeled(c, "a rename of anything but a volume or snapshot")
	case z.datasets[to] != nil:
		return fail(1, "cannot rename '%s': dataset already exists", from)
	case path.Dir(from) != path.Dir(to):
		return notModeled(c, "a rename into another dataset")
	}
	moved := map[string]*dataset{}
	for name, s := range z.datasets {
		if volume, snap, isSnapshot := strings.Cut(name, "@"); name == from || (isSnapshot && volume == from) {
			delete(z.datasets, name)
			s.name = to
			if isSnapshot {
				s.name += "@" + snap
			}
			moved[name] = s
		}
	}
	for oldName, s := range moved {
		z.datasets[s.name] = s
		for _, clone := range z.datasets {
			if clone.origin == oldName {
				clone.origin = s.name
			}
		}
	}
	delete(z.m.devices, v.dev.Path)
	v.dev.Path = "/dev/zvol/" + to
	z.m.devices[v.dev.Path] = v.dev
	z.m.noteChange()
	return ok("")
}

// usedBytes returns the space that a dataset uses in its pool.
func (s *dataset) usedBytes() int64 {
	switch {
	case s.kind != "volume":
		return 0
	case s.thin:
		return min(s.size, int64(s.dev.Content.writes)*s.blockBytes)
	}
	return reservation(s.size, s.blockBytes)
}

// reservation returns the refreservation of a thick volume, computed as ZFS does: its size plus two copies of
// the indirect blocks at every level, each with 1024 entries in 128 KiB. ZFS counts seven additional blocks,
// one per level.
func reservation(size, block int64) int64 {
	indirectBlocks := int64(7)
	for n := (size + block - 1) / block; n > 1; {
		n = (n + 1023) / 1024
		indirectBlocks += n
	}
	return size + indirectBlocks*(256<<10)
}

func poolOf(name string) string {
	p, _, _ := strings.Cut(name, "/")
	return p
}

// used returns the space that a dataset and its descendants use.
func (z *ZFS) used(name string) (n int64) {
	for _, s := range z.datasets {
		if s.name == name || strings.HasPrefix(s.name, name+"/") {
			n += s.usedBytes()
		}
	}
	return n
}

func (z *ZFS) available(name string) int64 {
	p := z.pools[poolOf(name)]
	return max(p.size-z.used(p.name), 0)
}

// prop returns the effective value of a user property, which may be inherited.
func (z *ZFS) prop(name, key string) string {
	for s := z.datasets[name]; s != nil; s = z.datasets[parent(s.name)] {
		if v, found := s.props[key]; found {
			return v
		}
	}
	return "-"
}

// parent returns the dataset from which a dataset or snapshot inherits.
func parent(name string) string {
	if volume, _, snap := strings.Cut(name, "@"); snap {
		return volume
	}
	return path.Dir(name)
}

func (z *ZFS) zfs(c hostio.Cmd) hostio.Result {
	if len(c.Argv) < 2 {
		return notModeled(c, "no subcommand")
	}
	sub := hostio.Command(c.Argv[1:]...)
	switch c.Argv[1] {
	case "list":
		return z.list(sub)
	case "create":
		return z.create(sub)
	case "set":
		return z.set(sub)
	case "inherit":
		if len(c.Argv) != 4 || c.Argv[2] != "snapdev" {
			return notModeled(c, "anything but snapdev of one volume")
		}
		return z.setSnapdev(c.Argv[3], false)
	case "destroy":
		return z.destroy(sub)
	case "snapshot":
		return z.snapshot(sub)
	case "send":
		return z.send(sub)
	case "clone":
		return z.clone(sub)
	case "rename":
		return z.rename(sub)
	case "version":
		return ok("zfs-2.1.11-1\nzfs-kmod-2.1.11-1\n")
	}
	return notModeled(c, "subcommand")
}

func (z *ZFS) list(c hostio.Cmd) hostio.Result {
	o, bad := parseArgs(c, "H", "p", "r", "d:", "t:", "o:")
	if bad != nil {
		return *bad
	}
	depth, err := strconv.Atoi(o.values["d"])
	parsable := o.has("H") && o.values["o"] != ""
	if err != nil || !parsable || len(o.args) == 0 {
		return notModeled(c, "anything but -H -d N -o FIELDS NAME…")
	}
	kinds := []string{"filesystem"}
	if t := o.values["t"]; t != "" {
		kinds = strings.Split(t, ",")
	}
	var res hostio.Result
	for _, root := range o.args {
		if z.datasets[root] == nil {
			res.ExitCode = 1
			res.Stderr = fmt.Appendf(res.Stderr, "cannot open '%s': dataset does not exist\n", root)
			continue
		}
		for _, name := range slices.Sorted(maps.Keys(z.datasets)) {
			s := z.datasets[name]
			below, under := strings.CutPrefix(name, root)
			atBoundary := below == "" || below[0] == '/' || below[0] == '@'
			inRange := under && atBoundary && strings.Count(below, "/")+strings.Count(below, "@") <= depth
			if !inRange || !slices.Contains(kinds, s.kind) {
				continue
			}
			line, known := z.row(s, strings.Split(o.values["o"], ","))
			if !known {
				return notModeled(c, "an unknown field")
			}
			res.Stdout = append(res.Stdout, line...)
		}
	}
	return res
}

func (z *ZFS) row(s *dataset, fields []string) (string, bool) {
	v := map[string]string{
		"name":         s.name,
		"type":         s.kind,
		"used":         fmt.Sprint(z.used(s.name)),
		"available":    "-",
		"volsize":      "-",
		"volblocksize": "-",
		"origin":       "-",
		"keystatus":    "-",
		"readonly":     "off",
	}
	if s.dev != nil && s.dev.rejectsWriters {
		v["readonly"] = "on"
	}
	if s.kind != "snapshot" {
		v["available"] = fmt.Sprint(z.available(s.name))
	}
	if volume, _, snap := strings.Cut(s.name, "@"); snap && z.datasets[volume] != nil {
		v["volsize"] = fmt.Sprint(z.datasets[volume].size)
	}
	if s.kind == "volume" {
		v["volsize"], v["volblocksize"] = fmt.Sprint(s.size), fmt.Sprint(s.blockBytes)
	}
	if s.origin != "" {
		v["origin"] = s.origin
	}
	var out []string
	for _, f := range fields {
		value, known := v[f]
		if !known && !strings.Contains(f, ":") {
			return "", false
		}
		if !known {
			value = z.prop(s.name, f)
		}
		out = append(out, value)
	}
	return strings.Join(out, "\t") + "\n", true
}

func (z *ZFS) create(c hostio.Cmd) hostio.Result {
	c, props, known := userProps(c)
	o, bad := parseArgs(c, "s", "V:", "b:")
	if bad != nil {
		return *bad
	}
	size, err := strconv.ParseInt(o.values["V"], 10, 64)
	if err != nil || len(o.args) != 1 || !known {
		return notModeled(c, "anything but a volume with user properties")
	}
	v := &dataset{
		name:       o.args[0],
		kind:       "volume",
		size:       size,
		blockBytes: zvolBlockBytes,
		thin:       o.has("s"),
		props:      props,
	}
	if b, valid := parseBytes(strings.ToUpper(o.values["b"])); valid && b > 0 {
		v.blockBytes = b
	}
	if rest := size % v.blockBytes; rest != 0 {
		v.size += v.blockBytes - rest
	}
	v.udevPending = true
	switch {
	case z.datasets[v.name] != nil:
		return fail(1, "cannot create '%s': dataset already exists", v.name)
	case z.datasets[path.Dir(v.name)] == nil:
		return fail(1, "cannot create '%s': parent does not exist", v.name)
	case z.m.diskFull || (!v.thin && v.usedBytes() > z.available(v.name)):
		return fail(1, "cannot create '%s': out of space", v.name)
	}
	z.addVolume(v)
	z.m.noteChange()
	return ok("")
}

// userProps extracts the -o options from a command. known is false if any of them sets something other than a
// user property.
func userProps(c hostio.Cmd) (rest hostio.Cmd, props map[string]string, known bool) {
	rest, known = hostio.Cmd{}, true
	for i := 0; i < len(c.Argv); i++ {
		if c.Argv[i] != "-o" || i+1 == len(c.Argv) {
			rest.Argv = append(rest.Argv, c.Argv[i])
			continue
		}
		i++
		key, value, hasValue := strings.Cut(c.Argv[i], "=")
		if props == nil {
			props = map[string]string{}
		}
		props[key], known = value, known && hasValue && strings.Contains(key, ":")
	}
	return rest, props, known
}

func (z *ZFS) set(c hostio.Cmd) hostio.Result {
	if len(c.Argv) != 3 {
		return notModeled(c, "anything but one property of one dataset")
	}
	if c.Argv[1] == "snapdev=visible" {
		return z.setSnapdev(c.Argv[2], true)
	}
	if !strings.HasPrefix(c.Argv[1], "volsize=") {
		return z.setProperty(c)
	}
	size, err := strconv.ParseInt(strings.TrimPrefix(c.Argv[1], "volsize="), 10, 64)
	v := z.datasets[c.Argv[2]]
	switch {
	case err != nil:
		return notModeled(c, "the size")
	case v == nil || v.kind != "volume":
		return fail(1, "cannot open '%s': dataset does not exist", c.Argv[2])
	case size%v.blockBytes != 0:
		return fail(1, "cannot set property for '%s': 'volsize' must be a multiple of volume block size (%dK)",
			v.name, v.blockBytes>>10)
	case !v.thin && (z.m.diskFull || reservation(size, v.blockBytes)-v.usedBytes() > z.available(v.name)):
		return fail(1, "cannot set property for '%s': size is greater than available space", v.name)
	}
	if size != v.size {
		v.size, v.dev.SizeBytes = size, size
		z.m.noteChange()
	}
	return ok("")
}

func (z *ZFS) destroy(c hostio.Cmd) hostio.Result {
	o, bad := parseArgs(c, "d")
	if bad != nil {
		return *bad
	}
	if len(o.args) != 1 {
		return notModeled(c, "anything but one dataset")
	}
	name := o.args[0]
	s := z.datasets[name]
	if s == nil {
		return fail(1, "cannot open '%s': dataset does not exist", name)
	}
	for other, x := range z.datasets {
		if strings.HasPrefix(other, name+"@") || strings.HasPrefix(other, name+"/") {
			return fail(1, "cannot destroy '%s': %s has children\nuse '-r' to destroy the following datasets:\n%s",
				name, s.kind, other)
		}
		if x.origin == name && o.has("d") {
			s.deferDestroy = true
			z.m.noteChange()
			return ok("")
		}
		if x.origin == name {
			return fail(1, "cannot destroy '%s': snapshot has dependent clones\n"+
				"use '-R' to destroy the following datasets:\n%s", name, other)
		}
	}
	if s.dev != nil {
		if s.dev.isOpen() || s.udevPending {
			return fail(1, "cannot destroy '%s': dataset is busy", name)
		}
		z.m.removeDevice(s.dev.Path)
	}
	delete(z.datasets, name)
	if origin := z.datasets[s.origin]; origin != nil && origin.deferDestroy && !z.hasClone(s.origin) {
		delete(z.datasets, s.origin)
	}
	z.m.noteChange()
	return ok("")
}

// hasClone reports whether a snapshot has a clone.
func (z *ZFS) hasClone(snapshot string) bool {
	for _, s := range z.datasets {
		if s.origin == snapshot {
			return true
		}
	}
	return false
}
