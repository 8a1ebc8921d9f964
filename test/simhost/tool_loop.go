package simhost

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// loopTools returns losetup.
func loopTools() map[string]Tool { return map[string]Tool{"losetup": losetup} }

func losetup(m *Machine, c hostio.Cmd) hostio.Result {
	o, bad := parseArgs(c, "l|list", "J|json", "O|output:", "f|find", "show", "L|nooverlap",
		"direct-io", "b|sector-size:", "r|read-only", "d|detach:", "c|set-capacity:", "V|version")
	if bad != nil {
		return *bad
	}
	switch {
	case o.has("version"):
		return ok("losetup from util-linux 2.38.1\n")
	case o.has("list"):
		return m.losetupList(c, o)
	case o.has("detach"):
		return m.losetupDetach(o.values["detach"])
	case o.has("set-capacity"):
		l := m.loopAt(o.values["set-capacity"])
		if l == nil {
			return fail(1, "losetup: %s: set capacity failed: No such device or address", o.values["set-capacity"])
		}
		if l.dev.SizeBytes != l.capacity() {
			l.dev.SizeBytes = l.capacity()
			m.noteChange()
		}
		return ok("")
	case o.has("find") && o.has("show") && len(o.args) == 1:
		return m.losetupAttach(o)
	}
	return notModeled(c, "combination of options")
}

func (m *Machine) loopAt(p string) *loop {
	if d := m.findDevice(p); d != nil {
		return d.loop
	}
	return nil
}

// losetupDetach behaves like the kernel: a device in use is only marked for detaching when its last user
// closes it, and the command succeeds.
func (m *Machine) losetupDetach(p string) hostio.Result {
	l := m.loopAt(p)
	if l == nil {
		return fail(1, "losetup: %s: detach failed: No such device or address", p)
	}
	if l.dev.isOpen() {
		if !l.autoclear {
			l.autoclear = true
			m.noteChange()
		}
		return ok("")
	}
	m.dropLoop(l)
	return ok("")
}

// losetupAttach behaves like util-linux. With --nooverlap, it returns the existing device if the entire file
// is already attached. If direct I/O is refused, it exits with code 1 but leaves the device attached.
func (m *Machine) losetupAttach(o options) hostio.Result {
	p := o.args[0]
	node := m.files.at(p)
	switch {
	case node == nil:
		return fail(1, "losetup: %s: failed to set up loop device: No such file or directory", p)
	case node.kind != 'f':
		return fail(1, "losetup: %s: failed to set up loop device: Is a directory", p)
	}
	if o.has("nooverlap") {
		for _, l := range m.loopList() {
			if l.node != node {
				continue
			}
			if l.offset != 0 || l.sizeLimit != 0 || l.readOnly != o.has("read-only") {
				return fail(1, "losetup: %s: overlapping loop device exists", p)
			}
			if l.autoclear {
				l.autoclear = false
				m.noteChange()
			}
			return ok("%s\n", l.name())
		}
	}
	l := m.attachLoop(p, node)
	l.readOnly = o.has("read-only")
	res := ok("%s\n", l.name())
	if o.values["direct-io"] == "on" {
		l.directIO = !node.fs.NoDirectIO
		if !l.directIO {
			res.ExitCode, res.Stderr = 1, fmt.Appendf(nil, "losetup: %s: set direct io failed: Invalid argument\n",
				l.name())
		}
	}
	return res
}

func (m *Machine) losetupList(c hostio.Cmd, o options) hostio.Result {
	if !o.has("json") || o.values["output"] == "" {
		return notModeled(c, "--list without --json and --output")
	}
	loops := m.loopList()
	cols := strings.Split(strings.ToLower(o.values["output"]), ",")
	b := make([]byte, 0, 64+384*len(loops))
	b = append(b, "{\n   \"loopdevices\": ["...)
	for i, l := range loops {
		if i > 0 {
			b = append(b, ',')
		}
		var known bool
		if b, known = m.losetupRow(b, l, cols); !known {
			return notModeled(c, "an unknown column")
		}
	}
	return hostio.Result{Stdout: append(b, "\n   ]\n}\n"...)}
}

func (m *Machine) losetupRow(b []byte, l *loop, cols []string) ([]byte, bool) {
	b = append(b, "\n      {"...)
	for i, col := range cols {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(append(append(b, "\n         \""...), col...), "\": "...)
		var known bool
		if b, known = m.losetupValue(b, l, col); !known {
			return b, false
		}
	}
	return append(b, "\n      }"...), true
}

// losetupValue appends one value as JSON.
func (m *Machine) losetupValue(b []byte, l *loop, col string) ([]byte, bool) {
	switch col {
	case "name":
		return strconv.AppendQuote(b, l.name()), true
	case "back-file":
		return appendJSON(b, m.backingFileName(l)), true
	case "back-ino":
		return strconv.AppendUint(b, l.node.ino, 10), true
	case "back-maj:min":
		dev := l.node.fs.dev
		return fmt.Appendf(b, "\"%6d:%-3d\"", dev>>8, dev&255), true
	case "offset":
		return strconv.AppendInt(b, l.offset, 10), true
	case "sizelimit":
		return strconv.AppendInt(b, l.sizeLimit, 10), true
	case "autoclear":
		return strconv.AppendBool(b, l.autoclear), true
	case "ro":
		return strconv.AppendBool(b, l.readOnly), true
	case "dio":
		return strconv.AppendBool(b, l.directIO), true
	case "log-sec":
		return strconv.AppendInt(b, int64(l.dev.SectorBytes), 10), true
	}
	return b, false
}

// appendJSON appends s as a JSON string, with a fast path for names that need no escaping.
func appendJSON(b []byte, s string) []byte {
	for i := range len(s) {
		if c := s[i]; c < ' ' || c > '~' || strings.IndexByte(`"\\<>&`, c) >= 0 {
			data, _ := json.Marshal(s) // marshaling a string cannot fail
			return append(b, data...)
		}
	}
	return append(append(append(b, '"'), s...), '"')
}

// LoopsOf returns the loop devices that are attached to a path, even if the file has been deleted.
func (m *Machine) LoopsOf(p string) (out []string) {
	m.withLock(func() {
		for _, l := range m.loopList() {
			if l.path == p {
				out = append(out, l.name())
			}
		}
	})
	slices.Sort(out)
	return out
}
