package simhost

import (
	"fmt"
	"maps"
	"slices"
)

// loop is an attached loop device.
type loop struct {
	number    int
	node      *inode
	path      string
	offset    int64
	sizeLimit int64
	directIO  bool
	autoclear bool
	readOnly  bool
	dev       *Device
}

func (l *loop) name() string { return l.dev.Path }

// backingFileName returns the backing file name as the kernel reports it.
func (m *Machine) backingFileName(l *loop) string {
	if l.node.nlink == 0 || m.files.at(l.path) != l.node {
		return l.path + " (deleted)"
	}
	return l.path
}

func (l *loop) capacity() int64 {
	size := l.node.size - l.offset
	if l.sizeLimit > 0 {
		size = min(size, l.sizeLimit)
	}
	return max(size, 0) / 512 * 512
}

// attachLoop binds a file to the lowest free loop device.
func (m *Machine) attachLoop(p string, node *inode) *loop {
	n := 0
	for m.loops[n] != nil {
		n++
	}
	l := &loop{number: n, node: node, path: p}
	l.dev = m.addDevice(&Device{
		Path:      fmt.Sprintf("/dev/loop%d", n),
		SizeBytes: l.capacity(),
		Type:      "loop",
		Content:   node.content,
	})
	l.dev.loop = l
	m.loops[n] = l
	node.opens++
	m.noteChange()
	return l
}

// dropLoop detaches a loop device immediately.
func (m *Machine) dropLoop(l *loop) {
	delete(m.loops, l.number)
	m.removeDevice(l.name())
	delete(m.mounts, l.name())
	l.node.opens--
	m.files.release(l.node)
	m.noteChange()
}

func (m *Machine) loopList() []*loop {
	out := make([]*loop, 0, len(m.loops))
	for _, n := range slices.Sorted(maps.Keys(m.loops)) {
		out = append(out, m.loops[n])
	}
	return out
}

// WriteAndAllocate writes user data to a device. For a loop device, it also allocates space in the backing
// file until the file has allocBytes in total, and fails if the file system is full.
func (m *Machine) WriteAndAllocate(device string, allocBytes int64, data string) error {
	return m.withDevice(device, func(d *Device) error {
		if d.loop != nil {
			if err := m.files.setAlloc(d.loop.node, max(d.loop.node.alloc, allocBytes)); err != nil {
				return fmt.Errorf("write %s: %w", device, err)
			}
		}
		return d.writeAsUser(func() { d.content().Set(KeyUserData, data) })
	})
}
