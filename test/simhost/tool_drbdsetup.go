package simhost

import (
	"maps"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

func (d *DRBD) drbdsetup(c hostio.Cmd) hostio.Result {
	o, bad := parseArgs(hostio.Cmd{Argv: normalizeBoolFlags(c.Argv)}, "json", "verbose", "statistics", "now",
		"timestamps",
		"full", "force",
		"discard-my-data", "clear-bitmap", "force-resync", "assume-clean", "size:", "diskless",
		"on-no-data-accessible:", "on-no-quorum:", "start:", "stop:", "reset-bitmap:", "sync-from-peer-node-id:",
		"ping-int:", "ping-timeout:", "socket-check-timeout:", "timeout:", "ko-count:")
	if bad != nil {
		return *bad
	}
	if len(o.args) == 0 {
		return notModeled(c, "no command")
	}
	switch o.args[0] {
	case "status", "show", "events2":
		return d.queryCommand(c, o)
	case "primary", "secondary", "down":
		return d.roleCommand(c, o)
	case "resource-options":
		return d.resourceOptions(c, o)
	case "detach", "resize", "new-current-uuid", "suspend-io", "resume-io", "invalidate", "outdate", "check-resize",
		"del-minor":
		return d.minorCommand(c, o)
	case "connect", "disconnect", "del-peer", "forget-peer", "get-gi", "show-gi", "verify", "invalidate-remote",
		"pause-sync", "resume-sync", "net-options":
		return d.peerCommand(c, o)
	}
	return notModeled(c, "the command")
}

// normalizeBoolFlags converts --flag=yes to --flag and drops --flag=no.
func normalizeBoolFlags(argv []string) (out []string) {
	for _, a := range argv {
		name, value, _ := strings.Cut(a, "=")
		if name == "--assume-clean" || name == "--diskless" {
			if value == "no" {
				continue
			}
			a = name
		}
		out = append(out, a)
	}
	return out
}

func noResource(name string) hostio.Result { return fail(10, "%s: No such resource", name) }

func (d *DRBD) roleCommand(c hostio.Cmd, o options) hostio.Result {
	if len(o.args) != 2 {
		return notModeled(c, "anything but one resource")
	}
	r := d.res[o.args[1]]
	if r == nil && o.args[0] == "down" {
		return ok("")
	}
	if r == nil {
		return noResource(o.args[1])
	}
	switch o.args[0] {
	case "down":
		return d.down(r)
	case "secondary":
		return r.demote(o.has("force"))
	}
	if r.promoted {
		return ok("")
	}
	if code, reason := r.checkPromotion(o.has("force")); reason != "" {
		return r.stateError(code, reason)
	}
	wasOutdated := r.hasDiskInState(diskOutdated)
	r.promote(o.has("force"))
	for _, l := range r.sortedLinks() {
		if p := l.peerEnd(); l.state == linkConnected && p != nil && o.has("force") {
			for nr := range l.vols {
				l.afterForcedPromotion(p, nr, wasOutdated[nr])
			}
		}
	}
	return ok("")
}

// resourceOptions overrides options of a resource until the next adjust.
func (d *DRBD) resourceOptions(c hostio.Cmd, o options) hostio.Result {
	if len(o.args) != 2 {
		return notModeled(c, "anything but one resource")
	}
	r := d.res[o.args[1]]
	if r == nil {
		return noResource(o.args[1])
	}
	next := maps.Clone(r.options)
	maps.Copy(next, o.values)
	r.options = next
	d.m.noteChange()
	return ok("")
}

// volumeByMinor returns the volume with the given minor number, or nil.
func (d *DRBD) volumeByMinor(word string) *drbdVol {
	n, err := strconv.Atoi(word)
	for _, r := range d.sortedResources() {
		for _, v := range r.sortedVols() {
			if err == nil && v.minor == n {
				return v
			}
		}
	}
	return nil
}

func (d *DRBD) minorCommand(c hostio.Cmd, o options) hostio.Result {
	if len(o.args) != 2 {
		return notModeled(c, "anything but one minor")
	}
	v := d.volumeByMinor(o.args[1])
	if v == nil {
		return fail(10, "%s: Failure: (127) Device minor not allocated", o.args[1])
	}
	switch o.args[0] {
	case "detach":
		return d.detachCommand(v, o)
	case "del-minor":
		if refused := d.delMinor(v); refused != nil {
			return *refused
		}
	case "resize":
		return v.resize(sizeOptionKiB(o.values), o.has("assume-clean"))
	case "new-current-uuid":
		return v.newCurrentUUID(o.has("clear-bitmap"), o.has("force-resync"))
	case "suspend-io":
		if !v.res.userSuspended {
			v.res.userSuspended = true
			d.m.noteChange()
		}
	case "resume-io":
		v.res.resumeIO()
	case "invalidate":
		return v.invalidate(o)
	case "outdate":
		if v.md == nil || v.res.role() == rolePrimary {
			return v.res.stateError(-7, "Refusing to be Outdated while Primary")
		}
		v.setDisk(diskOutdated)
	case "check-resize":
	}
	return ok("")
}

func (d *DRBD) detachCommand(v *drbdVol, o options) hostio.Result {
	if v.md == nil {
		v.client = v.client || o.has("diskless")
		return ok("")
	}
	if v.res.role() == rolePrimary && v.upToDatePeer() == nil && !o.has("force") {
		return v.res.stateError(-2, "Need access to UpToDate data")
	}
	if v.neededByPrimary() && !o.has("force") {
		return v.res.stateError(-2, "Need access to UpToDate data")
	}
	v.client = o.has("diskless")
	v.detach()
	return ok("")
}

// neededByPrimary reports whether this disk is the only UpToDate data of a connected Primary. The kernel asks
// all nodes before it detaches a disk.
func (v *drbdVol) neededByPrimary() bool {
	for _, l := range v.res.sortedLinks() {
		p := l.peer()
		if p == nil || p.role() != rolePrimary || p.vols[v.nr] == nil {
			continue
		}
		if v.disk != diskUpToDate || p.vols[v.nr].disk == diskUpToDate {
			continue
		}
		hasOtherSource := false
		for _, k := range p.links {
			hasOtherSource = hasOtherSource || (k.peer() != v.res && k.peerDisk(v.nr) == diskUpToDate)
		}
		if !hasOtherSource {
			return true
		}
	}
	return false
}

// newCurrentUUID models new-current-uuid. With clearBitmap, new disks become UpToDate without a resync.
func (v *drbdVol) newCurrentUUID(clearBitmap, forceResync bool) hostio.Result {
	if v.md == nil {
		return fail(10, "%d: Failure: (138) Device does not have a disk-config", v.minor)
	}
	newUUID := v.res.d.net.newUUID()
	all := v.writeTargets()
	for _, w := range all {
		switch {
		case w != v && forceResync:
			continue
		case clearBitmap && w.md.Current != drbdJustCreated && w.disk != diskUpToDate:
			return fail(10, "%d: Failure: (151) Clearing the bitmap needs new or equal data on all nodes", v.minor)
		}
	}
	for _, w := range all {
		if w != v && forceResync {
			continue
		}
		w.md.pushHistory(w.md.Current)
		for id := range w.md.Slots {
			switch {
			case clearBitmap && all[id] != nil:
				w.md.setInSync(id)
			case w.md.Bitmap[id] == 0:
				w.md.Bitmap[id] = w.md.Current
			}
		}
		w.md.Current = newUUID
		if clearBitmap || forceResync {
			w.setDisk(diskUpToDate)
		}
	}
	v.res.d.m.noteChange()
	return ok("")
}

// invalidate discards the local data and resyncs it from a peer.
func (v *drbdVol) invalidate(o options) hostio.Result {
	l := v.upToDatePeer()
	// In a full resync, DRBD 9.3 pauses the named peer in favor of another that is UpToDate.
	if id, err := strconv.Atoi(o.values["sync-from-peer-node-id"]); err == nil && o.values["reset-bitmap"] == "no" {
		l = v.res.links[id]
	}
	if v.md == nil || l == nil || l.peer() == nil {
		return v.res.stateError(-2, "Need access to UpToDate data")
	}
	if v.res.role() == rolePrimary && o.values["reset-bitmap"] != "no" {
		return v.res.stateError(-6, "Refusing to be Outdated while Connected")
	}
	l.peerEnd().startSync(l, v.nr, o.values["reset-bitmap"] != "no")
	v.res.d.m.noteChange()
	return ok("")
}

func (d *DRBD) peerCommand(c hostio.Cmd, o options) hostio.Result {
	if len(o.args) < 3 {
		return notModeled(c, "a command without resource and peer")
	}
	r := d.res[o.args[1]]
	if r == nil {
		return noResource(o.args[1])
	}
	id, err := strconv.Atoi(o.args[2])
	if err != nil {
		return notModeled(c, "a peer's node id")
	}
	l := r.links[id]
	if o.args[0] == "forget-peer" {
		return r.forgetPeer(id)
	}
	if l == nil {
		return fail(10, "%s: Failure: (158) Unknown connection", r.name)
	}
	switch o.args[0] {
	case "connect":
		// The discard flag survives a dropped connection, and also a later connect command without the flag.
		l.discardMyData = l.discardMyData || o.has("discard-my-data")
		if l.state == linkStandAlone {
			l.state = linkConnecting
			d.m.noteChange()
		}
	case "disconnect", "del-peer":
		if refused := l.disconnect(o.has("force")); refused != nil {
			return *refused
		}
		if o.args[0] == "del-peer" {
			delete(r.links, id)
			d.m.noteChange()
		}
	case "net-options":
		l.opts = maps.Clone(l.opts)
		maps.Copy(l.opts, o.values)
		return ok("")
	case "pause-sync", "resume-sync":
		return l.pauseSync(c, o)
	case "verify", "invalidate-remote":
		return l.verifyCommand(c, o)
	default:
		return r.giCommand(c, o, l)
	}
	return ok("")
}

func (r *drbdRes) giCommand(c hostio.Cmd, o options, l *drbdLink) hostio.Result {
	if len(o.args) != 4 {
		return notModeled(c, "a command without a volume")
	}
	nr, err := strconv.Atoi(o.args[3])
	v := r.vols[nr]
	if err != nil || v == nil || v.md == nil {
		return fail(10, "%s: Failure: (138) Device does not have a disk-config", r.name)
	}
	line := v.md.giLine(l.peerID, l.state == linkConnected)
	if o.args[0] == "show-gi" {
		return ok("\n       +--<  Current data generation UUID  >-\n       V\n%s\n", line)
	}
	return ok("%s\n", line)
}

func (r *drbdRes) forgetPeer(id int) hostio.Result {
	if r.links[id] != nil {
		return fail(10, "%s: Failure: (170) Peer is still connected", r.name)
	}
	for _, v := range r.sortedVols() {
		if v.md != nil {
			v.md.forget(id)
			r.d.m.noteChange()
		}
	}
	return ok("")
}
