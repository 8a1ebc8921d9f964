package simhost

import (
	"encoding/hex"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// bcacheDir is the sysfs directory of cache sets. keyBcache is the content key of a superblock, with a value
// such as "cache UUID" or "data UUID writeback".
const (
	bcacheDir = "/sys/fs/bcache"
	keyBcache = "bcache-super"
)

// Bcache models the bcache kernel module of a machine.
//
// The model covers superblocks, registration in any order, dirty data that persists on the cache, writeback
// (one block per poll), and sizes that are read only at start. It does not cover cached reads, errors or sets
// with several devices.
type Bcache struct {
	m *Machine
	// Udev registers devices automatically as soon as they have a superblock.
	Udev bool
	// caches holds the cache devices of the registered sets, and backing holds the registered backing
	// devices. Both are keyed by the UUID of the set.
	caches  map[string]*Device
	backing map[string]*bcacheBacking
	// fallback holds the previously registered tools, which handle all commands unrelated to bcache.
	fallback map[string]Tool
}

// bcacheBacking is a registered backing device.
type bcacheBacking struct {
	b                *Bcache
	uuid             string
	lower            *Device
	top              *Device
	mode             string
	writebackPercent string
}

// NewBcache installs bcache on a machine, including make-bcache and the tools that access its sysfs files.
func NewBcache(m *Machine) *Bcache {
	b := &Bcache{m: m, caches: map[string]*Device{}, backing: map[string]*bcacheBacking{}, fallback: map[string]Tool{}}
	for name, t := range map[string]func(c hostio.Cmd) hostio.Result{
		"make-bcache": b.makeBcache, "modprobe": b.modprobe, "tee": b.tee, "grep": b.grep, "dd": b.dd,
	} {
		b.fallback[name] = m.tools[name]
		m.Register(name, func(_ *Machine, c hostio.Cmd) hostio.Result { return t(c) })
	}
	m.OnPowerLoss(func() {
		for set := range b.backing {
			b.stopBacking(set)
		}
		for set := range b.caches {
			b.stopSet(set)
		}
		m.files.rmdir(bcacheDir)
	})
	return b
}

func (b *Bcache) runFallback(c hostio.Cmd) hostio.Result {
	if t := b.fallback[c.Argv[0]]; t != nil {
		return t(b.m, c)
	}
	return notModeled(c, "anything but bcache")
}

// putSysfs creates a sysfs file.
func (b *Bcache) putSysfs(p, value string) {
	t := b.m.files
	t.mkdirAll(path.Dir(p))
	t.unlink(p)
	node := t.newNode(p, 'f')
	node.data, node.size = []byte(value+"\n"), int64(len(value)+1)
	_ = t.link(p, node)
}

func (b *Bcache) modprobe(c hostio.Cmd) hostio.Result {
	switch {
	case slices.Contains(c.Argv, "--dry-run"):
		return ok("")
	case slices.Contains(c.Argv, "bcache"):
		b.putSysfs(bcacheDir+"/register_quiet", "")
		b.m.noteChange()
		return ok("")
	}
	return b.runFallback(c)
}

func (b *Bcache) makeBcache(c hostio.Cmd) hostio.Result {
	o, bad := parseArgs(c, "h|help", "C|cache", "B|bdev", "w|block:", "b|bucket:", "cset-uuid:", "o|data-offset:",
		"writeback",
		"discard", "cache_replacement_policy:")
	if bad != nil {
		return *bad
	}
	if o.has("help") || len(o.args) != 1 {
		return hostio.Result{
			ExitCode: 1,
			Stdout:   []byte("Usage: make-bcache [options] device\n\t    --cset-uuid\t\tUUID for the cache set\n"),
		}
	}
	d := b.m.findDevice(o.args[0])
	switch {
	case d == nil:
		return fail(1, "Can't open dev %s: No such file or directory", o.args[0])
	case d.isOpen():
		return fail(1, "Can't open dev %s: Device or resource busy", o.args[0])
	case d.content().Get(keyBcache) != "":
		return fail(1, "Already a bcache device on %s, overwrite with --wipe-bcache", o.args[0])
	case fsType(d) != "":
		return fail(1, "Device %s already has a non-bcache superblock, remove it using wipefs and wipefs -a", o.args[0])
	}
	kind := "data"
	if o.has("cache") {
		kind = "cache"
	}
	super := kind + " " + o.values["cset-uuid"]
	if o.has("writeback") {
		super += " writeback"
	}
	d.content().Wipe()
	d.content().Set(keyBcache, super)
	b.m.noteChange()
	if b.Udev {
		b.register(d)
	}
	return ok("Set UUID:\t\t%s\n", o.values["cset-uuid"])
}

// register models a write to register_quiet.
func (b *Bcache) register(d *Device) bool {
	f := strings.Fields(d.content().Get(keyBcache))
	switch {
	case d.isOpen():
		return true
	case len(f) < 2:
		return false
	case f[0] == "cache":
		b.caches[f[1]] = d
		b.putSysfs(path.Join(bcacheDir, f[1], "stop"), "")
	default:
		mode := "writethrough"
		if len(f) > 2 {
			mode = f[2]
		}
		b.backing[f[1]] = &bcacheBacking{b: b, uuid: f[1], lower: d, mode: mode, writebackPercent: "10"}
	}
	d.holders["bcache"] = true
	if s := b.backing[f[1]]; s != nil && b.caches[f[1]] != nil && s.top == nil {
		s.start()
	}
	b.m.noteChange()
	return true
}

// superKiB is the space that the superblock uses before the data.
const superKiB = 8

func (s *bcacheBacking) start() {
	n := 0
	for s.b.m.findDevice(fmt.Sprintf("/dev/bcache%d", n)) != nil {
		n++
	}
	s.top = s.b.m.addDevice(&Device{
		Path:      fmt.Sprintf("/dev/bcache%d", n),
		SizeBytes: s.lower.SizeBytes - superKiB<<10,
		Type:      "disk",
		Parents:   []string{s.lower.Path},
		Content:   &Content{redirect: s},
	})
	s.updateSysfs()
}

// updateSysfs rewrites the device's sysfs files.
func (s *bcacheBacking) updateSysfs() {
	state := "clean"
	if len(s.dirtyKeys()) > 0 {
		state = "dirty"
	}
	dir := path.Join(bcacheDir, s.uuid, "bdev0")
	modes := "writethrough writeback writearound none"
	for file, value := range map[string]string{"state": state,
		"cache_mode":        strings.Replace(modes, s.mode, "["+s.mode+"]", 1),
		"writeback_percent": s.writebackPercent, "writeback_delay": "30", "writeback_running": "1",
		"dirty_data": fmt.Sprintf("%d.0k", 4*len(s.dirtyKeys())),
		"stop":       "", "dev/size": strconv.FormatInt(s.top.SizeBytes/512, 10),
		"dev/uevent": "MAJOR=252\nDEVNAME=" + s.top.kname()} {
		s.b.putSysfs(path.Join(dir, file), value)
	}
	s.b.m.files.rmdir(path.Join(dir, "dev/holders"))
	for h := range s.top.holders {
		if h != userHolder {
			s.b.putSysfs(path.Join(dir, "dev/holders", h), "")
		}
	}
}

func (b *Bcache) stopBacking(set string) {
	s := b.backing[set]
	if s.top != nil {
		b.m.removeDevice(s.top.Path)
	}
	delete(s.lower.holders, "bcache")
	delete(b.backing, set)
	b.m.files.rmdir(path.Join(bcacheDir, set, "bdev0"))
}

func (b *Bcache) stopSet(set string) {
	if b.backing[set] != nil {
		b.stopBacking(set)
	}
	delete(b.caches[set].holders, "bcache")
	delete(b.caches, set)
	b.m.files.rmdir(path.Join(bcacheDir, set))
}

func (b *Bcache) tee(c hostio.Cmd) hostio.Result {
	p, value := c.Argv[1], strings.TrimSpace(string(c.Stdin))
	rel, isBcache := strings.CutPrefix(p, bcacheDir+"/")
	if !isBcache {
		return b.runFallback(c)
	}
	if b.m.files.at(p) == nil {
		return fail(1, "tee: %s: No such file or directory", p)
	}
	if rel == "register_quiet" {
		if d := b.m.findDevice(value); d == nil || !b.register(d) {
			return fail(1, "tee: %s: Invalid argument", p)
		}
		return ok("%s\n", value)
	}
	set, _, _ := strings.Cut(rel, "/")
	s := b.backing[set]
	switch path.Base(rel) {
	case "stop":
		switch {
		case s != nil && s.top != nil && s.top.isOpen():
			return ok("1\n") // the stop is deferred until the device is closed
		case strings.Contains(rel, "/bdev0/"):
			b.stopBacking(set)
		default:
			b.stopSet(set)
		}
	case "cache_mode":
		s.mode = value
		super := strings.Fields(s.lower.content().Get(keyBcache))
		s.lower.content().Set(keyBcache, strings.Join(append(super[:2], value), " "))
		s.updateSysfs()
	case "writeback_percent":
		s.writebackPercent = value
		s.updateSysfs()
	case "writeback_delay", "writeback_running":
	default:
		return notModeled(c, "this sysfs file")
	}
	b.m.noteChange()
	return ok("%s\n", value)
}

// grep models grep -H "" FILE... for the sysfs files. Each call also writes back one block.
func (b *Bcache) grep(c hostio.Cmd) hostio.Result {
	if len(c.Argv) < 4 || !strings.HasPrefix(c.Argv[3], bcacheDir) {
		return b.runFallback(c)
	}
	for _, s := range b.backing {
		if s.top != nil {
			s.updateSysfs()
		}
	}
	var res hostio.Result
	for _, f := range c.Argv[3:] {
		node := b.m.files.at(f)
		if node == nil {
			return fail(2, "grep: %s: No such file or directory", f)
		}
		for l := range strings.Lines(string(node.data)) {
			res.Stdout = fmt.Appendf(res.Stdout, "%s:%s", f, l)
		}
	}
	for _, s := range b.backing {
		if s.top != nil && s.mode != "writeback" {
			s.writeBack()
		}
	}
	return res
}

// dd models reading and clearing the superblock.
func (b *Bcache) dd(c hostio.Cmd) hostio.Result {
	isWrite := slices.Contains(c.Argv, "seek=1")
	if !isWrite && !slices.Contains(c.Argv, "skip=1") {
		return b.runFallback(c)
	}
	operand := map[bool]string{true: "of=", false: "if="}[isWrite]
	i := slices.IndexFunc(c.Argv, func(a string) bool { return strings.HasPrefix(a, operand) })
	d := b.m.findDevice(strings.TrimPrefix(c.Argv[i], operand))
	switch {
	case d == nil:
		return fail(1, "dd: failed to open '%s': No such file or directory", strings.TrimPrefix(c.Argv[i], operand))
	case d.content().Get(keyCacheSuper) != "":
		return b.runFallback(c)
	case isWrite:
		d.content().Set(keyBcache, "")
		b.m.noteChange()
		return ok("")
	}
	head := make([]byte, 4096)
	if f := strings.Fields(d.content().Get(keyBcache)); len(f) > 1 {
		// A superblock has its magic number at offset 24 and the UUID of its cache set at offset 56.
		copy(head[24:], "\xc6\x85\x73\xf6\x4e\x1a\x45\xca\x82\x65\xf5\x7f\x48\xba\x6d\x81")
		set, _ := hex.DecodeString(strings.ReplaceAll(f[1], "-", ""))
		copy(head[56:], set)
	}
	return hostio.Result{Stdout: head}
}

// cache returns the content of the cache device, or empty content if the device is missing.
func (s *bcacheBacking) cache() *Content {
	if d := s.b.caches[s.uuid]; d != nil {
		return d.content()
	}
	return newContent()
}

func (s *bcacheBacking) dirtyKeys() []string {
	var out []string
	for m := range s.cache().all() {
		if strings.HasPrefix(m, dirtyPrefix) {
			out = append(out, m)
		}
	}
	slices.Sort(out)
	return out
}

func (s *bcacheBacking) writeBack() {
	if d := s.dirtyKeys(); len(d) > 0 {
		s.lower.content().Set(strings.TrimPrefix(d[0], dirtyPrefix), s.cache().Get(d[0]))
		s.cache().Set(d[0], "")
	}
}

func (s *bcacheBacking) get(key string) string {
	if key == keyBcache {
		return ""
	}
	if v := s.cache().Get(dirtyPrefix + key); v != "" {
		return v
	}
	return s.lower.content().Get(key)
}

func (s *bcacheBacking) set(key, value string) {
	if s.mode != "writeback" || value == "" {
		s.cache().Set(dirtyPrefix+key, "")
		s.lower.content().Set(key, value)
		return
	}
	s.cache().Set(dirtyPrefix+key, value)
}

func (s *bcacheBacking) wipe() {
	for m := range s.all() {
		s.set(m, "")
	}
}

func (s *bcacheBacking) all() map[string]string {
	out := maps.Clone(s.lower.content().all())
	delete(out, keyBcache)
	for _, m := range s.dirtyKeys() {
		out[strings.TrimPrefix(m, dirtyPrefix)] = s.cache().Get(m)
	}
	return out
}
