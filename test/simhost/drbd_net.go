package simhost

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"sync"
)

// Network connects machines so that their DRBD resources can reach each other. All machines of a network
// share one lock, so a machine must join before it is used.
//
// The effects of a command, a write or a network cut reach all nodes immediately: connections come up or go
// down, and resyncs run to completion unless HoldResync pauses them.
type Network struct {
	mu        sync.Mutex
	nodes     map[string]*DRBD
	cut       map[[2]string]bool
	deadAddrs map[string]bool
	hold      bool
	uuids     uint64
}

// NewNetwork returns a network without machines.
func NewNetwork() *Network {
	return &Network{nodes: map[string]*DRBD{}, cut: map[[2]string]bool{}, deadAddrs: map[string]bool{}}
}

// pair returns the order-independent key for the connection between two machines.
func pair(a, b string) [2]string { return [2]string{min(a, b), max(a, b)} }

// change runs f with the lock held and then lets the nodes settle.
func (n *Network) change(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
	n.settle()
}

// Cut breaks the connection between two machines until Heal is called.
func (n *Network) Cut(a, b string) { n.change(func() { n.cut[pair(a, b)] = true }) }

// Heal undoes Cut.
func (n *Network) Heal(a, b string) { n.change(func() { delete(n.cut, pair(a, b)) }) }

// Isolate cuts a machine off from all other machines.
func (n *Network) Isolate(name string) {
	n.change(func() {
		for other := range n.nodes {
			if other != name {
				n.cut[pair(name, other)] = true
			}
		}
	})
}

// HealAll undoes all cuts.
func (n *Network) HealAll() { n.change(func() { clear(n.cut); clear(n.deadAddrs) }) }

// CutAddress makes one address, such as ipv4:10.0.0.1:7000, unreachable. It simulates the failure of one of
// several networks.
func (n *Network) CutAddress(addr string) { n.change(func() { n.deadAddrs[addr] = true }) }

// HoldResync controls whether resyncs are paused until FinishResync is called.
func (n *Network) HoldResync(hold bool) { n.change(func() { n.hold = hold }) }

// FinishResync completes all running resyncs and the resyncs that were waiting for them.
func (n *Network) FinishResync() {
	n.change(func() {
		hold := n.hold
		n.hold = false
		n.settle()
		n.hold = hold
	})
}

// newUUID returns a new unique generation UUID.
func (n *Network) newUUID() uint64 {
	n.uuids++
	sum := sha256.Sum256(fmt.Appendf(nil, "generation %d", n.uuids))
	return binary.BigEndian.Uint64(sum[:]) &^ 1
}

// sorted returns all nodes sorted by name.
func (n *Network) sorted() (out []*DRBD) {
	for _, name := range slices.Sorted(maps.Keys(n.nodes)) {
		out = append(out, n.nodes[name])
	}
	return out
}

// links returns all connections in a deterministic order.
func (n *Network) links() (out []*drbdLink) {
	for _, d := range n.sorted() {
		for _, r := range d.sorted() {
			out = append(out, r.sortedLinks()...)
		}
	}
	return out
}

// settle applies state transitions until the network reaches a fixed point.
func (n *Network) settle() {
	for range 1000 {
		changed := false
		n.updateExposed()
		for _, l := range n.links() {
			changed = l.checkPeer() || changed
		}
		for _, l := range n.links() {
			changed = l.tryConnect() || changed
		}
		for _, l := range n.links() {
			changed = l.progress() || changed
		}
		for _, d := range n.sorted() {
			for _, r := range d.sorted() {
				changed = r.refresh() || changed
			}
		}
		if !changed {
			n.finish()
			return
		}
	}
	panic("sim: DRBD does not settle")
}

// finish writes the metadata and emits the events of all nodes.
func (n *Network) finish() {
	for _, d := range n.sorted() {
		for _, r := range d.sorted() {
			for _, v := range r.sortedVols() {
				v.save()
			}
		}
		d.emitEvents()
	}
}

// checkPeer drops a connection whose other end has disappeared. It reports whether it did.
func (l *drbdLink) checkPeer() bool {
	if l.state != linkConnected {
		return false
	}
	o := l.other()
	if o != nil && o.state == linkConnected && l.path(o) >= 0 {
		l.established = l.path(o)
		return false
	}
	l.lose(linkConnecting)
	l.res.outdateWeak()
	return true
}

// lose closes a connection and stops its replication.
func (l *drbdLink) lose(state string) {
	l.state, l.established = state, -1
	for _, p := range l.vols {
		p.repl, p.older = replOff, false
	}
	for _, v := range l.res.sortedVols() {
		v.stuck = false
	}
	l.res.unstall()
}

// path returns the index of the first reachable path that is configured on both ends, or -1.
func (l *drbdLink) path(o *drbdLink) int {
	n := l.res.d.net
	if n.cut[pair(l.res.d.m.name, o.res.d.m.name)] {
		return -1
	}
	for i, p := range l.paths {
		if slices.Contains(o.paths, drbdPath{p.remote, p.local}) && !n.deadAddrs[p.local] && !n.deadAddrs[p.remote] {
			return i
		}
	}
	return -1
}

// tryConnect establishes a connection if both ends are Connecting. It reports whether the state changed.
func (l *drbdLink) tryConnect() bool {
	o := l.other()
	bothConnecting := l.state == linkConnecting && o != nil && o.state == linkConnecting
	if !bothConnecting || l.path(o) < 0 {
		return false
	}
	a, b := l.res, o.res
	same := func(key string) bool { return l.opts[key] == o.opts[key] }
	twoPrimaries := a.role() == rolePrimary && b.role() == rolePrimary && l.opts["allow-two-primaries"] != "yes"
	authenticated := same("shared-secret") && same("cram-hmac-alg")
	idsMatch := o.peerID == a.nodeID && l.peerID == b.nodeID
	allowed := authenticated && idsMatch && !twoPrimaries
	if !allowed || !l.compatible(o) {
		l.lose(linkStandAlone)
		o.lose(linkStandAlone)
		return true
	}
	if connect, retry := l.checkExposedBothWays(o); !connect {
		if !retry {
			l.lose(linkStandAlone)
			o.lose(linkStandAlone)
		}
		return !retry
	}
	l.state, o.state = linkConnected, linkConnected
	l.established, o.established = l.path(o), o.path(l)
	for nr := range l.vols {
		l.syncWithDisklessPrimary(nr)
		o.syncWithDisklessPrimary(nr)
		l.negotiate(o, nr)
	}
	l.discard, o.discard = false, false
	for _, w := range a.cluster() {
		w.outdateWeak()
	}
	return true
}

// compatible reports whether the volumes of two nodes can be connected at all.
func (l *drbdLink) compatible(o *drbdLink) bool {
	for nr, v := range l.res.vols {
		w := o.res.vols[nr]
		if l.hasUnexpectedDisk(o, nr) || o.hasUnexpectedDisk(l, nr) {
			return false
		}
		if w == nil || v.md == nil || w.md == nil {
			continue
		}
		if c := compareMD(v.md, w.md, l.res.nodeID, o.res.nodeID); (c == splitBrain || c == unrelated) &&
			l.discard == o.discard {
			return false
		}
		if !v.agreeOnSize(w) {
			return false
		}
	}
	return true
}

// hasUnexpectedDisk reports whether the peer has a disk although it is configured as diskless. The kernel
// then refuses the connection, because it has no bitmap for the peer.
func (l *drbdLink) hasUnexpectedDisk(o *drbdLink, nr int) bool {
	p, w := l.vols[nr], o.res.vols[nr]
	return p != nil && !p.bitmap && w.hasDisk()
}

// agreeOnSize gives two volumes the same size. It returns false if that is impossible.
func (v *drbdVol) agreeOnSize(w *drbdVol) bool {
	small, large := v, w
	if small.sizeKiB > large.sizeKiB {
		small, large = large, small
	}
	switch {
	case small.sizeKiB == large.sizeKiB:
	case len(large.md.Seen) == 0 && large.res.role() != rolePrimary:
		large.setSize(small.sizeKiB)
	case small.maxSizeKiB() >= large.sizeKiB:
		small.setSize(large.sizeKiB)
	default:
		return false
	}
	v.md.AgreedKiB, w.md.AgreedKiB = v.sizeKiB, w.sizeKiB
	return true
}

// negotiate compares the data after a connection has come up and starts a resync if necessary.
func (l *drbdLink) negotiate(o *drbdLink, nr int) {
	v, w := l.res.vols[nr], o.res.vols[nr]
	p, q := l.vols[nr], o.vols[nr]
	volumesExist := v != nil && w != nil
	if !volumesExist || p == nil || q == nil {
		return
	}
	p.repl, q.repl = replEstablished, replEstablished
	p.client, q.client = w.client, v.client
	for _, side := range []struct{ local, remote *drbdVol }{{v, w}, {w, v}} {
		if side.local.md != nil && side.remote.md == nil {
			side.local.md.Exists[side.remote.res.nodeID] = true
		}
	}
	stalled := v.stalled || w.stalled
	if v.md == nil || w.md == nil || stalled {
		return
	}
	v.md.Seen[o.res.nodeID], w.md.Seen[l.res.nodeID] = true, true
	l.exchange(o, nr)
	switch c := compareMD(v.md, w.md, l.res.nodeID, o.res.nodeID); c {
	case inSync:
		l.connectSameGeneration(o, nr)
	case sourceBitmap, sourceFull:
		l.startSync(o, nr, c == sourceFull)
	case targetBitmap, targetFull:
		o.startSync(l, nr, c == targetFull)
	default:
		if l.discard {
			o.startSync(l, nr, true)
		} else {
			l.startSync(o, nr, true)
		}
	}
}

// exchange makes two disks exchange the sets of nodes that they know.
func (l *drbdLink) exchange(o *drbdLink, nr int) {
	v, w := l.res.vols[nr], o.res.vols[nr]
	if v.md != nil && w.md != nil {
		v.md.learnNodes(w.md, l.res.nodeID)
		w.md.learnNodes(v.md, o.res.nodeID)
	}
}

// connectSameGeneration connects two volumes that have the same generation.
func (l *drbdLink) connectSameGeneration(o *drbdLink, nr int) {
	v, w := l.res.vols[nr], o.res.vols[nr]
	switch {
	case v.disk == diskInconsistent && w.disk == diskInconsistent:
	case w.disk == diskInconsistent:
		l.startSync(o, nr, w.md.Full[l.res.nodeID])
	case v.disk == diskInconsistent:
		o.startSync(l, nr, v.md.Full[o.res.nodeID])
	default:
		if v.disk != w.disk && v.disk != diskUpToDate && w.disk != diskUpToDate {
			return
		}
		if v.stuckConsistent() || w.stuckConsistent() {
			return
		}
		if v.disk == diskConsistent || v.disk != w.disk {
			v.setDisk(diskUpToDate)
			w.setDisk(diskUpToDate)
		}
		v.md.clean(o.res.nodeID)
		w.md.clean(l.res.nodeID)
	}
}

// startSync starts a resync from l's node to o's node.
func (l *drbdLink) startSync(o *drbdLink, nr int, full bool) {
	v, w := l.res.vols[nr], o.res.vols[nr]
	if !v.canBeSource() {
		return // negotiated again once the disk can be a source
	}
	if v.disk == diskConsistent {
		v.setDisk(diskUpToDate)
	}
	if full {
		v.md.Full[o.res.nodeID] = true
	}
	l.logf(nr, "Began resync as SyncSource")
	o.logf(nr, "Began resync as SyncTarget")
	w.setDisk(diskInconsistent)
	w.expose(v.md.Current)
	l.vols[nr].repl, o.vols[nr].repl = replSyncSource, replSyncTarget
	for _, other := range o.res.links {
		if other != o && other.vols[nr] != nil && other.vols[nr].repl == replSyncTarget {
			l.vols[nr].repl, o.vols[nr].repl = pausedSource, pausedTarget
			return
		}
	}
}

// canBeSource reports whether a disk can be the source of a resync. An Outdated disk can, if it is newer than
// the peer's or the peer has no data. The target then becomes Outdated too.
func (v *drbdVol) canBeSource() bool {
	if v.disk == diskConsistent {
		return !v.stuckConsistent()
	}
	return v.disk == diskUpToDate || v.disk == diskOutdated
}

// progress finishes a resync whose target is l's node and resumes waiting resyncs. It reports whether the
// state changed.
func (l *drbdLink) progress() bool {
	o := l.other()
	if l.state != linkConnected || o == nil {
		return false
	}
	changed := false
	for nr, p := range l.vols {
		v, w := l.res.vols[nr], o.res.vols[nr]
		if !v.hasDisk() || !w.hasDisk() {
			continue
		}
		onlyOneUpToDate := (v.disk == diskUpToDate) != (w.disk == diskUpToDate)
		switch {
		case p.repl == pausedTarget && l.res.noActiveResync(nr):
			// The resync that this one was waiting for has been aborted.
			changed = l.resume(o, nr) || changed
		case p.repl == replSyncTarget && (!l.res.d.net.hold || o.outOfSyncKiB(nr) == 0):
			l.finishSync(o, nr)
			changed = true
		case p.repl == replEstablished && o.vols[nr].repl != replBitmapSource && onlyOneUpToDate:
			l.negotiate(o, nr)
			changed = changed || p.repl != replEstablished || v.disk == w.disk
		}
	}
	return changed
}

// resume continues a resync that was waiting for another resync.
func (l *drbdLink) resume(o *drbdLink, nr int) bool {
	if p := l.vols[nr]; p == nil || p.repl != pausedTarget {
		return false
	}
	l.vols[nr].repl, o.vols[nr].repl = replEstablished, replEstablished
	l.negotiate(o, nr)
	return l.vols[nr].repl != pausedTarget
}

// noActiveResync reports whether the volume is not the target of any running resync.
func (r *drbdRes) noActiveResync(nr int) bool {
	for _, l := range r.links {
		if p := l.vols[nr]; p != nil && p.repl == replSyncTarget {
			return false
		}
	}
	return true
}

// finishSync copies the out-of-sync data from o's node to l's node.
func (l *drbdLink) finishSync(o *drbdLink, nr int) {
	v, w := l.res.vols[nr], o.res.vols[nr]
	self, src := l.res.nodeID, o.res.nodeID
	from, to := w.lowerContent(), v.lowerContent()
	marks := maps.Clone(w.md.Dirty[self])
	if marks == nil {
		marks = map[string]bool{}
	}
	maps.Copy(marks, v.md.Dirty[src])
	if w.md.Full[self] || v.md.Full[src] {
		for mark := range from.all() {
			marks[mark] = true
		}
		for mark := range to.all() {
			marks[mark] = true
		}
	}
	for _, mark := range slices.Sorted(maps.Keys(marks)) {
		if mark != markDRBD && from.Get(mark) != to.Get(mark) {
			to.Set(mark, from.Get(mark))
		}
	}
	v.md.pushHistory(v.md.Current)
	v.md.Current = w.md.Current
	for _, u := range slices.Backward(w.md.History) {
		v.md.pushHistory(u)
	}
	for id := range v.md.Slots {
		if id == src {
			continue
		}
		v.md.Bitmap[id] = w.md.Bitmap[id]
		for mark := range w.md.Dirty[id] {
			v.md.dirty(id, mark)
		}
		v.md.Full[id] = w.md.Full[id]
	}
	v.md.clean(src)
	w.md.clean(self)
	v.setDisk(w.disk)
	l.exchange(o, nr)
	// This resync must be finished before the waiting resyncs resume.
	l.vols[nr].repl, o.vols[nr].repl = replEstablished, replEstablished
	for _, other := range l.res.links {
		q := other.other()
		isThirdNode := other != l && q != nil && q.vols[nr] != nil
		if isThirdNode && !other.resume(q, nr) {
			other.offerResync(q, nr)
		}
	}
	l.res.announceSynced(nr, l.res.nodeID)
	o.res.announceSynced(nr, l.res.nodeID)
}

// offerResync compares the data with a third node again after a resync has changed the local disk. The kernel
// offers a resync to all its peers when a resync has made it UpToDate.
func (l *drbdLink) offerResync(o *drbdLink, nr int) {
	v, w := l.res.vols[nr], o.res.vols[nr]
	established := l.state == linkConnected && l.vols[nr] != nil && l.vols[nr].repl == replEstablished
	if !established || v.md == nil || w.md == nil {
		return
	}
	switch compareMD(v.md, w.md, l.res.nodeID, o.res.nodeID) {
	case sourceBitmap, sourceFull, targetBitmap, targetFull:
		l.negotiate(o, nr)
	}
}

// announceSynced notifies the connected nodes that node id is now in sync, so that they can clear their
// bitmap for it.
func (r *drbdRes) announceSynced(nr, id int) {
	v := r.vols[nr]
	for _, l := range r.links {
		p := l.peer()
		if p == nil || p.nodeID == id || !p.vols[nr].hasDisk() {
			continue
		}
		w := p.vols[nr]
		knownInSync := r.nodeID == id || v.md.Bitmap[id] == 0
		if w.current() == v.current() && w.md.Bitmap[id] != 0 && knownInSync {
			w.md.clean(id)
			w.save()
		}
	}
}
