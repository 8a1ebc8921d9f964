package simhost

import (
	"fmt"
	"maps"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping/zfsstream"
)

// Snapshot takes a snapshot of a volume as a user would.
func (z *ZFS) Snapshot(volume, name string) {
	z.m.withLock(func() { z.takeSnapshot(volume, name, nil) })
}

func (z *ZFS) takeSnapshot(volume, name string, props map[string]string) {
	source := z.datasets[volume]
	z.datasets[volume+"@"+name] = &dataset{
		name:    volume + "@" + name,
		kind:    "snapshot",
		props:   props,
		content: source.dev.Content.clone(),
	}
}

// snapshot models zfs snapshot -o PROPERTY=VALUE VOLUME@NAME.
func (z *ZFS) snapshot(c hostio.Cmd) hostio.Result {
	o, bad := parseArgs(c, "o:")
	if bad != nil {
		return *bad
	}
	key, value, isProp := strings.Cut(o.values["o"], "=")
	if len(o.args) != 1 || !isProp || !strings.Contains(key, ":") {
		return notModeled(c, "anything but one snapshot with one user property")
	}
	volume, name, hasSeparator := strings.Cut(o.args[0], "@")
	switch source := z.datasets[volume]; {
	case !hasSeparator:
		return fail(2, "cannot create snapshot '%s': missing '@' delimiter in snapshot name", o.args[0])
	case source == nil:
		return fail(1, "cannot open '%s': dataset does not exist", volume)
	case source.kind != "volume":
		return notModeled(c, "a snapshot of anything but a volume")
	case z.datasets[o.args[0]] != nil:
		return fail(1, "cannot create snapshot '%s': dataset already exists", o.args[0])
	case z.m.diskFull:
		return fail(1, "cannot create snapshot '%s': out of space", o.args[0])
	}
	z.takeSnapshot(volume, name, map[string]string{key: value})
	z.m.noteChange()
	return ok("")
}

// clone models zfs clone -o PROPERTY=VALUE… SNAPSHOT VOLUME.
func (z *ZFS) clone(c hostio.Cmd) hostio.Result {
	args, v := c.Argv[1:], &dataset{kind: "volume", thin: true, props: map[string]string{}, udevPending: true}
	for len(args) > 1 && args[0] == "-o" {
		key, value, _ := strings.Cut(args[1], "=")
		switch {
		case key == "refreservation":
			v.thin = false
		case strings.Contains(key, ":"):
			v.props[key] = value
		default:
			return notModeled(c, "a property")
		}
		args = args[2:]
	}
	if len(args) != 2 {
		return notModeled(c, "anything but a snapshot and a new volume")
	}
	snap, volume := args[0], args[1]
	source, _, _ := strings.Cut(snap, "@")
	switch s := z.datasets[snap]; {
	case s == nil || s.kind != "snapshot":
		return fail(1, "cannot open '%s': dataset does not exist", snap)
	case z.datasets[volume] != nil:
		return fail(1, "cannot create '%s': dataset already exists", volume)
	case z.m.diskFull:
		return fail(1, "cannot create '%s': out of space", volume)
	}
	v.name, v.origin, v.size, v.blockBytes = volume, snap, z.datasets[source].size, z.datasets[source].blockBytes
	z.addVolume(v)
	v.dev.Content = z.datasets[snap].content.clone()
	z.m.noteChange()
	return ok("")
}

func (z *ZFS) renameSnapshot(s *dataset, to string) hostio.Result {
	oldName := s.name
	switch {
	case parent(to) != parent(oldName):
		return fail(2, "cannot rename to '%s': snapshots must be part of same dataset", to)
	case z.datasets[to] != nil:
		return fail(1, "cannot rename '%s': dataset already exists", oldName)
	}
	delete(z.datasets, oldName)
	s.name, z.datasets[to] = to, s
	for _, clone := range z.datasets {
		if clone.origin == oldName {
			clone.origin = to
		}
	}
	z.m.noteChange()
	return ok("")
}

// setSnapdev models the snapdev property of a volume, which controls whether its snapshots have devices.
func (z *ZFS) setSnapdev(volume string, show bool) hostio.Result {
	if v := z.datasets[volume]; v == nil || v.kind != "volume" {
		return fail(1, "cannot open '%s': dataset does not exist", volume)
	}
	for name, s := range z.datasets {
		if source, _, hasSeparator := strings.Cut(name, "@"); !hasSeparator || source != volume {
			continue
		}
		if show && s.dev == nil {
			s.dev = z.m.addDevice(&Device{
				Path:      "/dev/zvol/" + name,
				KName:     fmt.Sprintf("zd%d", z.nextZvol*16),
				SizeBytes: z.datasets[volume].size,
				Type:      "disk",
				Content:   s.content,
			})
			z.nextZvol++
		} else if !show && s.dev != nil {
			z.m.removeDevice(s.dev.Path)
			s.dev = nil
		}
	}
	z.m.noteChange()
	return ok("")
}

// send models "zfs send [-n -P] [-i BASE] SNAPSHOT". The stream contains the content entries in the same
// encoding as OpenDisk uses.
func (z *ZFS) send(c hostio.Cmd) hostio.Result {
	o, bad := parseArgs(c, "n", "P", "i:")
	if bad != nil {
		return *bad
	}
	if len(o.args) != 1 {
		return notModeled(c, "anything but one snapshot")
	}
	snap, base := z.datasets[o.args[0]], z.datasets[o.values["i"]]
	switch {
	case snap == nil || snap.kind != "snapshot":
		return fail(1, "cannot open '%s': dataset does not exist", o.args[0])
	case o.has("i") && (base == nil || parent(base.name) != parent(snap.name)):
		return fail(1, "cannot send '%s': not an earlier snapshot from the same fs", snap.name)
	case o.has("n"):
		return ok("%s", fmt.Sprintf("full\t%s\t%d\nsize\t%[2]d\n", snap.name, maxContentBytes))
	}
	if base != nil && maps.Equal(base.content.all(), snap.content.all()) {
		return hostio.Result{Stdout: zfsstream.Encode(true)}
	}
	volume, _, _ := strings.Cut(snap.name, "@")
	d := disk{path: snap.name, content: snap.content, size: z.datasets[volume].size}
	if err := d.load(); err != nil {
		return fail(1, "%v", err)
	}
	changes := []zfsstream.Change{{Data: d.head}}
	if len(d.tail) > 0 {
		padded := append(d.tail, make([]byte, metadataBytes-len(d.tail))...)
		changes = append(changes, zfsstream.Change{Offset: d.tailOffset, Data: padded})
	}
	return hostio.Result{Stdout: zfsstream.Encode(base != nil, changes...)}
}

// HasDependents reports whether a volume has a snapshot, or a snapshot has a clone.
func (z *ZFS) HasDependents(name string) (found bool) {
	z.m.withLock(func() {
		for _, d := range z.datasets {
			found = found || d.origin == name || strings.HasPrefix(d.name, name+"@")
		}
	})
	return found
}
