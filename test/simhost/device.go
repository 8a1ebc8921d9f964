package simhost

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"syscall"
)

// userHolder is the holder name for a device that a test has opened or mounted.
const userHolder = "user"

// Device is a simulated block device. Simulated tools create devices with addDevice, and tests create disks
// with AddDisk.
type Device struct {
	// Path is the path of the device in /dev.
	Path string
	// KName is the kernel name, such as dm-0, if it differs from the base name of Path.
	KName     string
	SizeBytes int64
	// Type is the device type that lsblk shows, such as disk, loop, lvm or crypt.
	Type        string
	Serial      string
	Model       string
	SectorBytes int
	Rotational  bool
	ReadOnly    bool
	// Parents lists the underlying devices.
	Parents []string
	// Content is the data on the device. addDevice replaces nil with empty content.
	Content *Content
	// Aliases lists additional paths, such as /dev/disk/by-id links.
	Aliases []string

	// isUnlinked is set if the device has lost its paths in /dev. Only Glob notices that.
	isUnlinked bool

	holders map[string]bool
	loop    *loop
	// thin is set for a thin logical volume.
	thin storage
	// rejectsWriters is set for a ZFS volume with readonly=on. It can still be opened for reading.
	rejectsWriters bool
	opener         openHandler
}

// openHandler is notified when a device is opened and closed. It can reject the open, as DRBD does without
// quorum.
type openHandler interface {
	onOpen() error
	onClose()
}

// writeAsUser opens the device, calls write and closes the device again.
func (d *Device) writeAsUser(write func()) error {
	if d.rejectsWriters {
		return fmt.Errorf("write %s: %w", d.Path, syscall.EROFS)
	}
	if d.opener != nil {
		if err := d.opener.onOpen(); err != nil {
			return fmt.Errorf("open %s: %w", d.Path, err)
		}
		defer d.opener.onClose()
	}
	write()
	return nil
}

// holdOpen keeps the device open until it is released.
func (d *Device) holdOpen() error {
	if d.opener != nil && !d.holders[userHolder] {
		if err := d.opener.onOpen(); err != nil {
			return fmt.Errorf("open %s: %w", d.Path, err)
		}
	}
	d.holders[userHolder] = true
	return nil
}

func (d *Device) kname() string {
	if d.KName != "" {
		return d.KName
	}
	return path.Base(d.Path)
}

func (d *Device) size() int64 { return d.SizeBytes }

func (d *Device) content() *Content { return d.Content }

// addDevice registers a device, as udev would.
func (m *Machine) addDevice(d *Device) *Device {
	if d.Content == nil {
		d.Content = newContent()
	}
	if d.SectorBytes == 0 {
		d.SectorBytes = 512
	}
	d.holders = map[string]bool{}
	m.devices[d.Path] = d
	for _, a := range d.Aliases {
		m.aliases[a] = d.Path
	}
	for _, p := range d.Parents {
		if parent := m.findDevice(p); parent != nil {
			parent.holders[d.kname()] = true
		}
	}
	return d
}

// removeDevice unregisters a device.
func (m *Machine) removeDevice(p string) {
	d := m.devices[p]
	if d == nil {
		return
	}
	for _, parentPath := range d.Parents {
		if parent := m.findDevice(parentPath); parent != nil {
			delete(parent.holders, d.kname())
		}
	}
	for _, a := range d.Aliases {
		delete(m.aliases, a)
	}
	delete(m.devices, p)
}

// findDevice returns the device with the given path or alias, or nil.
func (m *Machine) findDevice(p string) *Device {
	if d := m.devices[p]; d != nil {
		return d
	}
	return m.devices[m.aliases[p]]
}

// devicePaths returns the paths of the devices that match a pattern.
func (m *Machine) devicePaths(pattern string) (out []string) {
	for _, d := range m.devices {
		for _, p := range append([]string{d.Path}, d.Aliases...) {
			if hit, _ := path.Match(pattern, p); hit && !d.isUnlinked {
				out = append(out, p)
			}
		}
	}
	return out
}

// RemoveLinks removes the paths of a device, as udev does when LVM in a container resumes a volume that the host has
// activated.
func (m *Machine) RemoveLinks(device string) error {
	return m.withDevice(device, func(d *Device) error { d.isUnlinked = true; return nil })
}

// isOpen reports whether the device has any holder.
func (d *Device) isOpen() bool { return len(d.holders) > 0 }

// deviceList returns all devices sorted by path.
func (m *Machine) deviceList() []*Device {
	out := make([]*Device, 0, len(m.devices))
	for _, p := range slices.Sorted(maps.Keys(m.devices)) {
		out = append(out, m.devices[p])
	}
	return out
}

// AddDisk adds an empty disk.
func (m *Machine) AddDisk(p, serial string, sizeBytes int64) {
	m.withLock(func() {
		m.addDevice(&Device{Path: p, Serial: serial, SizeBytes: sizeBytes, Type: "disk",
			Aliases: []string{"/dev/disk/by-id/virtio-" + serial}})
	})
}

// DeviceSize returns the size of a device in bytes, or -1 if it does not exist.
func (m *Machine) DeviceSize(p string) (size int64) {
	m.withLock(func() {
		size = -1
		if d := m.findDevice(p); d != nil {
			size = d.size()
		}
	})
	return size
}

// ReadContent returns the value of a content entry on a device, or "" if there is no such entry.
func (m *Machine) ReadContent(device, key string) (value string) {
	m.withLock(func() {
		if d := m.findDevice(device); d != nil {
			value = d.content().Get(key)
		}
	})
	return value
}

// WriteContent writes a content entry to a device, as a user of the device would.
func (m *Machine) WriteContent(device, key, value string) error {
	return m.withDevice(device, func(d *Device) error {
		return d.writeAsUser(func() { d.content().Set(key, value) })
	})
}

// HoldOpen opens a device as a user would and keeps it open until Release.
func (m *Machine) HoldOpen(device string) error {
	return m.withDevice(device, (*Device).holdOpen)
}

// DeviceUse finds the user of HoldOpen and Mount, as a search of the host's processes does.
func (p *Process) DeviceUse(device string) (use string) {
	_ = p.m.withDevice(device, func(d *Device) error { // a missing device has no user
		if d.holders[userHolder] {
			use = device + " is mounted or open"
		}
		return nil
	})
	return use
}

// Release undoes HoldOpen and Mount.
func (m *Machine) Release(device string) error {
	return m.withDevice(device, func(d *Device) error {
		held := d.holders[userHolder]
		delete(d.holders, userHolder)
		delete(m.mounts, d.Path)
		if held && d.opener != nil {
			d.opener.onClose()
		}
		if d.loop != nil && d.loop.autoclear && !d.isOpen() {
			m.dropLoop(d.loop)
		}
		return nil
	})
}

// Mount mounts a device, which also keeps it open.
func (m *Machine) Mount(device, dir string) error {
	return m.withDevice(device, func(d *Device) error {
		if err := d.holdOpen(); err != nil {
			return err
		}
		m.mounts[d.Path] = dir
		return nil
	})
}

// AddHolder makes a kernel device, such as drbd1000, a holder of another device.
func (m *Machine) AddHolder(device, holder string) error {
	return m.withDevice(device, func(d *Device) error {
		d.holders[holder] = true
		return nil
	})
}

func (m *Machine) withDevice(device string, f func(d *Device) error) (err error) {
	m.withLock(func() {
		d := m.findDevice(device)
		if d == nil {
			err = fmt.Errorf("open %s: %w", device, syscall.ENXIO)
			return
		}
		err = f(d)
	})
	return err
}
