package simhost

// hasDiskInState reports for each volume number whether the volume has a disk in the given state.
func (r *drbdRes) hasDiskInState(state string) map[int]bool {
	out := map[int]bool{}
	for nr, v := range r.vols {
		out[nr] = v.md != nil && v.disk == state
	}
	return out
}

// startNewGeneration starts a new data generation, assuming that all peers have the previous generation.
func (v *drbdVol) startNewGeneration() {
	old := v.md.Current
	v.md.pushHistory(old)
	for id := range v.md.Slots {
		if v.md.Bitmap[id] == 0 {
			v.md.Bitmap[id] = old
		}
	}
	v.md.Current = v.res.d.net.newUUID()
}

// afterForcedPromotion updates a connection after this node was promoted by force. If the disks of both nodes
// were Outdated, DRBD 9.3.3 starts a resync without notifying the peer, and the resync makes no progress
// until the nodes reconnect.
func (l *drbdLink) afterForcedPromotion(o *drbdLink, nr int, wasOutdated bool) {
	w := o.res.vols[nr]
	if wasOutdated && l.vols[nr] != nil && w.hasDiskIn(diskOutdated) {
		l.vols[nr].repl = replBitmapSource
		return
	}
	l.negotiate(o, nr)
}
