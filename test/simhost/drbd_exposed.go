package simhost

import (
	"maps"
	"slices"
)

// The kernel remembers which data generation a volume has exposed to its users, even while the volume is
// diskless, and accepts data of no other generation: a diskless Primary must not read data that is older than
// the data it has written. The kernel forgets the exposed UUID only when the volume is removed, not on a role
// change or when all peers are lost.

// expose records the generation that is exposed to users from now on. Here and elsewhere, &^ 1 clears the
// lowest bit of a UUID, which only records whether the node was Primary.
func (v *drbdVol) expose(u uint64) {
	if u != drbdJustCreated {
		v.exposed = u &^ 1
	}
}

// currentUUID returns the current UUID of the disk, without the role bit.
func (v *drbdVol) currentUUID() uint64 { return v.md.Current &^ 1 }

// distrusts reports whether this diskless node distrusts a peer's UpToDate disk because its generation
// differs from the exposed generation. A peer that was trusted once remains trusted as long as it stays
// UpToDate.
func (l *drbdLink) distrusts(nr int, w *drbdVol) bool {
	v, p := l.res.vols[nr], l.vols[nr]
	if v == nil || p == nil || p.trusted {
		return false
	}
	exposedDiskless := v.md == nil && v.exposed != 0
	return exposedDiskless && w.md != nil && w.currentUUID() != v.exposed
}

// updateExposed updates the exposed generation of every volume and the trust in every peer.
func (n *Network) updateExposed() {
	for _, l := range n.links() {
		for nr, p := range l.vols {
			l.recordPeerDisk(nr, p)
		}
	}
	for _, d := range n.sortedNodes() {
		for _, r := range d.sortedResources() {
			for _, v := range r.sortedVols() {
				v.updateExposed()
			}
		}
	}
}

// recordPeerDisk records whether a peer's disk is trusted, and the bitmap UUIDs that the peer reports.
func (l *drbdLink) recordPeerDisk(nr int, p *drbdPeer) {
	other := l.peer()
	if other == nil || other.vols[nr] == nil || other.vols[nr].md == nil {
		p.trusted = false
		return
	}
	p.trusted = l.peerDisk(nr) == diskUpToDate
	p.bitmapUUIDs = p.bitmapUUIDs[:0]
	for _, u := range other.vols[nr].md.Bitmap {
		if u != 0 {
			p.bitmapUUIDs = append(p.bitmapUUIDs, u&^1)
		}
	}
}

// updateExposed sets the exposed generation to the generation of the data that users of the volume can read.
func (v *drbdVol) updateExposed() {
	if v.md != nil && v.disk == diskUpToDate {
		v.expose(v.md.Current)
		return
	}
	if l := v.upToDatePeer(); l != nil {
		v.expose(l.peer().vols[v.nr].md.Current)
	}
}

// exposedMatch is the result of comparing a diskless node's exposed generation with a peer's disk.
type exposedMatch int

const (
	exposedOK     exposedMatch = iota
	peerOlder                  // the peer's data is known to be older and is not used
	peerNewer                  // the peer's data is newer
	peerUnrelated              // the relation is unknown, so the nodes do not connect
)

// compareExposed compares the exposed generation with a disk that the peer reports as UpToDate.
func (l *drbdLink) compareExposed(nr int, w *drbdVol) exposedMatch {
	v := l.res.vols[nr]
	if v == nil || !w.hasDiskIn(diskUpToDate) || !l.distrusts(nr, w) {
		return exposedOK
	}
	if slices.Contains(w.md.History, v.exposed) {
		return peerNewer
	}
	for _, u := range w.md.Bitmap {
		if u&^1 == v.exposed {
			return peerNewer
		}
	}
	for _, third := range l.res.links {
		if p := third.vols[nr]; third != l && p != nil && slices.Contains(p.bitmapUUIDs, w.currentUUID()) {
			return peerOlder
		}
	}
	return peerUnrelated
}

// checkExposedBothWays applies checkExposed to both ends of a connection.
func (l *drbdLink) checkExposedBothWays(o *drbdLink) (connect, retry bool) {
	if connect, retry = l.checkExposed(o); !connect {
		return connect, retry
	}
	return o.checkExposed(l)
}

// checkExposed compares this node's exposed generations with the disks of a peer that it is about to connect
// to. It reports whether the nodes may connect and, if not, whether they should retry.
func (l *drbdLink) checkExposed(o *drbdLink) (connect, retry bool) {
	for _, v := range l.res.sortedVols() {
		w := o.res.vols[v.nr]
		switch m := l.compareExposed(v.nr, w); {
		case m == peerUnrelated:
			return false, false
		case m == peerNewer && l.res.role() == rolePrimary:
			return false, true
		case m == peerNewer:
			v.advanceExposed(w.md.Current)
		case m == peerOlder:
			l.vols[v.nr].older = true
		}
	}
	return true, false
}

// advanceExposed exposes a newer generation and notifies the peers. A peer that had the previously exposed
// generation learns that its data is outdated.
func (v *drbdVol) advanceExposed(u uint64) {
	previous := v.exposed
	v.expose(u)
	for _, l := range v.res.links {
		p := l.peer()
		if p == nil || p.vols[v.nr] == nil {
			continue
		}
		w := p.vols[v.nr]
		hadExposedData := w.hasDiskIn(diskUpToDate) && w.currentUUID() == previous
		if hadExposedData && p.role() != rolePrimary && !w.hasAncestor(v.exposed) {
			w.setDisk(diskOutdated)
		}
	}
}

// hasAncestor reports whether u is an earlier generation of the disk.
func (v *drbdVol) hasAncestor(u uint64) bool {
	same := func(o uint64) bool { return o&^1 == u }
	return slices.ContainsFunc(slices.Collect(maps.Values(v.md.Bitmap)), same) ||
		slices.ContainsFunc(v.md.History, same)
}

// syncWithDisklessPrimary updates the state of a disk that connects to a diskless Primary. The disk is
// UpToDate if it has the generation that the Primary exposes, and cannot be UpToDate otherwise.
func (l *drbdLink) syncWithDisklessPrimary(nr int) {
	w, v := l.res.vols[nr], l.disklessPrimaryVolume(nr)
	switch {
	case v == nil || !w.hasDisk() || w.stalled:
	case w.currentUUID() != v.exposed && (w.disk == diskUpToDate || w.disk == diskConsistent):
		w.setDisk(diskConsistent)
	case w.currentUUID() == v.exposed && w.hasDiskIn(diskConsistent, diskOutdated) && w.res.noActiveResync(nr):
		w.setDisk(diskUpToDate)
	}
}

// disklessPrimaryVolume returns the peer's volume if the peer is a diskless Primary, and nil otherwise.
func (l *drbdLink) disklessPrimaryVolume(nr int) *drbdVol {
	p := l.peer()
	if p == nil || p.role() != rolePrimary {
		return nil
	}
	if p.vols[nr] != nil && p.vols[nr].md == nil {
		return p.vols[nr]
	}
	return nil
}

// differsFromDisklessPrimary reports whether a connected diskless Primary exposes a different generation than
// this disk has.
func (v *drbdVol) differsFromDisklessPrimary() bool {
	for _, l := range v.res.links {
		if p := l.disklessPrimaryVolume(v.nr); p != nil && v.md != nil && p.exposed != v.currentUUID() {
			return true
		}
	}
	return false
}

// isStuckConsistent reports whether a disk is Consistent rather than UpToDate because its generation differs,
// or differed, from that of a diskless Primary. It stays in that state until a connection is lost, even if
// the Primary becomes Secondary.
func (v *drbdVol) isStuckConsistent() bool {
	return v.disk == diskConsistent && (v.stuck || v.differsFromDisklessPrimary())
}

// peerReceivesWrites reports whether the peer's volume w receives this node's writes.
func (l *drbdLink) peerReceivesWrites(nr int, w *drbdVol) bool {
	if w.md == nil || l.vols[nr].repl == replOff {
		return false
	}
	return w.disk != diskOutdated && !w.isStuckConsistent() && !l.distrusts(nr, w)
}

// wouldAttachWrongData reports whether this node is Primary, the disk with metadata d is not of the exposed
// generation, and no peer has the exposed data either.
func (v *drbdVol) wouldAttachWrongData(d *drbdMD) bool {
	differs := v.exposed != 0 && v.exposed != d.Current&^1
	return v.res.role() == rolePrimary && differs && v.upToDatePeer() == nil
}
