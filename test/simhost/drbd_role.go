package simhost

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// stateError returns drbdsetup's output for a failed state change.
func (r *drbdRes) stateError(code int, reason string) hostio.Result {
	exit := 17
	if code == -12 {
		exit = 11
	}
	return fail(exit, "%s: State change failed: (%d) %s", r.name, code, reason)
}

// checkPromotion returns the kernel's error code and reason if the node cannot become Primary. The reason is
// empty if it can.
func (r *drbdRes) checkPromotion(force bool) (code int, reason string) {
	if r.failIO {
		return -12, "Device is held open by someone"
	}
	for _, other := range r.partition() {
		if other != r && other.role() == rolePrimary && !r.allowsTwoPrimaries() {
			return -1, "Multiple primaries not allowed by config"
		}
	}
	for _, v := range r.sortedVols() {
		if r.quorumEnabled() && !v.quorum && !force {
			return -27, "No quorum"
		}
		noData := v.readSource() == nil || (v.isStuckConsistent() && v.upToDatePeer() == nil)
		if noData && (!force || v.md == nil) {
			return -2, "Need access to UpToDate data"
		}
		if v.hasDiskIn(diskOutdated) && v.upToDatePeer() == nil && !force {
			return -7, "Refusing to be Primary while peer is not outdated"
		}
	}
	return 0, ""
}

func (r *drbdRes) allowsTwoPrimaries() bool {
	for _, l := range r.links {
		if l.opts["allow-two-primaries"] == "yes" {
			return true
		}
	}
	return false
}

func (v *drbdVol) upToDatePeer() *drbdLink {
	for _, l := range v.res.sortedLinks() {
		if l.peerDisk(v.nr) == diskUpToDate {
			return l
		}
	}
	return nil
}

// promote makes the node Primary. With force, the local data is declared UpToDate.
func (r *drbdRes) promote(force bool) {
	for _, v := range r.sortedVols() {
		switch {
		case v.md == nil || v.disk == diskUpToDate || v.upToDatePeer() != nil:
		case v.disk == diskConsistent:
			v.setDisk(diskUpToDate)
		case force && v.disk == diskOutdated:
			v.startNewGeneration()
			v.setDisk(diskUpToDate)
		case force:
			old := v.md.Current
			v.md.pushHistory(old)
			v.md.Current = r.d.net.newUUID()
			for id := range v.md.Slots {
				v.md.Bitmap[id], v.md.NeedsFullSync[id] = old, true
			}
			v.setDisk(diskUpToDate)
		}
	}
	for _, l := range r.links {
		l.discardMyData = false
	}
	r.promoted, r.autoPromoted = true, false
	r.outdateWeakPeers()
	r.d.m.noteChange()
}

// demote makes the node Secondary.
func (r *drbdRes) demote(force bool) hostio.Result {
	for _, v := range r.sortedVols() {
		if v.dev.isOpen() && !force {
			return r.stateError(-12, "Device is held open by someone")
		}
	}
	if r.role() == rolePrimary {
		r.promoted, r.autoPromoted, r.failIO = false, false, r.openCount > 0
		r.d.m.noteChange()
	}
	return ok("")
}

// refresh updates the state that depends on the peers and reports whether it changed.
func (r *drbdRes) refresh() (changed bool) {
	for _, v := range r.sortedVols() {
		if q := v.hasQuorum(); q != v.quorum && !v.missesLossOfQuorum() {
			v.quorum, changed = q, true
		}
		if v.hasDiskIn(diskConsistent) && !v.mustWaitForPeer(v.md) && !v.isStuckConsistent() {
			v.setDisk(diskUpToDate)
			changed = true
		}
		for _, l := range r.sortedLinks() {
			p := l.peer()
			if v.md != nil || p == nil || !p.vols[v.nr].hasDisk() || slices.Contains(l.unaware, p.vols[v.nr]) {
				continue
			}
			if size := p.vols[v.nr].sizeKiB; v.sizeKiB != size {
				v.setSize(size)
				changed = true
			}
			break
		}
	}
	return changed
}

// attach attaches a backing device.
func (v *drbdVol) attach(lower, meta string, opts map[string]string) *hostio.Result {
	m := v.res.d.m
	refuse := func(reason string) *hostio.Result {
		r := fail(10, "%d: Failure: %s", v.minor, reason)
		return &r
	}
	dev := m.findDevice(lower)
	if dev == nil {
		return refuse("(104) Can not open backing device.")
	}
	md := dev
	if meta != "internal" {
		md = m.findDevice(meta)
	}
	if md == nil {
		return refuse("(105) Can not open meta device.")
	}
	if dev.isOpen() || md.isOpen() {
		return refuse("(104) Can not open backing device.")
	}
	d := readMD(md)
	if d == nil || (meta == "internal" && d.DeviceBytes != dev.size()) {
		return refuse("(119) No valid meta-data signature found.\n\n" +
			"\t==> Use 'drbdadm create-md res' to initialize meta-data area. <==\n")
	}
	if v.res.d.Utils == "" { // the default is new enough
		d.repair()
	}
	if d.NodeID >= 0 && d.NodeID != v.res.nodeID {
		return refuse("(168) The node-id in the meta-data does not match.")
	}
	for _, l := range v.res.sortedLinks() {
		if l.vols[v.nr].bitmap && !d.allocSlot(l.peerID) {
			return refuse("(173) Not enough bitmap slots in the meta-data.")
		}
	}
	if v.wouldAttachWrongData(d) {
		return refuse("(150) Can only attach to the data we lost last (see kernel log).")
	}
	maxKiB := d.netKiB(dev.size(), meta == "internal")
	if want := sizeOptionKiB(opts); want > 0 {
		if want > maxKiB {
			return refuse("(111) Low.dev. smaller than requested DRBD-dev. size.")
		}
		maxKiB = want
	}
	if d.AgreedKiB > maxKiB {
		return refuse("(111) Low.dev. smaller than requested DRBD-dev. size.")
	}
	v.finishAttach(dev, md, d, lower, meta, opts, maxKiB)
	return nil
}

// finishAttach makes a validated device the volume's disk.
func (v *drbdVol) finishAttach(
	dev, mdDev *Device, d *drbdMD, lower, meta string, opts map[string]string, maxKiB int64,
) {
	d.NodeID, d.NoActivityLog = v.res.nodeID, false
	v.res.d.recordSize(strconv.Itoa(v.minor), dev)
	if d.Device == 0 {
		d.Device = v.res.d.net.newUUID()
	}
	d.CrashedPrimary = d.CrashedPrimary || (d.Unclean && d.Primary)
	d.Unclean = true
	v.md, v.lower, v.meta, v.opts = d, lower, meta, opts
	dev.holders[v.dev.kname()], mdDev.holders[v.dev.kname()] = true, true
	v.dev.Parents = []string{dev.Path}
	switch {
	case d.AgreedKiB == 0 && v.sizeKiB > 0 && v.sizeKiB <= maxKiB: // keep the size of the peers
	case d.AgreedKiB == 0:
		v.setSize(maxKiB)
	default:
		v.setSize(d.AgreedKiB)
	}
	d.AgreedKiB = v.sizeKiB
	if v.maybeStall() {
		return
	}
	v.setDisk(v.initialDiskState(d))
	v.res.d.m.noteChange()
	v.negotiateWithPeers()
}

// negotiateWithPeers compares the data of a volume with that of all connected peers.
func (v *drbdVol) negotiateWithPeers() {
	for _, l := range v.res.sortedLinks() {
		o := l.peerEnd()
		if l.state != linkConnected || o == nil {
			continue
		}
		if !l.isCompatible(o) {
			l.drop(linkStandAlone)
			o.drop(linkStandAlone)
			continue
		}
		l.negotiate(o, v.nr)
	}
}

// initialDiskState returns the state of a disk that is attached with the given metadata.
func (v *drbdVol) initialDiskState(d *drbdMD) string {
	switch {
	case !d.Consistent || d.Current == drbdJustCreated:
		return diskInconsistent
	case !d.UpToDate:
		return diskOutdated
	}
	if v.differsFromDisklessPrimary() || v.mustWaitForPeer(d) {
		return diskConsistent // a peer may have newer data
	}
	return diskUpToDate
}

// mustWaitForPeer reports whether the disk must wait for an unreachable peer that may have newer data. That
// is a peer that is configured with a disk and once had one. A peer that is connected but has no disk
// attached cannot have newer data.
//
// Without fencing, the kernel waits for no peer: data that was UpToDate when it was last used is UpToDate
// again, however old it is.
func (v *drbdVol) mustWaitForPeer(d *drbdMD) bool {
	for id := range d.SeenDiskful {
		l := v.res.links[id]
		if _, hasSlot := d.Slots[id]; !hasSlot || l == nil || !l.hasFencing() {
			continue
		}
		if l.vols[v.nr] == nil || !l.vols[v.nr].bitmap {
			continue
		}
		if l.peerDisk(v.nr) == diskUnknown {
			return true
		}
	}
	return false
}

// hasFencing reports whether a fencing policy is set, under which data is not used while a peer might have
// newer data.
func (l *drbdLink) hasFencing() bool {
	policy := l.opts["fencing"]
	return policy != "" && policy != "dont-care"
}

// isSuspendedForFencing reports whether a connection was lost under the policy resource-and-stonith. No handler runs,
// so the suspension lasts until the peer is back or until resume-io, even if the node is demoted.
func (r *drbdRes) isSuspendedForFencing() bool {
	return slices.ContainsFunc(r.sortedLinks(), func(l *drbdLink) bool { return l.awaitsFencing })
}

// resumeIO ends all suspensions that do not follow from the node's state.
func (r *drbdRes) resumeIO() {
	if r.userSuspended || r.isSuspendedForFencing() {
		r.d.m.noteChange()
	}
	r.userSuspended = false
	for _, l := range r.links {
		l.awaitsFencing = false
	}
}

// outdateForPrimary outdates the local disks when the node disconnects from a Primary, because they will miss
// its writes.
func (r *drbdRes) outdateForPrimary(l *drbdLink) {
	if l.peerRole() != rolePrimary {
		return
	}
	for _, v := range r.sortedVols() {
		if v.md != nil && v.disk == diskUpToDate {
			v.setDisk(diskOutdated)
		}
	}
}

// dependsOn reports whether r is Primary and other is its only source of data for a volume.
func (r *drbdRes) dependsOn(other *drbdRes) bool {
	if r.role() != rolePrimary {
		return false
	}
	for _, v := range r.sortedVols() {
		if v.hasDiskIn(diskUpToDate) || v.readSource() == nil || v.readSource().res != other {
			continue
		}
		onlySource := true
		for _, l := range r.sortedLinks() {
			onlySource = onlySource && (l.peer() == other || l.peerDisk(v.nr) != diskUpToDate)
		}
		if onlySource {
			return true
		}
	}
	return false
}

// gracefulDisconnect closes a connection on request. It fails if either node is Primary and would lose access
// to its data.
func (l *drbdLink) gracefulDisconnect() *hostio.Result {
	if l.state == linkStandAlone {
		return nil
	}
	if p := l.peer(); p != nil && p.dependsOn(l.res) {
		refused := fail(11, "%s: State change failed: (-10) State change was refused by peer node", l.res.name)
		return &refused
	} else if p != nil && l.res.dependsOn(p) {
		refused := l.res.stateError(-2, "Need access to UpToDate data")
		return &refused
	}
	l.res.outdateForPrimary(l)
	l.drop(linkStandAlone)
	l.res.d.m.noteChange()
	return nil
}

// down removes a resource from the kernel.
func (d *DRBD) down(r *drbdRes) hostio.Result {
	for _, v := range r.sortedVols() {
		if v.dev.isOpen() {
			return r.stateError(-12, "Device is held open by someone")
		}
	}
	r.promoted, r.autoPromoted = false, false
	for _, l := range r.sortedLinks() {
		if refused := l.gracefulDisconnect(); refused != nil {
			return *refused
		}
		delete(r.links, l.peerID)
	}
	for _, v := range r.sortedVols() {
		if v.md != nil {
			v.detach()
		}
		d.m.removeDevice(v.dev.Path)
	}
	delete(d.res, r.name)
	d.m.noteChange()
	return ok("")
}

// resize grows a volume to the size that the backing devices of all nodes allow, or sets it to wantKiB if
// that is not 0.
func (v *drbdVol) resize(wantKiB int64, assumeClean bool) hostio.Result {
	if v.md == nil && v.upToDatePeer() == nil {
		return fail(10, "%d: Failure: (138) Device does not have a disk-config", v.minor)
	}
	maxKiB := int64(-1)
	all := []*drbdVol{v}
	for _, l := range v.res.sortedLinks() {
		p := l.vols[v.nr]
		if p == nil {
			continue
		}
		peer := l.peer()
		switch {
		case p.repl != replEstablished && p.repl != replOff:
			return fail(10, "%d: Failure: (130) Resize not allowed during resync.", v.minor)
		case p.bitmap && (peer == nil || !peer.vols[v.nr].hasDisk()):
			maxKiB = v.sizeKiB // the size of that peer's disk is unknown
		case peer != nil && peer.vols[v.nr] != nil:
			all = append(all, peer.vols[v.nr])
		}
	}
	for _, w := range all {
		if w.md != nil {
			if n := w.maxSizeKiB(); maxKiB < 0 || n < maxKiB {
				maxKiB = n
			}
		}
	}
	if wantKiB > 0 {
		maxKiB = min(maxKiB, wantKiB)
	}
	if maxKiB == v.sizeKiB {
		return ok("") // no size change, so the metadata is not moved
	}
	if maxKiB < v.sizeKiB && wantKiB == 0 {
		return fail(10, "%d: Failure: (111) Low.dev. smaller than requested DRBD-dev. size.", v.minor)
	}
	oldKiB := v.sizeKiB
	growthKiB := maxKiB - oldKiB
	for _, w := range all {
		if w.md != nil {
			if dev := w.res.d.m.findDevice(w.lower); w.meta == "internal" {
				w.md.moveTo(dev.size())
				w.res.d.recordSize(strconv.Itoa(w.minor), dev)
			}
			coversOldMetadata := growthKiB > 0 && oldKiB < w.md.FormerEndKiB
			switch {
			case growthKiB < 0 && maxKiB <= w.md.DiffersAtKiB:
				w.md.DiffersAtKiB = 0
			case coversOldMetadata && assumeClean && w.md.DiffersAtKiB == 0:
				w.md.DiffersAtKiB = oldKiB
			}
			w.md.AgreedKiB = maxKiB
		}
		w.setSize(maxKiB)
	}
	if growthKiB > 0 {
		v.res.d.m.noteChange()
		if !assumeClean {
			v.syncGrown(all)
		}
	}
	return ok("")
}

// syncGrown resyncs the new area from the node that performed the resize.
func (v *drbdVol) syncGrown(all []*drbdVol) {
	if v.md == nil {
		return
	}
	for _, w := range all[1:] {
		l := v.res.links[w.res.nodeID]
		if o := l.peerEnd(); o != nil && w.md != nil && w.disk == diskUpToDate {
			v.md.setOutOfSync(w.res.nodeID, "")
			l.startSync(o, v.nr, false)
		}
	}
}

// sizeOptionKiB returns the size option of a disk section in KiB, or 0 if it is not set.
func sizeOptionKiB(opts map[string]string) int64 {
	s := strings.ToLower(opts["size"])
	if s == "" {
		return 0
	}
	var n int64
	var unit string
	if _, err := fmt.Sscanf(s, "%d%s", &n, &unit); err != nil && unit != "" {
		return 0
	}
	switch unit {
	case "s":
		return n / 2
	case "m":
		return n << 10
	case "g":
		return n << 20
	}
	return n
}
