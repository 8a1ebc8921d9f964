package simhost

import (
	"fmt"
	"path"
	"slices"
	"syscall"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// foreignObject is an object on the machine that Holdfast does not own and must not modify.
type foreignObject struct {
	name    string
	state   func() string // called with the lock held
	initial string
	// volatile is set if the object disappears in a power loss, which ends the check.
	volatile bool
}

// guard records the current state of a foreign object, so that ModifiedForeignObjects reports any change to
// it. The caller must hold the lock.
func (m *Machine) guard(name string, state func() string) {
	m.foreign = append(m.foreign, foreignObject{name: name, state: state, initial: state()})
}

// guardVolatile is like guard for an object that does not survive a power loss.
func (m *Machine) guardVolatile(name string, state func() string) {
	m.foreign = append(m.foreign, foreignObject{name: name, state: state, initial: state(), volatile: true})
}

// Guard records the current state of an object, so that ModifiedForeignObjects reports any change to it.
// state runs with the machine's lock held.
func (m *Machine) Guard(name string, state func() string) {
	m.withLock(func() { m.guard(name, state) })
}

// ModifiedForeignObjects describes the guarded foreign objects that have been modified.
func (m *Machine) ModifiedForeignObjects() (out []string) {
	m.withLock(func() {
		for _, p := range m.foreign {
			if now := p.state(); now != p.initial {
				out = append(out, fmt.Sprintf("%s: was %q, is %q", p.name, p.initial, now))
			}
		}
	})
	slices.Sort(out)
	return out
}

func (n *inode) fingerprint() string {
	if n == nil {
		return "gone"
	}
	return fmt.Sprintf("inode %d size %d alloc %d links %d data %q writes %d",
		n.ino, n.size, n.alloc, n.nlink, n.data, n.content.writes)
}

// AddForeignFile creates a foreign file and guards it (see Guard). kind is 'f' (file), 'd' (directory) or 'l'
// (symbolic link).
func (m *Machine) AddForeignFile(p string, kind byte, sizeBytes int64) (err error) {
	m.withLock(func() {
		if kind == 'd' {
			m.files.mkdirAll(p)
		} else {
			node := m.files.newNode(p, kind)
			node.size = sizeBytes
			node.content.Set(KeyUserData, "foreign")
			if err = m.files.setAlloc(node, sizeBytes); err != nil {
				return
			}
			if err = m.files.link(p, node); err != nil {
				err = pathErr("create", p, err)
				return
			}
		}
		m.guard("file "+p, func() string { return m.files.at(p).fingerprint() })
	})
	return err
}

// AddForeignFileWithData creates a small foreign file with the given contents and guards it.
func (m *Machine) AddForeignFileWithData(p string, data []byte) (err error) {
	m.withLock(func() {
		if err = m.writeFile(hostio.File{Path: p, Data: data}); err == nil {
			m.guard("file "+p, func() string { return m.files.at(p).fingerprint() })
		}
	})
	return err
}

// AddForeignLoop attaches a file to a foreign loop device and guards the attachment. With an offset, the
// device covers only part of the file.
func (m *Machine) AddForeignLoop(p string, offset int64) (device string, err error) {
	m.withLock(func() {
		node := m.files.at(p)
		if node == nil {
			err = pathErr("attach loop device", p, errNoFile)
			return
		}
		l := m.attachLoop(p, node)
		l.offset = offset
		l.dev.SizeBytes = l.capacity()
		device = l.name()
		m.guardVolatile("loop "+device, func() string {
			now := m.loops[l.number]
			if now != l {
				return "detached"
			}
			return fmt.Sprintf("inode %d size %d autoclear %v writes %d",
				l.node.ino, l.dev.SizeBytes, l.autoclear, l.node.content.writes)
		})
	})
	return device, err
}

// The following methods modify files without going through the code under test.

// MakeDir creates a directory and its parents.
func (m *Machine) MakeDir(p string) { m.withLock(func() { m.files.mkdirAll(p) }) }

// RemoveDir removes a directory and its contents.
func (m *Machine) RemoveDir(p string) { m.withLock(func() { m.files.rmdir(path.Clean(p)) }) }

// MountFS creates a directory and mounts a file system on it.
func (m *Machine) MountFS(dir string, f FileSystem) { m.withLock(func() { m.files.mount(dir, f) }) }

// Unlink removes a file as a careless user would.
func (m *Machine) Unlink(p string) { m.withLock(func() { m.files.unlink(p) }) }

// ResizeFile changes a file's size as a careless user would.
func (m *Machine) ResizeFile(p string, sizeBytes int64) (err error) {
	return m.withFile(p, func(n *inode) error {
		n.size = sizeBytes
		return m.files.setAlloc(n, min(n.alloc, sizeBytes))
	})
}

// HardLink creates a hard link to a file.
func (m *Machine) HardLink(from, to string) error {
	return m.withFile(from, func(n *inode) error {
		if err := m.files.link(to, n); err != nil {
			return err
		}
		n.nlink++
		return nil
	})
}

// Fill uses up space in a file system until only freeBytes are left.
func (m *Machine) Fill(dir string, freeBytes int64) {
	m.withLock(func() {
		f := m.files.fsOf(dir)
		f.used = f.CapacityBytes - freeBytes
	})
}

// FileInfo describes a simulated file.
type FileInfo struct {
	SizeBytes  int64
	AllocBytes int64
	Links      int
	Directory  bool
}

// File returns information about a file and reports whether it exists.
func (m *Machine) File(p string) (info FileInfo, ok bool) {
	err := m.withFile(p, func(n *inode) error {
		info = FileInfo{SizeBytes: n.size, AllocBytes: n.alloc, Links: n.nlink, Directory: n.kind == 'd'}
		return nil
	})
	return info, err == nil
}

// FreeBytes returns the free space of the file system that contains dir.
func (m *Machine) FreeBytes(dir string) (free int64) {
	m.withLock(func() { free = m.files.fsOf(dir).free() })
	return free
}

func (m *Machine) withFile(p string, f func(n *inode) error) (err error) {
	m.withLock(func() {
		n := m.files.at(p)
		if n == nil {
			err = pathErr("open", p, errNoFile)
			return
		}
		err = f(n)
	})
	return err
}

// errNoFile is the error for a path that does not exist.
const errNoFile = syscall.ENOENT
