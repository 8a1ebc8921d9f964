package simhost

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// throttleDir is the directory of the cgroup v1 block I/O limits.
const throttleDir = "/sys/fs/cgroup/blkio"

// Throttles models cgroup v1 block I/O limits and device numbers.
type Throttles struct {
	m              *Machine
	devicesByMinor []string
	fallbackTee    Tool
	fallbackStat   Tool
}

// NewThrottles installs cgroups on a machine. Tool families that write to other kernel files must be
// installed first.
func NewThrottles(m *Machine) *Throttles {
	t := &Throttles{m: m}
	m.withLock(func() {
		t.fallbackTee, t.fallbackStat = m.tools["tee"], m.tools["stat"]
		m.tools["tee"], m.tools["stat"] = t.teeLimit, t.statDeviceNumber
		m.files.mkdirAll(throttleDir)
		for _, f := range []string{"read_bps", "write_bps", "read_iops", "write_iops"} {
			p := throttleDir + "/blkio.throttle." + f + "_device"
			_ = m.files.link(p, m.files.newNode(p, 'f'))
		}
	})
	return t
}

// Limits returns the content of a limit file such as write_bps.
func (t *Throttles) Limits(file string) (text string) {
	t.m.withLock(func() { text = string(t.m.files.at(throttleDir + "/blkio.throttle." + file + "_device").data) })
	return text
}

// teeLimit models tee on a limit file, which replaces the line for one device.
func (t *Throttles) teeLimit(m *Machine, c hostio.Cmd) hostio.Result {
	p := c.Argv[1]
	if path.Dir(p) != throttleDir {
		if t.fallbackTee == nil {
			return fail(1, "tee: %s: No such file or directory", p)
		}
		return t.fallbackTee(m, c)
	}
	node := m.files.at(p)
	device, value, hasValue := strings.Cut(strings.TrimSpace(string(c.Stdin)), " ")
	if node == nil || !hasValue {
		return fail(1, "tee: %s: Invalid argument", p)
	}
	var keep []string
	for l := range strings.Lines(string(node.data)) {
		if !strings.HasPrefix(l, device+" ") {
			keep = append(keep, l)
		}
	}
	if value != "0" {
		keep = append(keep, device+" "+value+"\n")
	}
	node.data = []byte(strings.Join(keep, ""))
	node.size = int64(len(node.data))
	m.noteChange()
	return hostio.Result{Stdout: c.Stdin}
}

// statDeviceNumber models stat for device numbers, which are assigned in the order in which they are first
// requested.
func (t *Throttles) statDeviceNumber(m *Machine, c hostio.Cmd) hostio.Result {
	if !slices.Contains(c.Argv, "--format=%t:%T") {
		return t.fallbackStat(m, c)
	}
	var out strings.Builder
	for _, p := range c.Argv[3:] {
		d := m.findDevice(p)
		if d == nil {
			return fail(1, "stat: cannot statx '%s': No such file or directory", p)
		}
		i := slices.Index(t.devicesByMinor, d.Path)
		if i < 0 {
			i = len(t.devicesByMinor)
			t.devicesByMinor = append(t.devicesByMinor, d.Path)
		}
		fmt.Fprintf(&out, "fd:%x\n", i)
	}
	return ok("%s", out.String())
}
