package simhost

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
)

// sysBlock is the sysfs directory of block devices.
const sysBlock = "/sys/class/block/"

// kernelFile returns the modeled files in /sys and /proc: /sys/class/block/NAME/size and stat (write counts
// only), /proc/self/mountinfo, the host name, and the file that shows that the module tls is loaded.
func (m *Machine) kernelFile(p string) ([]byte, bool) {
	if p == "/proc/self/mountinfo" {
		return m.mountinfo(), true
	}
	if p == "/proc/sys/kernel/hostname" {
		return []byte(m.name + "\n"), true
	}
	if p == "/proc/net/tls_stat" {
		return nil, true
	}
	name, found := strings.CutPrefix(p, sysBlock)
	if !found {
		return nil, false
	}
	name, attr, _ := strings.Cut(name, "/")
	if attr == "stat" {
		if d, ok := m.devices["/dev/"+name]; ok {
			return fmt.Appendf(nil, "0 0 0 0 %8d 0 0 0 0 0 0 0 0 0 0 0 0\n", d.content().writes), true
		}
	}
	if attr != "size" {
		return nil, false
	}
	// Fast path: there may be thousands of devices, and nearly all have the same name in /dev and in sysfs.
	if d, ok := m.devices["/dev/"+name]; ok && d.kname() == name {
		return append(strconv.AppendInt(nil, d.size()/512, 10), '\n'), true
	}
	for _, d := range m.devices {
		if d.kname() == name {
			return fmt.Appendf(nil, "%d\n", d.size()/512), true
		}
	}
	return nil, false
}

// kernelPaths returns the paths below /sys/class/block that have the same depth as pattern. Depending on the
// depth, these are the device directories, their size files or their holders.
func (m *Machine) kernelPaths(pattern string) []string {
	var out []string
	depth := strings.Count(pattern[len(sysBlock):], "/")
	for _, d := range m.devices {
		switch depth {
		case 0:
			out = append(out, sysBlock+d.kname())
			continue
		case 1:
			out = append(out, sysBlock+d.kname()+"/size")
			continue
		}
		if len(d.holders) == 0 {
			continue
		}
		dir := sysBlock + d.kname()
		for h := range d.holders {
			if h != userHolder {
				out = append(out, dir+"/holders/"+path.Base(h))
			}
		}
	}
	return out
}

func (m *Machine) mountinfo() []byte {
	var b []byte
	b = append(b, "22 1 254:0 / / rw,relatime shared:1 - ext4 /dev/root rw\n"...)
	for i, dev := range slices.Sorted(maps.Keys(m.mounts)) {
		b = fmt.Appendf(b, "%d 22 7:%d / %s rw,relatime shared:2 - %s %s rw\n", 30+i, i, m.mounts[dev],
			m.fsTypeOf(dev), dev)
	}
	return b
}

func (m *Machine) fsTypeOf(dev string) string {
	if d := m.findDevice(dev); d != nil {
		if t := d.content().Get(KeyFSType); t != "" {
			return t
		}
	}
	return "unknown"
}
