package simhost

import (
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// dd models reading and zeroing the first 4 KiB of a device, and zeroing a byte range of it.
func dd(m *Machine, c hostio.Cmd) hostio.Result {
	o := map[string]string{}
	for _, a := range c.Argv[1:] {
		k, v, _ := strings.Cut(a, "=")
		o[k] = v
	}
	p := o["if"]
	if p == "/dev/zero" {
		p = o["of"]
	}
	d := m.findDevice(p)
	switch {
	case d == nil:
		return fail(1, "dd: failed to open '%s': No such file or directory", p)
	case o["seek"] == "1" && o["bs"] == "4096" && o["of"] == p: // the superblock of bcache
		d.content().Set(keyBcache, "")
		m.noteChange()
		return ok("")
	case o["seek"] != "" && o["of"] == p:
		return zeroRange(m, d, c, o)
	case o["bs"] != "4096" || o["count"] != "1":
		return notModeled(c, "anything but bs=4096 count=1")
	case o["of"] == "":
		return hostio.Result{Stdout: firstBlock(d)}
	}
	for _, key := range []string{keyCacheSuper, KeyFSType, KeyFSUUID} {
		d.content().Set(key, "")
	}
	m.noteChange()
	return ok("")
}

// flock runs a command under a file lock and creates the lock file. It does not need to lock anything,
// because commands on a simulated machine never overlap.
func flock(m *Machine, c hostio.Cmd) hostio.Result {
	if len(c.Argv) < 3 || m.tools[c.Argv[2]] == nil {
		return notModeled(c, "a lock without a command")
	}
	if m.files.at(c.Argv[1]) == nil {
		if err := m.writeFile(hostio.File{Path: c.Argv[1]}); err != nil {
			return fail(66, "flock: cannot open lock file %s: %v", c.Argv[1], err)
		}
	}
	c.Argv = c.Argv[2:]
	return m.tools[c.Argv[0]](m, c)
}

func zeroRange(m *Machine, d *Device, c hostio.Cmd, o map[string]string) hostio.Result {
	from, err1 := strconv.ParseInt(o["seek"], 10, 64)
	count, err2 := strconv.ParseInt(o["count"], 10, 64)
	inBytes := strings.Contains(o["oflag"], "seek_bytes") && strings.Contains(o["iflag"], "count_bytes")
	flagsValid := inBytes && strings.Contains(o["conv"], "notrunc")
	if err1 != nil || err2 != nil || !flagsValid {
		return notModeled(c, "the range")
	}
	if m.onZeroed != nil {
		m.onZeroed(d, from>>10, (from+count)>>10)
	}
	m.noteChange()
	return ok("")
}

// unwrittenKiB is the size of the area at the end of a volume that holds no user data. While its metadata is
// moved, a volume is temporarily larger by this size, but its users do not notice and do not write there.
const unwrittenKiB = 4

// onZeroed applies the zeroing of a range of a backing device to the DRBD volume on it. It clears the old
// metadata from before a resize, and destroys any data or current metadata in the range.
func (d *DRBD) onZeroed(dev *Device, fromKiB, toKiB int64) {
	md, attached := readMD(dev), false
	for _, r := range d.res {
		for _, v := range r.vols {
			if v.md != nil && d.m.findDevice(v.lower) == dev {
				md, attached = v.md, true
			}
		}
	}
	if md == nil {
		return
	}
	if fromKiB < md.AgreedKiB-unwrittenKiB {
		dev.content().Wipe()
		return
	}
	if end := md.DeviceBytes >> 10; toKiB > end-md.metaKiB(end) {
		dev.content().Set(keyDRBD, "")
		return
	}
	if toKiB >= md.FormerEndKiB {
		md.FormerEndKiB = 0
	}
	if !attached {
		writeMD(dev, md)
	}
}

// blkdiscard models zeroing an entire device.
func blkdiscard(m *Machine, c hostio.Cmd) hostio.Result {
	o, bad := parseArgs(c, "zeroout", "verbose", "step:")
	if bad != nil {
		return *bad
	}
	if !o.has("zeroout") || len(o.args) != 1 {
		return notModeled(c, "anything but zeroing one device")
	}
	d := m.findDevice(o.args[0])
	if d == nil {
		return fail(1, "blkdiscard: cannot open %s: No such file or directory", o.args[0])
	}
	d.content().Wipe()
	m.noteChange()
	return ok("")
}
