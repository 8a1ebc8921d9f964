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
// The effects of a command, a write or a network partition reach all nodes immediately: connections come up
// or go down, and resyncs run to completion unless HoldResync pauses them.
type Network struct {
	mu          sync.Mutex
	nodes       map[string]*DRBD
	cut         map[[2]string]bool
	deadAddrs   map[string]bool
	resyncsHeld bool
	uuidCount   uint64
}

// NewNetwork returns a network without machines.
func NewNetwork() *Network {
	return &Network{nodes: map[string]*DRBD{}, cut: map[[2]string]bool{}, deadAddrs: map[string]bool{}}
}

// pairKey returns the order-independent key for the connection between two machines.
func pairKey(a, b string) [2]string { return [2]string{min(a, b), max(a, b)} }

// change runs f with the lock held and then calls settle.
func (n *Network) change(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
	n.settle()
}

// Cut breaks the connection between two machines until Heal is called.
func (n *Network) Cut(a, b string) { n.change(func() { n.cut[pairKey(a, b)] = true }) }

// Heal undoes Cut.
func (n *Network) Heal(a, b string) { n.change(func() { delete(n.cut, pairKey(a, b)) }) }

// Isolate cuts a machine off from all other machines.
func (n *Network) Isolate(name string) { n.Partition(name) }

// Partition cuts the given machines off from all others at once.
func (n *Network) Partition(side ...string) {
	n.change(func() {
		for other := range n.nodes {
			for _, name := range side {
				if !slices.Contains(side, other) {
					n.cut[pairKey(name, other)] = true
				}
			}
		}
	})
}

// HealAll undoes all calls of Cut, Isolate and CutAddress.
func (n *Network) HealAll() { n.change(func() { clear(n.cut); clear(n.deadAddrs) }) }

// CutAddress makes one address, such as ipv4:10.0.0.1:7000, unreachable. It simulates the failure of one of
// several networks.
func (n *Network) CutAddress(addr string) { n.change(func() { n.deadAddrs[addr] = true }) }

// HoldResync controls whether resyncs are paused until FinishResync is called.
func (n *Network) HoldResync(hold bool) { n.change(func() { n.resyncsHeld = hold }) }

// FinishResync completes all running resyncs and the resyncs that were waiting for them.
func (n *Network) FinishResync() {
	n.change(func() {
		hold := n.resyncsHeld
		n.resyncsHeld = false
		n.settle()
		n.resyncsHeld = hold
	})
}

// newUUID returns a new unique generation UUID.
func (n *Network) newUUID() uint64 {
	n.uuidCount++
	sum := sha256.Sum256(fmt.Appendf(nil, "generation %d", n.uuidCount))
	return binary.BigEndian.Uint64(sum[:]) &^ 1
}

// sortedNodes returns all nodes sorted by name.
func (n *Network) sortedNodes() (out []*DRBD) {
	for _, name := range slices.Sorted(maps.Keys(n.nodes)) {
		out = append(out, n.nodes[name])
	}
	return out
}

// links returns all connections in a deterministic order.
func (n *Network) links() (out []*drbdLink) {
	for _, d := range n.sortedNodes() {
		for _, r := range d.sortedResources() {
			out = append(out, r.sortedLinks()...)
		}
	}
	return out
}

// settle applies state transitions until the network reaches a fixed point.
func (n *Network) settle() {
	for range 1000 {
		n.updateExposed()
		changed := n.dropUnreachable()
		for _, l := range n.links() {
			changed = l.tryConnect() || changed
		}
		for _, l := range n.links() {
			changed = l.advanceResync() || changed
		}
		for _, d := range n.sortedNodes() {
			for _, r := range d.sortedResources() {
				changed = r.refresh() || changed
			}
		}
		if !changed {
			n.recordViews()
			n.logPrimaries()
			n.logRoles()
			n.saveAndEmit()
			return
		}
	}
	panic("sim: DRBD does not settle")
}

// saveAndEmit writes the metadata and emits the events of all nodes.
func (n *Network) saveAndEmit() {
	for _, d := range n.sortedNodes() {
		for _, r := range d.sortedResources() {
			for _, v := range r.sortedVols() {
				v.saveMetadata()
			}
		}
		d.emitEvents()
	}
}

// dropUnreachable drops all broken connections before any node reacts, because news of a Primary cannot travel
// over a connection that broke at the same time. It reports whether it dropped any.
func (n *Network) dropUnreachable() bool {
	var affected []*drbdRes
	for _, l := range n.links() {
		if l.dropIfUnreachable() {
			affected = append(affected, l.res)
		}
	}
	for _, r := range affected {
		r.outdateIfWeak()
	}
	return len(affected) > 0
}

// dropIfUnreachable drops a connection whose other end is no longer reachable. It reports whether it did.
func (l *drbdLink) dropIfUnreachable() bool {
	if l.state != linkConnected {
		return false
	}
	o := l.peerEnd()
	if o != nil && o.state == linkConnected && l.usablePath(o) >= 0 {
		l.established = l.usablePath(o)
		return false
	}
	l.drop(linkConnecting)
	return true
}

// drop closes a connection, leaves it in the given state and stops its replication.
func (l *drbdLink) drop(state string) {
	if l.state == linkConnected && l.opts["fencing"] == "resource-and-stonith" && l.res.role() == rolePrimary {
		l.res.suspendForFencing(l)
	}
	l.state, l.established, l.unaware = state, -1, nil
	for _, p := range l.vols {
		p.repl, p.older = replOff, false
	}
	for _, v := range l.res.sortedVols() {
		v.stuck = false
	}
	l.res.unstall()
}

// usablePath returns the index of the first reachable path that is configured on both ends, or -1.
func (l *drbdLink) usablePath(o *drbdLink) int {
	n := l.res.d.net
	if n.cut[pairKey(l.res.d.m.name, o.res.d.m.name)] {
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
	o := l.peerEnd()
	bothConnecting := l.state == linkConnecting && o != nil && o.state == linkConnecting
	if !bothConnecting || l.usablePath(o) < 0 || l.isEncrypted() != o.isEncrypted() {
		return false
	}
	if l.isEncrypted() && !l.shakeHands(o) {
		return true
	}
	a, b := l.res, o.res
	same := func(key string) bool { return l.opts[key] == o.opts[key] }
	twoPrimaries := a.role() == rolePrimary && b.role() == rolePrimary && l.opts["allow-two-primaries"] != "yes"
	authenticated := same("shared-secret") && same("cram-hmac-alg")
	idsMatch := o.peerID == a.nodeID && l.peerID == b.nodeID
	allowed := authenticated && idsMatch && !twoPrimaries
	if !allowed || !l.isCompatible(o) {
		l.drop(linkStandAlone)
		o.drop(linkStandAlone)
		return true
	}
	if connect, retry := l.checkExposedBothWays(o); !connect {
		if !retry {
			l.drop(linkStandAlone)
			o.drop(linkStandAlone)
		}
		return !retry
	}
	l.state, o.state = linkConnected, linkConnected
	l.awaitsFencing, o.awaitsFencing = false, false
	l.established, o.established = l.usablePath(o), o.usablePath(l)
	for nr := range l.vols {
		l.syncWithDisklessPrimary(nr)
		o.syncWithDisklessPrimary(nr)
		l.negotiate(o, nr)
	}
	l.discardMyData, o.discardMyData = false, false
	for _, w := range a.partition() {
		w.outdateIfWeak()
	}
	return true
}

// isCompatible reports whether the volumes of two nodes can be connected at all.
func (l *drbdLink) isCompatible(o *drbdLink) bool {
	for nr, v := range l.res.vols {
		w := o.res.vols[nr]
		if l.hasUnexpectedDisk(o, nr) || o.hasUnexpectedDisk(l, nr) {
			return false
		}
		if w == nil || v.md == nil || w.md == nil {
			continue
		}
		if c := compareMD(v.md, w.md, l.res.nodeID, o.res.nodeID); (c == splitBrain || c == unrelated) &&
			l.discardMyData == o.discardMyData {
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
	case len(large.md.SeenDiskful) == 0 && large.res.role() != rolePrimary:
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
			side.local.md.KnownNodes[side.remote.res.nodeID] = true
		}
	}
	stalled := v.stalled || w.stalled
	if v.md == nil || w.md == nil || stalled {
		return
	}
	v.md.SeenDiskful[o.res.nodeID], w.md.SeenDiskful[l.res.nodeID] = true, true
	l.exchangeKnownNodes(o, nr)
	switch c := compareMD(v.md, w.md, l.res.nodeID, o.res.nodeID); c {
	case inSync:
		l.connectSameGeneration(o, nr)
	case sourceBitmap, sourceFull:
		l.startSync(o, nr, c == sourceFull)
	case sourceDay0:
		l.startDay0Sync(o, nr)
	case targetDay0:
		o.startDay0Sync(l, nr)
	case targetBitmap, targetFull:
		o.startSync(l, nr, c == targetFull)
	default:
		if l.discardMyData {
			o.startSync(l, nr, true)
		} else {
			l.startSync(o, nr, true)
		}
	}
}

// exchangeKnownNodes makes two disks exchange the sets of nodes that they know.
func (l *drbdLink) exchangeKnownNodes(o *drbdLink, nr int) {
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
		l.startSync(o, nr, w.md.NeedsFullSync[l.res.nodeID])
	case v.disk == diskInconsistent:
		o.startSync(l, nr, v.md.NeedsFullSync[o.res.nodeID])
	default:
		if v.disk != w.disk && v.disk != diskUpToDate && w.disk != diskUpToDate {
			return
		}
		if v.isStuckConsistent() || w.isStuckConsistent() {
			return
		}
		if v.disk == diskConsistent || v.disk != w.disk {
			v.setDisk(diskUpToDate)
			w.setDisk(diskUpToDate)
		}
		v.md.setInSync(o.res.nodeID)
		w.md.setInSync(l.res.nodeID)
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
		v.md.NeedsFullSync[o.res.nodeID] = true
	}
	l.logf(nr, "Began resync as SyncSource")
	o.logf(nr, "Began resync as SyncTarget")
	l.emitReplication(nr, replSyncSource)
	o.emitReplication(nr, replSyncTarget)
	if w.md.Current == drbdJustCreated {
		w.md.FirstSyncUUID = v.md.Current
	}
	w.setDisk(diskInconsistent)
	w.expose(v.md.Current)
	l.vols[nr].repl, o.vols[nr].repl = replSyncSource, replSyncTarget
	for _, other := range o.res.links {
		if other != o && other.vols[nr] != nil && other.vols[nr].repl == replSyncTarget {
			l.vols[nr].repl, o.vols[nr].repl = replPausedSource, replPausedTarget
			return
		}
	}
}

// canBeSource reports whether a disk can be the source of a resync. An Outdated disk can, if it is newer than
// the peer's or the peer has no data. The target then becomes Outdated too.
func (v *drbdVol) canBeSource() bool {
	if v.disk == diskConsistent {
		return !v.isStuckConsistent()
	}
	return v.disk == diskUpToDate || v.disk == diskOutdated
}

// advanceResync finishes a resync whose target is l's node and resumes waiting resyncs. It reports whether
// the state changed.
func (l *drbdLink) advanceResync() bool {
	o := l.peerEnd()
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
		case p.paused && p.repl == replSyncTarget: // it waits for resume-sync
		case p.repl == replPausedTarget && l.res.noActiveResync(nr):
			// The resync that this one was waiting for has been aborted.
			changed = l.resumeResync(o, nr) || changed
		case p.repl == replSyncTarget && (!l.res.d.net.resyncsHeld || o.outOfSyncKiB(nr) == 0):
			l.finishSync(o, nr)
			changed = true
		case p.repl == replEstablished && o.vols[nr].repl != replBitmapSource && onlyOneUpToDate:
			l.negotiate(o, nr)
			changed = changed || p.repl != replEstablished || v.disk == w.disk
		}
	}
	return changed
}

// resumeResync continues a resync that was waiting for another resync.
func (l *drbdLink) resumeResync(o *drbdLink, nr int) bool {
	if p := l.vols[nr]; p == nil || p.repl != replPausedTarget {
		return false
	}
	l.vols[nr].repl, o.vols[nr].repl = replEstablished, replEstablished
	l.negotiate(o, nr)
	return l.vols[nr].repl != replPausedTarget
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
	if !v.allocateForResync(w, w.md.NeedsFullSync[self] || v.md.NeedsFullSync[src]) {
		v.failDisk()
		return
	}
	from, to := w.lowerContent(), v.lowerContent()
	keys := maps.Clone(w.md.Dirty[self])
	if keys == nil {
		keys = map[string]bool{}
	}
	maps.Copy(keys, v.md.Dirty[src])
	if w.md.NeedsFullSync[self] || v.md.NeedsFullSync[src] {
		for key := range from.all() {
			keys[key] = true
		}
		for key := range to.all() {
			keys[key] = true
		}
	}
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		v.md.setOutOfSync(noPeer, key)
		if key != keyDRBD && from.Get(key) != to.Get(key) {
			to.Set(key, from.Get(key))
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
		for key := range w.md.Dirty[id] {
			v.md.setOutOfSync(id, key)
		}
		v.md.NeedsFullSync[id] = w.md.NeedsFullSync[id]
	}
	v.md.setInSync(src)
	w.md.setInSync(self)
	v.setDisk(w.disk)
	l.exchangeKnownNodes(o, nr)
	// This resync must be finished before the waiting resyncs resume.
	l.vols[nr].repl, o.vols[nr].repl = replEstablished, replEstablished
	for _, other := range l.res.links {
		q := other.peerEnd()
		isThirdNode := other != l && q != nil && q.vols[nr] != nil
		if isThirdNode && !other.resumeResync(q, nr) {
			other.offerResync(q, nr)
		}
	}
	l.res.notifyPeersOfSync(nr, l.res.nodeID)
	o.res.notifyPeersOfSync(nr, l.res.nodeID)
}

// offerResync compares the data with a third node again after a resync has changed the local disk. The kernel
// offers a resync to all its peers when a resync has made the local disk UpToDate.
func (l *drbdLink) offerResync(o *drbdLink, nr int) {
	v, w := l.res.vols[nr], o.res.vols[nr]
	established := l.state == linkConnected && l.vols[nr] != nil && l.vols[nr].repl == replEstablished
	if !established || v.md == nil || w.md == nil {
		return
	}
	switch compareMD(v.md, w.md, l.res.nodeID, o.res.nodeID) {
	case sourceBitmap, sourceFull, sourceDay0, targetBitmap, targetFull, targetDay0:
		l.negotiate(o, nr)
	}
}

// notifyPeersOfSync notifies the connected nodes that node id is now in sync, so that they can clear their
// bitmap for it.
func (r *drbdRes) notifyPeersOfSync(nr, id int) {
	v := r.vols[nr]
	for _, l := range r.links {
		p := l.peer()
		if p == nil || p.nodeID == id || !p.vols[nr].hasDisk() {
			continue
		}
		w := p.vols[nr]
		knownInSync := r.nodeID == id || v.md.Bitmap[id] == 0
		if w.currentUUID() == v.currentUUID() && w.md.Bitmap[id] != 0 && knownInSync {
			w.md.setInSync(id)
			w.saveMetadata()
		}
	}
}
