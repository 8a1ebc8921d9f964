package simhost

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// keyCacheSuper is the content key of a cache superblock. Entries whose key starts with dirtyPrefix hold
// writes that have not reached the origin device yet.
const (
	keyCacheSuper = "cache-super"
	dirtyPrefix   = "dirty:"
)

// Caches models the device-mapper targets writecache and cache.
//
// The model covers the superblock, dirty data that persists on the fast device, writeback (one block per poll
// with the cleaner policy), growing, and devices in use. It does not cover cached reads, device errors,
// features or a full cache.
type Caches struct {
	m *Machine
	// fallback is the previously registered dmsetup, which handles all other devices.
	fallback Tool
	devs     map[string]*cacheDevice
}

// cacheDevice is an active cache device.
type cacheDevice struct {
	c         *Caches
	name      string
	uuid      string
	table     cacheTable
	inactive  *cacheTable
	suspended bool
	dev       *Device
}

type cacheTable struct {
	sectors int64
	target  string
	words   []string
}

// NewCaches installs the cache targets on a machine, together with dd and modprobe.
func NewCaches(m *Machine) *Caches {
	c := &Caches{m: m, devs: map[string]*cacheDevice{}, fallback: m.tools["dmsetup"]}
	m.Register("dmsetup", func(_ *Machine, cmd hostio.Cmd) hostio.Result { return c.dmsetup(cmd) })
	m.Register("dd", dd)
	m.Register("modprobe", func(*Machine, hostio.Cmd) hostio.Result { return ok("") })
	m.OnPowerLoss(func() {
		for name := range c.devs {
			c.drop(name)
		}
	})
	return c
}

func isCacheTarget(target string) bool { return target == "writecache" || target == "cache" }

func parseCacheTable(text string) (cacheTable, bool) {
	f := strings.Fields(text)
	if len(f) < 6 || f[0] != "0" || !isCacheTarget(f[2]) {
		return cacheTable{}, false
	}
	n, err := strconv.ParseInt(f[1], 10, 64)
	return cacheTable{sectors: n, target: f[2], words: f[3:]}, err == nil
}

// devices returns the underlying devices. fast is the device that holds the superblock.
func (t cacheTable) devices() (origin, fast string, all []string) {
	if t.target == "writecache" {
		return t.words[1], t.words[2], t.words[1:3]
	}
	return t.words[2], t.words[0], t.words[:3]
}

// policyIndex returns the index of the policy name in the table of a cache target. The name follows the
// feature arguments, whose number is words[4].
func (t cacheTable) policyIndex() int {
	n, _ := strconv.Atoi(t.words[4])
	return 5 + n
}

func (t cacheTable) writesThrough() bool {
	return t.target == "cache" && !slices.Contains(t.words, "writeback")
}

// content returns the content of the fast device if fast is set, and of the origin device otherwise.
func (c *cacheDevice) content(fast bool) *Content {
	origin, cache, _ := c.table.devices()
	if fast {
		origin = cache
	}
	if d := c.c.find(origin); d != nil {
		return d.content()
	}
	return newContent()
}

// find returns the device with the given path or major:minor number.
func (c *Caches) find(name string) *Device {
	for _, d := range c.m.deviceList() {
		if strings.HasPrefix(d.kname(), "dm-") && dmNumber(d) == name {
			return d
		}
	}
	return c.m.findDevice(name)
}

func (c *cacheDevice) get(key string) string {
	if v := c.content(true).Get(dirtyPrefix + key); v != "" {
		return v
	}
	return c.content(false).Get(key)
}

func (c *cacheDevice) set(key, value string) {
	if c.table.writesThrough() || value == "" {
		c.content(true).Set(dirtyPrefix+key, "")
		c.content(false).Set(key, value)
		return
	}
	c.content(true).Set(dirtyPrefix+key, value)
}

func (c *cacheDevice) wipe() {
	for _, m := range c.dirtyKeys() {
		c.content(true).Set(m, "")
	}
	c.content(false).Wipe()
}

func (c *cacheDevice) all() map[string]string {
	out := c.content(false).all()
	for _, m := range c.dirtyKeys() {
		out[strings.TrimPrefix(m, dirtyPrefix)] = c.content(true).Get(m)
	}
	return out
}

func (c *cacheDevice) dirtyKeys() []string {
	var out []string
	for m := range c.content(true).all() {
		if strings.HasPrefix(m, dirtyPrefix) {
			out = append(out, m)
		}
	}
	slices.Sort(out)
	return out
}

// writeBack moves up to n dirty entries to the origin device.
func (c *cacheDevice) writeBack(n int) {
	for _, m := range c.dirtyKeys()[:min(n, len(c.dirtyKeys()))] {
		c.content(false).Set(strings.TrimPrefix(m, dirtyPrefix), c.content(true).Get(m))
		c.content(true).Set(m, "")
	}
}

func (c *Caches) dmsetup(cmd hostio.Cmd) hostio.Result {
	o, bad := parseArgs(cmd, "target:", "C|columns", "c", "noheadings", "o|options:", "separator:", "f|force",
		"retry", "showkeys",
		"u|uuid:", "table:", "noflush", "setuuid")
	if bad != nil {
		return *bad
	}
	if len(o.args) == 0 {
		return notModeled(cmd, "no command")
	}
	switch verb := o.args[0]; {
	case verb == "version":
		return ok("Library version:   1.02.185 (2022-05-18)\nDriver version:    4.47.0\n")
	case verb == "create" && len(o.args) == 2:
		return c.create(cmd, o)
	case len(o.args) > 1 && c.devs[o.args[1]] != nil:
		return c.change(cmd, o, c.devs[o.args[1]])
	case len(o.args) > 1:
		if c.fallback != nil {
			return c.fallback(c.m, cmd)
		}
		return fail(1, "Device %s not found\nCommand failed.", o.args[1])
	case c.fallback != nil && c.isForFallback(o):
		return c.fallback(c.m, cmd)
	}
	return c.list(cmd, o)
}

// isForFallback reports whether a list command is about other targets, such as those of the LUKS layer.
func (c *Caches) isForFallback(o options) bool {
	target := o.values["target"]
	otherTarget := target != "" && !isCacheTarget(target)
	otherColumns := o.args[0] == "info" && o.values["options"] != "name,uuid,open,suspended"
	return otherTarget || otherColumns
}

func (c *Caches) list(cmd hostio.Cmd, o options) hostio.Result {
	var res hostio.Result
	for _, name := range slices.Sorted(maps.Keys(c.devs)) {
		d := c.devs[name]
		switch {
		case o.args[0] == "info" && o.values["options"] == "name,uuid,open,suspended":
			state := map[bool]string{true: "Suspended", false: "Active"}[d.suspended]
			res.Stdout = fmt.Appendf(res.Stdout, "%s\n",
				strings.Join([]string{name, d.uuid, strconv.Itoa(len(d.dev.holders)), state}, o.values["separator"]))
		case o.args[0] == "info":
			return notModeled(cmd, "columns")
		case o.values["target"] != d.table.target:
		case o.args[0] == "table":
			res.Stdout = fmt.Appendf(res.Stdout, "%s: 0 %d %s %s\n",
				name, d.table.sectors, d.table.target, strings.Join(d.table.words, " "))
		case o.args[0] == "status":
			res.Stdout = fmt.Appendf(res.Stdout, "%s: 0 %d %s %s\n", name, d.table.sectors, d.table.target, d.status())
		default:
			return notModeled(cmd, "the command")
		}
	}
	if c.fallback != nil && o.args[0] == "info" {
		others := c.listOthers(cmd)
		if others.ExitCode != 0 {
			return others
		}
		res.Stdout = append(res.Stdout, others.Stdout...)
	}
	if len(res.Stdout) == 0 && len(c.devs) == 0 {
		return ok("No devices found\n")
	}
	return res
}

// listOthers runs the fallback tool and removes the cache devices from its output.
func (c *Caches) listOthers(cmd hostio.Cmd) hostio.Result {
	res := c.fallback(c.m, cmd)
	var keep []byte
	for l := range strings.Lines(string(res.Stdout)) {
		name, _, _ := strings.Cut(l, "|")
		if c.devs[name] == nil && !strings.HasPrefix(l, "No devices") {
			keep = append(keep, l...)
		}
	}
	res.Stdout = keep
	return res
}

func (d *cacheDevice) status() string {
	n := len(d.dirtyKeys())
	if d.table.target == "writecache" {
		return fmt.Sprintf("0 1000 %d 0", 1000-n)
	}
	at := d.table.policyIndex()
	if d.table.words[at] == "cleaner" {
		// Each poll writes back one block.
		defer d.writeBack(1)
	}
	return fmt.Sprintf("8 30/3072 %s 2/20 1 2 3 4 0 2 %d 1 %s 2 migration_threshold 2048 %s 0 rw -",
		d.table.words[3], n, d.table.words[5], d.table.words[at])
}

func (c *Caches) create(cmd hostio.Cmd, o options) hostio.Result {
	t, valid := parseCacheTable(o.values["table"])
	if !valid {
		return notModeled(cmd, "the table")
	}
	name := o.args[1]
	if c.devs[name] != nil {
		return fail(1, "device-mapper: create ioctl on %s  failed: Device or resource busy\nCommand failed.", name)
	}
	_, fast, all := t.devices()
	for _, p := range all {
		d := c.find(p)
		if d == nil {
			return fail(1, "device-mapper: reload ioctl on %s  failed: No such device or address\nCommand failed.",
				name)
		}
		if d.isOpen() {
			return fail(1, "device-mapper: reload ioctl on %s  failed: Device or resource busy\nCommand failed.", name)
		}
	}
	switch super := c.find(fast).content(); super.Get(keyCacheSuper) {
	case t.target:
	case "":
		if fsType(c.find(fast)) != "" {
			return fail(1, "device-mapper: reload ioctl on %s  failed: Invalid argument\nCommand failed.", name)
		}
		super.Wipe()
		super.Set(keyCacheSuper, t.target)
	default:
		return fail(1, "device-mapper: reload ioctl on %s  failed: Invalid argument\nCommand failed.", name)
	}
	d := &cacheDevice{c: c, name: name, uuid: o.values["uuid"], table: t}
	d.dev = c.m.addDevice(&Device{
		Path:      "/dev/mapper/" + name,
		KName:     c.m.nextDM(),
		SizeBytes: t.sectors * 512,
		Type:      "dm",
		Parents:   all,
		Content:   &Content{redirect: d},
	})
	c.devs[name] = d
	c.m.noteChange()
	return ok("")
}

func (c *Caches) change(cmd hostio.Cmd, o options, d *cacheDevice) hostio.Result {
	switch verb := o.args[0]; verb {
	case "load":
		t, valid := parseCacheTable(o.values["table"])
		if !valid || t.target != d.table.target {
			return notModeled(cmd, "the table")
		}
		d.inactive = &t
	case "rename":
		if !o.has("setuuid") || len(o.args) != 3 {
			return notModeled(cmd, "a new name")
		}
		if d.uuid != "" { // the kernel sets a UUID only once
			return fail(1, "device-mapper: rename ioctl on %s  failed: Invalid argument\nCommand failed.", d.name)
		}
		d.uuid = o.args[2]
	case "resume":
		if d.inactive != nil {
			d.table, d.inactive = *d.inactive, nil
			d.dev.SizeBytes = d.table.sectors * 512
		}
		d.suspended = false
	case "message":
		if !slices.Equal(o.args[2:], []string{"0", "flush"}) || d.table.target != "writecache" {
			return fail(1, "device-mapper: message ioctl on %s  failed: Invalid argument\nCommand failed.", d.name)
		}
		d.writeBack(1 << 20)
	case "remove":
		if d.dev.isOpen() {
			return fail(1, "device-mapper: remove ioctl on %s  failed: Device or resource busy\nCommand failed.",
				d.name)
		}
		c.drop(d.name)
	default:
		return notModeled(cmd, "the command")
	}
	c.m.noteChange()
	return ok("")
}

func (c *Caches) drop(name string) {
	c.m.removeDevice("/dev/mapper/" + name)
	delete(c.devs, name)
}

// firstBlock returns the first 4 KiB of a device. For a cache superblock, it contains the magic number of the
// target.
func firstBlock(d *Device) []byte {
	if c, ok := d.content().redirect.(encryptedContent); ok && d.content().writes == 0 && len(c.all()) == 0 {
		return c.blank
	}
	b := make([]byte, 4096)
	switch d.content().Get(keyCacheSuper) {
	case "writecache":
		binary.LittleEndian.PutUint32(b, 0x23489321)
	case "cache":
		binary.LittleEndian.PutUint64(b[32:], 0o6142003)
	default:
		copy(b, fsType(d))
	}
	return b
}
