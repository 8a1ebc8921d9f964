package simhost

// ReadFileContent returns the value of a content entry in an image file, whether or not the file is attached
// to a loop device.
func (m *Machine) ReadFileContent(p, key string) (value string) {
	m.withLock(func() {
		if node := m.files.at(p); node != nil && node.content != nil {
			value = node.content.Get(key)
		}
	})
	return value
}

// ReadVolumeContent returns the value of a content entry on a logical volume, whether or not the volume is
// active.
func (l *LVM) ReadVolumeContent(vg, name, key string) (value string) {
	l.m.withLock(func() {
		if g := l.vgs[vg]; g != nil && g.lvs[name] != nil {
			value = g.lvs[name].content.Get(key)
		}
	})
	return value
}

// ReadSnapshotContent returns the value of a content entry in a snapshot.
func (z *ZFS) ReadSnapshotContent(snapshot, key string) (value string) {
	z.m.withLock(func() {
		if s := z.datasets[snapshot]; s != nil && s.content != nil {
			value = s.content.Get(key)
		}
	})
	return value
}
