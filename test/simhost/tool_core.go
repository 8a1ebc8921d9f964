package simhost

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// coreTools returns the coreutils commands and fallocate.
func coreTools() map[string]Tool {
	return map[string]Tool{
		"truncate": truncate, "fallocate": fallocate, "sync": syncFile, "df": df,
		"cp": cp, "mv": mv, "mkdir": mkdir, "stat": stat,
	}
}

// truncate models "--size=N", and "--size=>N", which only grows the file.
func truncate(m *Machine, c hostio.Cmd) hostio.Result {
	o, bad := parseArgs(c, "s|size:", "c|no-create")
	if bad != nil {
		return *bad
	}
	size, valid := parseBytes(strings.TrimPrefix(o.values["size"], ">"))
	if !valid || len(o.args) != 1 {
		return notModeled(c, "arguments")
	}
	atLeast := strings.HasPrefix(o.values["size"], ">")
	node := m.files.at(o.args[0])
	switch {
	case node == nil && o.has("no-create"):
		return ok("")
	case node == nil:
		node = m.files.newNode(o.args[0], 'f')
		if m.files.link(o.args[0], node) != nil {
			return fail(1, "truncate: cannot open '%s' for writing: No such file or directory", o.args[0])
		}
		m.noteChange()
	case node.kind == 'd':
		return fail(1, "truncate: cannot open '%s' for writing: Is a directory", o.args[0])
	}
	if (atLeast && node.size >= size) || node.size == size {
		return ok("")
	}
	m.resize(node, size)
	if node.alloc > size {
		_ = m.files.setAlloc(node, size) // shrinking cannot fail
	}
	return ok("")
}

// resize changes the size of a file without syncing it.
func (m *Machine) resize(node *inode, size int64) {
	old := node.size
	node.size = size
	m.files.addUnsynced(node, func() { node.size = old })
	m.noteChange()
}

func fallocate(m *Machine, c hostio.Cmd) hostio.Result {
	o, bad := parseArgs(c, "l|length:", "o|offset:")
	if bad != nil {
		return *bad
	}
	length, valid := parseBytes(o.values["length"])
	offset, _ := parseBytes(o.values["offset"])
	if !valid || len(o.args) != 1 {
		return notModeled(c, "arguments")
	}
	node := m.files.at(o.args[0])
	if node == nil || node.kind == 'd' {
		return fail(1, "fallocate: cannot open %s: No such file or directory", o.args[0])
	}
	if node.fs.NoFallocate {
		return fail(1, "fallocate: fallocate failed: Operation not supported")
	}
	end := offset + length
	oldAlloc := node.alloc
	if err := m.files.setAlloc(node, max(node.alloc, end)); err != nil {
		// As on ext4, the blocks allocated so far remain allocated.
		if !m.files.full {
			_ = m.files.setAlloc(node, node.alloc+node.fs.free()/blockBytes*blockBytes)
			m.resize(node, max(node.size, node.alloc))
		}
		return fail(1, "fallocate: fallocate failed: No space left on device")
	}
	if node.alloc != oldAlloc {
		m.files.addUnsynced(node, func() { _ = m.files.setAlloc(node, oldAlloc) })
		m.noteChange()
	}
	if end > node.size {
		m.resize(node, end)
	}
	return ok("")
}

func syncFile(m *Machine, c hostio.Cmd) hostio.Result {
	o, bad := parseArgs(c)
	if bad != nil {
		return *bad
	}
	if len(o.args) == 0 && len(m.files.unsynced) > 0 {
		m.files.unsynced = nil
		m.noteChange()
	}
	for _, p := range o.args {
		if m.findDevice(p) != nil {
			continue
		}
		node := m.files.at(p)
		if node == nil {
			return fail(1, "sync: error opening '%s': No such file or directory", p)
		}
		if m.files.sync(node) {
			m.noteChange()
		}
	}
	return ok("")
}

func df(m *Machine, c hostio.Cmd) hostio.Result {
	o, bad := parseArgs(c, "block-size:", "output:")
	if bad != nil {
		return *bad
	}
	if o.values["block-size"] != "1K" || o.values["output"] == "" {
		return notModeled(c, "anything but --block-size=1K with --output")
	}
	var res hostio.Result
	cols := strings.Split(o.values["output"], ",")
	heads := map[string]string{
		"fstype": "Type",
		"size":   "1K-blocks",
		"avail":  "Avail",
		"used":   "Used",
		"file":   "File",
		"target": "Mounted on",
	}
	for i, col := range cols {
		res.Stdout = fmt.Appendf(res.Stdout, "%s%-9s", strings.Repeat(" ", min(i, 1)), heads[col])
	}
	res.Stdout = append(res.Stdout, '\n')
	for _, p := range o.args {
		f := m.files.fsOf(p)
		if m.files.at(p) == nil {
			res.Stderr = fmt.Appendf(res.Stderr, "df: %s: No such file or directory\n", p)
			res.ExitCode = 1
			continue
		}
		vals := map[string]string{"fstype": f.Type, "size": fmt.Sprint(f.CapacityBytes >> 10),
			"used": fmt.Sprint(f.used >> 10), "avail": fmt.Sprint(f.free() >> 10), "file": p, "target": f.dir}
		for i, col := range cols {
			res.Stdout = fmt.Appendf(res.Stdout, "%s%9s", strings.Repeat(" ", min(i, 1)), vals[col])
		}
		res.Stdout = append(res.Stdout, '\n')
	}
	return res
}

// cp models only cp --reflink=always and cp --sparse=always. The destination file may or may not exist.
func cp(m *Machine, c hostio.Cmd) hostio.Result {
	o, bad := parseArgs(c, "reflink:", "sparse:", "T|no-target-directory")
	if bad != nil {
		return *bad
	}
	fullCopy := o.values["sparse"] == "always"
	if (o.values["reflink"] == "always") == fullCopy || !o.has("no-target-directory") || len(o.args) != 2 {
		return notModeled(c, "anything but --reflink=always or --sparse=always, and --no-target-directory SOURCE DEST")
	}
	src, dst := m.files.at(o.args[0]), m.files.at(o.args[1])
	switch {
	case src == nil:
		return fail(1, "cp: cannot stat '%s': No such file or directory", o.args[0])
	case dst == nil:
		dst = m.files.newNode(o.args[1], 'f')
		if m.files.link(o.args[1], dst) != nil {
			return fail(1, "cp: cannot create regular file '%s': No such file or directory", o.args[1])
		}
		m.noteChange()
	case dst.kind == 'd':
		return fail(1, "cp: cannot overwrite directory '%s' with non-directory", o.args[1])
	}
	if !fullCopy && (!src.fs.Reflink || src.fs != dst.fs) {
		return fail(1, "cp: failed to clone '%s' from '%s': Operation not supported", o.args[1], o.args[0])
	}
	old := *dst
	dst.fs.used -= dst.charged
	dst.size, dst.alloc, dst.charged = src.size, src.alloc, 0
	dst.data, dst.content = slices.Clone(src.data), src.content.clone()
	if fullCopy {
		dst.alloc = 0
		if m.files.setAlloc(dst, src.alloc) != nil {
			return fail(1, "cp: error writing '%s': No space left on device", o.args[1])
		}
	}
	m.files.addUnsynced(dst, func() {
		dst.size, dst.alloc, dst.data, dst.content = old.size, old.alloc, old.data, old.content
	})
	m.noteChange()
	return ok("")
}

func mv(m *Machine, c hostio.Cmd) hostio.Result {
	o, bad := parseArgs(c, "T|no-target-directory")
	if bad != nil {
		return *bad
	}
	if !o.has("no-target-directory") || len(o.args) != 2 {
		return notModeled(c, "anything but --no-target-directory SOURCE DEST")
	}
	from, to := o.args[0], o.args[1]
	node := m.files.at(from)
	if node == nil {
		return fail(1, "mv: cannot stat '%s': No such file or directory", from)
	}
	if old := m.files.at(to); old != nil && old.kind == 'd' {
		return fail(1, "mv: cannot overwrite directory '%s' with non-directory", to)
	}
	m.files.unlink(to)
	if m.files.link(to, node) != nil {
		return fail(1, "mv: cannot move '%s' to '%s': No such file or directory", from, to)
	}
	node.nlink++
	m.files.unlink(from)
	m.noteChange()
	return ok("")
}

func mkdir(m *Machine, c hostio.Cmd) hostio.Result {
	o, bad := parseArgs(c, "p|parents")
	if bad != nil {
		return *bad
	}
	for _, p := range o.args {
		switch node := m.files.at(p); {
		case node != nil && node.kind == 'd' && o.has("parents"):
			continue
		case node != nil:
			return fail(1, "mkdir: cannot create directory '%s': File exists", p)
		case !o.has("parents") && m.files.at(path.Dir(p)) == nil:
			return fail(1, "mkdir: cannot create directory '%s': No such file or directory", p)
		}
		m.files.mkdirAll(p)
		m.noteChange()
	}
	return ok("")
}

func stat(m *Machine, c hostio.Cmd) hostio.Result {
	o, bad := parseArgs(c, "c|format:")
	if bad != nil {
		return *bad
	}
	if o.values["format"] == "" {
		return notModeled(c, "no --format")
	}
	var res hostio.Result
	kinds := map[byte]string{'f': "regular file", 'd': "directory", 'l': "symbolic link"}
	for _, p := range o.args {
		n := m.files.at(p)
		if n == nil {
			res.Stderr = fmt.Appendf(res.Stderr, "stat: cannot statx '%s': No such file or directory\n", p)
			res.ExitCode = 1
			continue
		}
		line := strings.NewReplacer("%s", fmt.Sprint(n.size), "%b", fmt.Sprint(n.alloc/512), "%B", "512",
			"%i", fmt.Sprint(n.ino), "%h", fmt.Sprint(n.nlink), "%F", kinds[n.kind], "%n", p,
			"%d", fmt.Sprint(n.fs.dev)).Replace(o.values["format"])
		res.Stdout = append(append(res.Stdout, line...), '\n')
	}
	return res
}
