package simhost

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"syscall"
)

// ErrSuspended is returned for a write that would block because DRBD has suspended I/O.
var ErrSuspended = errors.New("sim: I/O is suspended")

// DRBD states.
const (
	linkConnected    = "Connected"
	linkConnecting   = "Connecting"
	linkStandAlone   = "StandAlone"
	replOff          = "Off"
	replEstablished  = "Established"
	replSyncSource   = "SyncSource"
	replSyncTarget   = "SyncTarget"
	replBitmapSource = "WFBitMapS"
	replPausedSource = "PausedSyncS"
	replPausedTarget = "PausedSyncT"

	diskDiskless     = "Diskless"
	diskFailed       = "Failed"
	diskInconsistent = "Inconsistent"
	diskOutdated     = "Outdated"
	diskConsistent   = "Consistent"
	diskUpToDate     = "UpToDate"

	rolePrimary   = "Primary"
	roleSecondary = "Secondary"
	roleUnknown   = "Unknown"
	diskUnknown   = "DUnknown"
)

// DRBD models the DRBD kernel module and tools of one machine.
//
// The model covers configuration through resource files, internal and external metadata, generation
// identifiers, connections, resync of the data that is out of sync, quorum with tiebreakers, roles with
// auto-promote, and sizes. It does not cover time, fence handlers, proxies, stacking, protocols other than C,
// or connection failures between nodes that have different volumes.
type DRBD struct {
	// Kernel and Utils are the versions that drbdadm reports; by default the newest that Holdfast ships. The
	// model has the defects of 9.3.3 with any version, because the satellite still works around them.
	Kernel, Utils string

	m   *Machine
	net *Network
	res map[string]*drbdRes
	// events holds the lines that events2 would have printed. reported holds the last reported line of each
	// object.
	events   []string
	reported map[string]string
	// stallNextAttach is set by StallAttach.
	stallNextAttach bool
	// blockStateChanges makes cluster-wide state changes fail while an attach is stalled.
	blockStateChanges bool
	tlshd             TLSDaemon
	tlshdDir          string
	// log is the kernel log, and logLineCount is the number of lines ever written to it.
	log          []byte
	logLineCount int
}

// drbdRes is a resource in the kernel.
type drbdRes struct {
	d             *DRBD
	name          string
	nodeID        int
	options       map[string]string
	promoted      bool // promoted explicitly
	autoPromoted  bool // promoted by opening the device
	openCount     int
	userSuspended bool // I/O was suspended explicitly
	failIO        bool // demoted by force: I/O fails until the last opener closes its device
	vols          map[int]*drbdVol
	links         map[int]*drbdLink
	// loggedView is the partition that the kernel log has shown last during a suspension for fencing.
	loggedView *partitionView
	// loggedRoles has the roles that the kernel log has shown last, by the name of the peer. The local node has none.
	loggedRoles map[string]string
}

// drbdVol is a volume in the kernel.
type drbdVol struct {
	res     *drbdRes
	nr      int
	minor   int
	disk    string
	client  bool
	lower   string
	meta    string // "internal" or a device path
	opts    map[string]string
	sizeKiB int64
	quorum  bool
	stalled bool    // see StallAttach
	exposed uint64  // generation exposed to users; 0 if none
	stuck   bool    // see isStuckConsistent
	md      *drbdMD // nil while the volume is diskless
	dev     *Device
	// settledView is the result of primaryView when the network last settled.
	settledView string
	// confirmedVoters is the number of disks that a diskless node reached when one of them last had quorum.
	confirmedVoters int
}

// drbdLink is the connection to one peer.
type drbdLink struct {
	res           *drbdRes
	peerID        int
	name          string
	state         string
	opts          map[string]string
	paths         []drbdPath
	established   int // index of the path in use, or -1
	discardMyData bool
	awaitsFencing bool // I/O is suspended since the connection was lost
	vols          map[int]*drbdPeer
	// unaware contains the peer's volumes whose local minor was deleted during this connection. In DRBD 9.3.3 they
	// keep replicating, and therefore do not send their size to a new minor.
	unaware []*drbdVol
}

type drbdPath struct{ local, remote string }

// drbdPeer is a volume of a peer. bitmap is set if the peer is configured with a disk, and client if it is
// intentionally diskless.
type drbdPeer struct {
	repl   string
	client bool
	bitmap bool
	// nonVoting is set by "tiebreaker no", and paused by pause-sync.
	nonVoting, paused bool
	// trusted is set if the peer's disk was accepted as UpToDate. older is set if its data was found to be
	// older than the exposed generation when the nodes connected. bitmapUUIDs holds the bitmap UUIDs that the
	// peer reported, and is kept after it disconnects.
	trusted     bool
	older       bool
	bitmapUUIDs []uint64
}

// errWrongMedium is Linux's EMEDIUMTYPE, which is returned when a device without usable data is opened. It is
// a number because the simulation also runs on systems that do not define the name.
const errWrongMedium = syscall.Errno(124)

func (d *DRBD) sortedResources() (out []*drbdRes) {
	for _, n := range slices.Sorted(maps.Keys(d.res)) {
		out = append(out, d.res[n])
	}
	return out
}

func (r *drbdRes) sortedVols() (out []*drbdVol) {
	for _, n := range slices.Sorted(maps.Keys(r.vols)) {
		out = append(out, r.vols[n])
	}
	return out
}

func (r *drbdRes) sortedLinks() (out []*drbdLink) {
	for _, n := range slices.Sorted(maps.Keys(r.links)) {
		out = append(out, r.links[n])
	}
	return out
}

func (r *drbdRes) role() string {
	if r.promoted || r.autoPromoted {
		return rolePrimary
	}
	return roleSecondary
}

// peerEnd returns the peer's end of the connection, or nil if it does not exist.
func (l *drbdLink) peerEnd() *drbdLink {
	d := l.res.d.net.nodes[l.name]
	if d == nil || d.m.poweredOff || d.res[l.res.name] == nil {
		return nil
	}
	for _, o := range d.res[l.res.name].links {
		if o.name == l.res.d.m.name {
			return o
		}
	}
	return nil
}

// peer returns the peer's resource while it is connected, and nil otherwise.
func (l *drbdLink) peer() *drbdRes {
	if l.state != linkConnected {
		return nil
	}
	if o := l.peerEnd(); o != nil {
		return o.res
	}
	return nil
}

// peerDisk returns the state of the peer's disk as this node sees it.
func (l *drbdLink) peerDisk(nr int) string {
	p := l.peer()
	switch {
	case p == nil || p.vols[nr] == nil:
		return diskUnknown
	case p.vols[nr].disk == diskUpToDate && l.distrusts(nr, p.vols[nr]):
		if l.vols[nr].older {
			return diskOutdated
		}
		return diskConsistent
	}
	return p.vols[nr].disk
}

func (l *drbdLink) peerRole() string {
	if p := l.peer(); p != nil {
		return p.role()
	}
	return roleUnknown
}

// outOfSyncKiB returns the amount of data that is out of sync with the peer, in either direction.
func (l *drbdLink) outOfSyncKiB(nr int) int64 {
	count := func(v *drbdVol, id int) int64 {
		switch {
		case v == nil || v.md == nil:
			return 0
		case v.md.NeedsFullSync[id]:
			return v.sizeKiB
		}
		return min(4*int64(len(v.md.Dirty[id])), v.sizeKiB)
	}
	n := count(l.res.vols[nr], l.peerID)
	if p := l.peer(); p != nil {
		n = max(n, count(p.vols[nr], l.res.nodeID))
		n = max(n, day0KiB(l.res.vols[nr], p.vols[nr]), day0KiB(p.vols[nr], l.res.vols[nr]))
	}
	return n
}

// hasDisk reports whether the volume exists and has a disk attached. v may be nil.
func (v *drbdVol) hasDisk() bool { return v != nil && v.md != nil }

// hasDiskIn reports whether the volume has a disk in one of the given states. v may be nil.
func (v *drbdVol) hasDiskIn(states ...string) bool {
	return v.hasDisk() && slices.Contains(states, v.disk)
}

func (v *drbdVol) metaDevice() *Device {
	if v.meta == "internal" {
		return v.res.d.m.findDevice(v.lower)
	}
	return v.res.d.m.findDevice(v.meta)
}

// saveMetadata writes the in-memory metadata to its device.
func (v *drbdVol) saveMetadata() {
	if v.md == nil {
		return
	}
	v.md.Primary = v.res.role() == rolePrimary
	v.md.SawPrimary = v.res.seesPrimary()
	if dev := v.metaDevice(); dev != nil && writeMD(dev, v.md) {
		v.res.d.m.noteChange()
	}
}

// maxSizeKiB returns the largest size that the backing device allows.
func (v *drbdVol) maxSizeKiB() int64 {
	dev := v.res.d.m.findDevice(v.lower)
	if dev == nil || v.md == nil {
		return 0
	}
	n := v.md.netKiB(dev.size(), v.meta == "internal")
	if want := sizeOptionKiB(v.opts); want > 0 {
		n = min(n, want)
	}
	return n
}

func (v *drbdVol) setSize(kib int64) {
	v.sizeKiB = kib
	v.dev.SizeBytes = kib << 10
}

func (v *drbdVol) setDisk(state string) {
	v.disk = state
	v.stuck = state == diskConsistent && (v.stuck || v.differsFromDisklessPrimary())
	if v.md != nil {
		v.md.Consistent = state != diskInconsistent
		v.md.UpToDate = state == diskUpToDate || state == diskConsistent
	}
}

// detach releases the backing device.
func (v *drbdVol) detach() {
	if v.md != nil {
		v.saveMetadata()
	}
	for _, p := range []string{v.lower, v.meta} {
		if dev := v.res.d.m.findDevice(p); dev != nil {
			delete(dev.holders, v.dev.kname())
		}
	}
	v.stalled, v.stuck = false, false
	v.md, v.disk, v.lower, v.dev.Parents = nil, diskDiskless, "", nil
	for _, l := range v.res.links {
		if p := l.vols[v.nr]; p != nil && p.repl != replOff {
			p.repl = replEstablished
			if o := l.peerEnd(); o != nil && o.vols[v.nr] != nil {
				o.vols[v.nr].repl = replEstablished
			}
		}
	}
	v.res.d.m.noteChange()
}

// lowerContent returns the content of the backing device.
func (v *drbdVol) lowerContent() *Content {
	if dev := v.res.d.m.findDevice(v.lower); dev != nil {
		return dev.content()
	}
	return newContent()
}

// readSource returns the volume that serves reads, or nil if there is none.
func (v *drbdVol) readSource() *drbdVol {
	if v.md != nil && v.disk != diskInconsistent {
		return v
	}
	for _, l := range v.res.sortedLinks() {
		if p := l.peer(); p != nil && l.peerDisk(v.nr) == diskUpToDate {
			return p.vols[v.nr]
		}
	}
	return nil
}

// writeTargets returns the volumes that a write reaches, by node ID.
func (v *drbdVol) writeTargets() map[int]*drbdVol {
	out := map[int]*drbdVol{}
	if v.md != nil {
		out[v.res.nodeID] = v
	}
	for _, l := range v.res.links {
		if p := l.peer(); p != nil && p.vols[v.nr] != nil && l.peerReceivesWrites(v.nr, p.vols[v.nr]) {
			out[l.peerID] = p.vols[v.nr]
		}
	}
	return out
}

// partition returns this resource and its instances on all nodes that are directly or indirectly connected to
// this node.
func (r *drbdRes) partition() []*drbdRes {
	out := []*drbdRes{r}
	for i := 0; i < len(out); i++ {
		for _, l := range out[i].sortedLinks() {
			if p := l.peer(); p != nil && !slices.Contains(out, p) {
				out = append(out, p)
			}
		}
	}
	return out
}

// outdateOthers outdates the disks that a write did not reach but whose nodes are indirectly connected.
func (v *drbdVol) outdateOthers(reached map[int]*drbdVol) {
	for _, r := range v.res.partition() {
		if w := r.vols[v.nr]; w != nil && w.disk == diskUpToDate && reached[r.nodeID] == nil {
			w.setDisk(diskOutdated)
		}
	}
}

// rotateUUID starts a new generation if a peer is about to miss writes for the first time.
func (v *drbdVol) rotateUUID(reached map[int]*drbdVol) {
	missing := map[int]bool{}
	for _, w := range reached {
		for id := range w.md.Slots {
			if reached[id] == nil && w.md.Bitmap[id] == 0 && w.disk == diskUpToDate {
				missing[id] = true
			}
		}
	}
	if len(missing) == 0 {
		return
	}
	newUUID := v.res.d.net.newUUID()
	for _, w := range reached {
		if w.disk != diskUpToDate {
			continue
		}
		for id := range missing {
			if w.md.Bitmap[id] == 0 {
				w.md.Bitmap[id] = w.md.Current
			}
		}
		w.md.pushHistory(w.md.Current)
		w.md.Current = newUUID
	}
}

func (v *drbdVol) get(key string) string {
	if s := v.readSource(); s != nil && key != keyDRBD {
		return s.lowerContent().Get(key)
	}
	return ""
}

func (v *drbdVol) all() map[string]string {
	out := map[string]string{}
	if s := v.readSource(); s != nil {
		maps.Copy(out, s.lowerContent().all())
	}
	if v.meta == "internal" {
		delete(out, keyDRBD)
	}
	return out
}

func (v *drbdVol) wipe() {
	for _, key := range slices.Sorted(maps.Keys(v.all())) {
		v.set(key, "")
	}
}

func (v *drbdVol) set(key, value string) {
	if key == keyDRBD {
		return // the metadata cannot be written through the DRBD device
	}
	reached := v.writeTargets()
	v.rotateUUID(reached)
	v.outdateOthers(reached)
	for _, w := range reached {
		w.lowerContent().Set(key, value)
		w.md.setOutOfSync(noPeer, key)
		for id := range w.md.Slots {
			if reached[id] == nil {
				w.md.setOutOfSync(id, key)
			}
		}
	}
	v.res.d.net.updateExposed()
}

// onOpen implements openHandler. With auto-promote, opening the device makes the node Primary.
func (v *drbdVol) onOpen() error {
	r := v.res
	if r.role() != rolePrimary {
		if r.options["auto-promote"] == "no" {
			return fmt.Errorf("%w (secondary)", syscall.EROFS)
		}
		if _, msg := r.checkPromotion(false); msg != "" {
			return fmt.Errorf("%w (%s)", errWrongMedium, msg)
		}
		r.promote(false)
		r.promoted, r.autoPromoted = false, true
	}
	if err := v.checkWritable(); err != nil {
		if r.openCount == 0 {
			r.autoPromoted = false
		}
		return err
	}
	r.openCount++
	r.d.net.settle()
	return nil
}

func (v *drbdVol) checkWritable() error {
	switch {
	case v.res.failIO:
		return fmt.Errorf("%w (forced demotion)", syscall.EIO)
	case v.res.userSuspended || v.res.isSuspendedForQuorum() || v.res.isSuspendedForFencing():
		return ErrSuspended
	case v.res.quorumEnabled() && !v.quorum:
		return fmt.Errorf("%w (no quorum)", syscall.EIO)
	case v.readSource() == nil:
		return fmt.Errorf("%w (no data)", syscall.EIO)
	}
	return nil
}

func (v *drbdVol) onClose() {
	v.res.openCount = max(v.res.openCount-1, 0)
	if v.res.openCount == 0 {
		v.res.autoPromoted, v.res.failIO = false, false
	}
	v.res.d.net.settle()
}
