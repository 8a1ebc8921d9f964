package simhost

import "github.com/holdfast-storage/holdfast/internal/shared/hostio"

// diskNegotiating is a disk that waits for the peers' answers.
const diskNegotiating = "Negotiating"

// StallAttach makes the next disk that is attached while a peer with a disk is
// connected miss that peer's answer, as the real DRBD does when it comes too early: the
// disk stays Negotiating until a connection is lost.
func (d *DRBD) StallAttach() { d.net.change(func() { d.stall = true }) }

// stallNow lets the attaching of a disk stall.
func (v *drbdVol) stallNow() bool {
	d := v.res.d
	for _, l := range v.res.sortedLinks() {
		if disk := l.peerDisk(v.nr); d.stall && l.state == linkConnected && disk != diskUnknown && disk != diskDiskless {
			d.stall, v.stalled, v.disk = false, true, diskNegotiating
			d.m.changed()
			return true
		}
	}
	return false
}

// unstall goes on after a connection was lost.
func (r *drbdRes) unstall() {
	for _, v := range r.sortedVols() {
		if !v.stalled {
			continue
		}
		v.stalled = false
		if v.md != nil {
			v.setDisk(v.diskOf(v.md))
			v.join()
		}
	}
}

// BlockStateChanges makes ordinary disconnects on this node fail while its disk is stalled. DRBD 9.3.3
// does that if another node has begun a cluster-wide state change, which the stalled node cannot answer.
func (d *DRBD) BlockStateChanges() { d.net.change(func() { d.blocked = true }) }

// disconnect ends a connection. A forced disconnect is a local state change, which no peer can refuse.
func (l *drbdLink) disconnect(force bool) *hostio.Result {
	if force && l.state != linkStandAlone {
		l.lose(linkStandAlone)
		l.res.d.m.changed()
		return nil
	}
	for _, v := range l.res.vols {
		if v.stalled && l.res.d.blocked {
			refused := l.res.stateError(-19, "Concurrent state changes detected and aborted")
			return &refused
		}
	}
	return l.part()
}
