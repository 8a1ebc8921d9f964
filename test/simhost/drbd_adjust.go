package simhost

import (
	"fmt"
	"maps"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// adjustSteps returns the commands that bring the kernel state in line with the configuration.
func (d *DRBD) adjustSteps(conf *drbdConf, skipDisk bool) (steps []admStep) {
	add := func(do func() *hostio.Result, format string, args ...any) {
		steps = append(steps, admStep{fmt.Sprintf(format, args...), do})
	}
	host, r := conf.hosts[d.m.name], d.res[conf.name]
	isNew := r == nil
	if isNew {
		r = &drbdRes{
			d:       d,
			name:    conf.name,
			nodeID:  host.nodeID,
			options: conf.options,
			vols:    map[int]*drbdVol{},
			links:   map[int]*drbdLink{},
		}
		add(func() *hostio.Result {
			d.res[r.name] = r
			d.m.noteChange()
			return nil
		}, "drbdsetup new-resource %s %d%s", r.name, r.nodeID, optionWords(conf.options))
	} else if !maps.Equal(r.options, conf.options) {
		add(func() *hostio.Result {
			r.options = conf.options
			d.m.noteChange()
			return nil
		}, "drbdsetup resource-options %s --set-defaults%s", r.name, optionWords(conf.options))
	}
	if r.nodeID != host.nodeID {
		add(func() *hostio.Result {
			f := fail(10, "%s: Failure: (171) node-id cannot be changed from %d to %d while the resource is up",
				r.name, r.nodeID, host.nodeID)
			return &f
		}, "drbdsetup new-resource %s %d", r.name, host.nodeID)
		return steps
	}
	for _, nr := range slices.Sorted(maps.Keys(r.vols)) {
		if v := r.vols[nr]; host.vols[nr] == nil || v.minor != host.vols[nr].minor {
			add(func() *hostio.Result { return d.delMinor(v) }, "drbdsetup del-minor %d", v.minor)
		}
	}
	for _, nr := range slices.Sorted(maps.Keys(host.vols)) {
		if cv := host.vols[nr]; r.vols[nr] == nil || r.vols[nr].minor != cv.minor {
			add(func() *hostio.Result {
				return d.newMinor(r, nr, cv)
			}, "drbdsetup new-minor %s %d %d", r.name, cv.minor, nr)
		}
	}
	connectIDs := d.linkSteps(conf, r, add)
	for _, nr := range slices.Sorted(maps.Keys(host.vols)) {
		if !skipDisk {
			d.diskSteps(r, nr, host.vols[nr], add)
		}
	}
	for _, id := range connectIDs {
		add(func() *hostio.Result {
			if l := r.links[id]; l != nil && l.state == linkStandAlone && len(l.paths) > 0 {
				l.state = linkConnecting
				d.m.noteChange()
			}
			return nil
		}, "drbdsetup connect %s %d", r.name, id)
	}
	return steps
}

// attachSteps returns the commands that attach the disks of the volumes for which isSelected returns true.
// The volumes must already exist in the kernel.
func (d *DRBD) attachSteps(conf *drbdConf, isSelected func(nr int) bool) (steps []admStep) {
	host, r := conf.hosts[d.m.name], d.res[conf.name]
	for _, nr := range slices.Sorted(maps.Keys(host.vols)) {
		if !isSelected(nr) || host.vols[nr].disk == "" {
			continue
		}
		if r == nil || r.vols[nr] == nil || r.vols[nr].md != nil {
			return []admStep{{fmt.Sprintf("drbdsetup attach %d", host.vols[nr].minor), func() *hostio.Result {
				f := fail(10, "%d: Failure: (124) Device is attached to a disk (use detach first), or unknown",
					host.vols[nr].minor)
				return &f
			}}}
		}
		d.diskSteps(r, nr, host.vols[nr], func(do func() *hostio.Result, format string, args ...any) {
			steps = append(steps, admStep{fmt.Sprintf(format, args...), do})
		})
	}
	return steps
}

// linkSteps adds the commands that adjust the peers, and returns the node IDs to connect afterwards.
func (d *DRBD) linkSteps(
	conf *drbdConf, r *drbdRes, add func(func() *hostio.Result, string, ...any),
) (connectIDs []int) {
	want := map[int]*drbdLink{}
	for _, conn := range conf.conns {
		if l := d.linkOf(conf, conn, r); l != nil {
			want[l.peerID] = l
		}
	}
	for _, id := range slices.Sorted(maps.Keys(r.links)) {
		if want[id] == nil || want[id].name != r.links[id].name {
			add(func() *hostio.Result {
				r.links[id].drop(linkStandAlone)
				delete(r.links, id)
				d.m.noteChange()
				return nil
			}, "drbdsetup del-peer %s %d", r.name, id)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(want)) {
		w, old := want[id], r.links[id]
		if old == nil || old.name != w.name {
			paths := w.paths
			w.paths = nil
			add(func() *hostio.Result {
				return r.newPeer(w)
			}, "drbdsetup new-peer %s %d --_name=%s%s", r.name, id, w.name, optionWords(w.opts))
			for _, p := range paths {
				add(func() *hostio.Result {
					return w.addPaths(p)
				}, "drbdsetup new-path %s %d %s %s", r.name, id, p.local, p.remote)
			}
			connectIDs = append(connectIDs, id)
			continue
		}
		if !maps.Equal(old.opts, w.opts) {
			add(func() *hostio.Result {
				if old.state == linkConnected && old.hasTLSOption() != w.hasTLSOption() {
					f := fail(10, "%s: Failure: (162) Invalid configuration request\nadditional info from kernel:\n"+
						"transport net_conf_change failed: -22", r.name)
					return &f
				}
				old.opts = w.opts
				d.m.noteChange()
				return nil
			}, "drbdsetup net-options %s %d --set-defaults%s", r.name, id, optionWords(w.opts))
		}
		if paths := old.inKernelOrder(w.paths); !slices.Equal(old.paths, paths) {
			add(func() *hostio.Result {
				return old.replacePaths(paths)
			}, "drbdsetup new-path %s %d", r.name, id)
		}
		for nr, p := range w.vols {
			if q := old.vols[nr]; q == nil || q.bitmap != p.bitmap || q.nonVoting != p.nonVoting {
				add(func() *hostio.Result {
					return r.updatePeerVolume(old, nr, p)
				}, "drbdsetup peer-device-options %s %d %d --set-defaults --bitmap=%v", r.name, id, nr, p.bitmap)
			}
		}
		if old.state == linkStandAlone {
			connectIDs = append(connectIDs, id)
		}
	}
	return connectIDs
}

// linkOf converts a connection section to this host's end of the connection. It returns nil if the section
// does not involve this host.
func (d *DRBD) linkOf(conf *drbdConf, conn drbdConn, r *drbdRes) *drbdLink {
	l := &drbdLink{res: r, state: linkStandAlone, opts: d.knownNetOptions(conn.net), established: -1,
		vols: map[int]*drbdPeer{}}
	for _, p := range conn.paths {
		for name, addr := range p {
			local, isLocal := p[d.m.name]
			if !isLocal || name == d.m.name || conf.hosts[name] == nil {
				continue
			}
			l.name, l.peerID = name, conf.hosts[name].nodeID
			l.paths = append(l.paths, drbdPath{local, addr})
		}
	}
	if l.name == "" {
		return nil
	}
	for nr, v := range conf.hosts[l.name].vols {
		l.vols[nr] = &drbdPeer{repl: replOff, bitmap: v.disk != "", nonVoting: v.nonVoting}
	}
	return l
}

func (r *drbdRes) newPeer(l *drbdLink) *hostio.Result {
	r.links[l.peerID] = l
	r.d.m.noteChange()
	for _, v := range r.sortedVols() {
		p := l.vols[v.nr]
		needsSlot := v.md != nil && p != nil && p.bitmap
		if needsSlot && !v.md.allocSlot(l.peerID) {
			delete(r.links, l.peerID)
			f := fail(10, "%s: Failure: (173) Not enough bitmap slots in the meta-data.", r.name)
			return &f
		}
	}
	return nil
}

// updatePeerVolume adds a peer's volume, or changes whether it is configured as diskful.
func (r *drbdRes) updatePeerVolume(l *drbdLink, nr int, p *drbdPeer) *hostio.Result {
	v := r.vols[nr]
	if v.hasDisk() && p.bitmap && !v.md.allocSlot(l.peerID) {
		f := fail(10, "%s: Failure: (173) Not enough bitmap slots in the meta-data.", r.name)
		return &f
	}
	if old := l.vols[nr]; old != nil {
		if v.hasDisk() && old.bitmap && !p.bitmap {
			delete(v.md.SeenDiskful, l.peerID)
		}
		old.bitmap, old.nonVoting = p.bitmap, p.nonVoting
	} else {
		l.vols[nr] = p
		if o := l.peerEnd(); l.state == linkConnected && o != nil {
			l.negotiate(o, nr)
		}
	}
	r.d.m.noteChange()
	return nil
}

func (d *DRBD) newMinor(r *drbdRes, nr int, cv *drbdConfVol) *hostio.Result {
	for _, other := range d.sortedResources() {
		for _, v := range other.vols {
			if v.minor == cv.minor {
				f := fail(10, "new-minor %s %d %d: sysfs node '/sys/devices/virtual/block/drbd%d' (already? "+
					"still?) exists\n"+
					"%s: Failure: (161) Minor or volume exists already (delete it first)",
					r.name, cv.minor, nr, cv.minor, r.name)
				return &f
			}
		}
	}
	v := &drbdVol{res: r, nr: nr, minor: cv.minor, disk: diskDiskless, meta: "internal", client: cv.disk == ""}
	v.dev = d.m.addDevice(&Device{
		Path:    fmt.Sprintf("/dev/drbd%d", cv.minor),
		Type:    "disk",
		Content: &Content{redirect: v},
		Aliases: []string{fmt.Sprintf("/dev/drbd/by-res/%s/%d", r.name, nr)},
	})
	v.dev.opener = v
	r.vols[nr] = v
	d.m.noteChange()
	return nil
}

func (d *DRBD) delMinor(v *drbdVol) *hostio.Result {
	// DRBD 9.3.3 removes the device even if it is open.
	if v.md != nil {
		v.detach()
	}
	d.m.removeDevice(v.dev.Path)
	delete(v.res.vols, v.nr)
	for _, l := range v.res.links {
		delete(l.vols, v.nr)
		if p := l.peer(); p != nil && p.vols[v.nr].hasDisk() {
			l.unaware = append(l.unaware, p.vols[v.nr])
		}
	}
	d.m.noteChange()
	return nil
}

// diskSteps adds the commands that attach, detach or reconfigure the disk of a volume.
func (d *DRBD) diskSteps(r *drbdRes, nr int, cv *drbdConfVol, add func(func() *hostio.Result, string, ...any)) {
	v := r.vols[nr]
	attached := v != nil && v.md != nil
	if attached && (v.lower != cv.disk || v.meta != cv.meta) {
		add(func() *hostio.Result { v.detach(); return nil }, "drbdsetup detach %d", v.minor)
		attached = false
	}
	if !attached && v != nil && v.client != (cv.disk == "") {
		add(func() *hostio.Result {
			v.client = cv.disk == ""
			d.m.noteChange()
			return nil
		}, "drbdsetup disk-options %d", v.minor)
	}
	if cv.disk == "" {
		return
	}
	if attached {
		if !maps.Equal(v.opts, cv.opts) {
			add(func() *hostio.Result {
				v.opts = cv.opts
				d.m.noteChange()
				return nil
			}, "drbdsetup disk-options %d --set-defaults%s", v.minor, optionWords(cv.opts))
		}
		return
	}
	md, index := cv.disk, "internal"
	if cv.meta != "internal" {
		md, index = cv.meta, "flex-external"
	}
	add(func() *hostio.Result {
		if dev := d.m.findDevice(md); dev == nil {
			f := fail(20, "open(%s) failed: No such file or directory", md)
			return &f
		} else if readMD(dev) == nil {
			f := fail(255, "No valid meta data found")
			return &f
		}
		return nil
	}, "drbdmeta %d v09 %s %s apply-al", cv.minor, md, index)
	add(func() *hostio.Result {
		if w := r.vols[nr]; w != nil {
			return w.attach(cv.disk, cv.meta, cv.opts)
		}
		return nil
	}, "drbdsetup attach %d %s %s %s%s", cv.minor, cv.disk, md, index, optionWords(cv.opts))
}
