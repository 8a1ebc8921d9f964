package simhost

import "github.com/holdfast-storage/holdfast/internal/shared/hostio"

// diskNegotiating is the state of a disk that waits for the responses of its peers.
const diskNegotiating = "Negotiating"

// StallAttach makes the next attach that happens while a diskful peer is connected miss that peer's response,
// as real DRBD does if the response arrives too early. The disk stays Negotiating until a connection is lost.
func (d *DRBD) StallAttach() { d.net.change(func() { d.stall = true }) }

// maybeStall stalls the attach if StallAttach was called, and reports whether it did.
func (v *drbdVol) maybeStall() bool {
	d := v.res.d
	for _, l := range v.res.sortedLinks() {
		disk := l.peerDisk(v.nr)
		peerHasDisk := disk != diskUnknown && disk != diskDiskless
		if d.stall && l.state == linkConnected && peerHasDisk {
			d.stall, v.stalled, v.disk = false, true, diskNegotiating
			d.m.changed()
			return true
		}
	}
	return false
}

// unstall continues stalled attaches after a connection was lost.
func (r *drbdRes) unstall() {
	for _, v := range r.sortedVols() {
		if !v.stalled {
			continue
		}
		v.stalled = false
		if v.md != nil {
			v.setDisk(v.diskOf(v.md))
			v.negotiateWithPeers()
		}
	}
}

// BlockStateChanges makes ordinary disconnects on this node fail while its disk is stalled. DRBD 9.3.3
// behaves like this if another node has started a cluster-wide state change to which the stalled node cannot
// respond.
func (d *DRBD) BlockStateChanges() { d.net.change(func() { d.blocked = true }) }

// disconnect closes a connection. A forced disconnect is a local state change, which no peer can refuse.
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
	return l.gracefulDisconnect()
}
