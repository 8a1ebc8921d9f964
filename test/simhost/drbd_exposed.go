package simhost

import (
	"maps"
	"slices"
)

// The kernel remembers which data generation a volume has exposed to its users, even while the volume is
// diskless, and accepts data of no other generation: a diskless Primary must not read data that is older than
// the data it has written. The kernel forgets the exposed UUID only when the volume is removed, not on a role
// change or when all peers are lost.

// expose records the generation that is exposed to users from now on.
func (v *drbdVol) expose(u uint64) {
	if u != drbdJustCreated {
		v.exposed = u &^ 1
	}
}

// current returns the current UUID of the disk, without the role bit.
func (v *drbdVol) current() uint64 { return v.md.Current &^ 1 }

// distrusts reports whether this diskless node distrusts a peer's UpToDate disk because its generation
// differs from the exposed generation. A peer that was trusted once remains trusted as long as it stays
// UpToDate.
func (l *drbdLink) distrusts(nr int, w *drbdVol) bool {
	v, p := l.res.vols[nr], l.vols[nr]
	if v == nil || p == nil || p.trusted {
		return false
	}
	exposedDiskless := v.md == nil && v.exposed != 0
	return exposedDiskless && w.md != nil && w.current() != v.exposed
}

// updateExposed updates the exposed generation of every volume and the trust in every peer.
func (n *Network) updateExposed() {
	for _, l := range n.links() {
		for nr, p := range l.vols {
			l.learn(nr, p)
		}
	}
	for _, d := range n.sorted() {
		for _, r := range d.sorted() {
			for _, v := range r.sortedVols() {
				v.updateExposed()
			}
		}
	}
}

// learn records the generations that a peer reports.
func (l *drbdLink) learn(nr int, p *drbdPeer) {
	other := l.peer()
	if other == nil || other.vols[nr] == nil || other.vols[nr].md == nil {
		p.trusted = false
		return
	}
	p.trusted = l.peerDisk(nr) == diskUpToDate
	p.bitmaps = p.bitmaps[:0]
	for _, u := range other.vols[nr].md.Bitmap {
		if u != 0 {
			p.bitmaps = append(p.bitmaps, u&^1)
		}
	}
}

// updateExposed sets the exposed generation to that of the data that users of the volume can read.
func (v *drbdVol) updateExposed() {
	if v.md != nil && v.disk == diskUpToDate {
		v.expose(v.md.Current)
		return
	}
	if l := v.peerUpToDate(); l != nil {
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
		if p := third.vols[nr]; third != l && p != nil && slices.Contains(p.bitmaps, w.current()) {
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
		hadExposedData := w.hasDiskIn(diskUpToDate) && w.current() == previous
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
	w, v := l.res.vols[nr], l.disklessPrimary(nr)
	switch {
	case v == nil || !w.hasDisk() || w.stalled:
	case w.current() != v.exposed && (w.disk == diskUpToDate || w.disk == diskConsistent):
		w.setDisk(diskConsistent)
	case w.current() == v.exposed && w.hasDiskIn(diskConsistent, diskOutdated) && w.res.noActiveResync(nr):
		w.setDisk(diskUpToDate)
	}
}

// disklessPrimary returns the peer's volume if the peer is a diskless Primary, and nil otherwise.
func (l *drbdLink) disklessPrimary(nr int) *drbdVol {
	p := l.peer()
	if p == nil || p.role() != rolePrimary {
		return nil
	}
	if p.vols[nr] != nil && p.vols[nr].md == nil {
		return p.vols[nr]
	}
	return nil
}

// mismatch reports whether a connected diskless Primary exposes a different generation than this disk has.
func (v *drbdVol) mismatch() bool {
	for _, l := range v.res.links {
		if p := l.disklessPrimary(v.nr); p != nil && v.md != nil && p.exposed != v.current() {
			return true
		}
	}
	return false
}

// stuckConsistent reports whether a disk is only Consistent because of a mismatch. It stays in that state
// until a connection is lost, even if the Primary becomes Secondary.
func (v *drbdVol) stuckConsistent() bool {
	return v.disk == diskConsistent && (v.stuck || v.mismatch())
}

// replicates reports whether the peer receives this node's writes.
func (l *drbdLink) replicates(nr int, w *drbdVol) bool {
	if w.md == nil || l.vols[nr].repl == replOff {
		return false
	}
	return w.disk != diskOutdated && !w.stuckConsistent() && !l.distrusts(nr, w)
}

// lostData reports whether this Primary has exposed a different generation than that of the disk about to be
// attached, and no peer has the exposed data.
func (v *drbdVol) lostData(d *drbdMD) bool {
	differs := v.exposed != 0 && v.exposed != d.Current&^1
	return v.res.role() == rolePrimary && differs && v.peerUpToDate() == nil
}
