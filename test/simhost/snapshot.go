package simhost

// FileMark returns the value of a mark in a file, whether or not the file is attached.
func (m *Machine) FileMark(p, mark string) (value string) {
	m.do(func() {
		if node := m.files.at(p); node != nil && node.content != nil {
			value = node.content.Get(mark)
		}
	})
	return value
}

// VolumeMark returns the value of a mark on a logical volume, whether or not it is active.
func (l *LVM) VolumeMark(vg, name, mark string) (value string) {
	l.m.do(func() {
		if g := l.vgs[vg]; g != nil && g.lvs[name] != nil {
			value = g.lvs[name].content.Get(mark)
		}
	})
	return value
}

// SnapshotMark returns the value of a mark in a snapshot.
func (z *ZFS) SnapshotMark(snapshot, mark string) (value string) {
	z.m.do(func() {
		if s := z.sets[snapshot]; s != nil && s.content != nil {
			value = s.content.Get(mark)
		}
	})
	return value
}
