package simhost

import "github.com/holdfast-storage/holdfast/internal/shared/hostio"

// diskNegotiating is the state of a disk that waits for the responses of its peers.
const diskNegotiating = "Negotiating"

// StallAttach stalls the next attach that happens while a diskful peer is connected. The attach misses that
// peer's response, as in real DRBD if the response arrives too early. The disk stays Negotiating until a
// connection is lost.
func (d *DRBD) StallAttach() { d.net.change(func() { d.stallNextAttach = true }) }

// maybeStall stalls the attach if StallAttach was called, and reports whether it did.
func (v *drbdVol) maybeStall() bool {
	d := v.res.d
	for _, l := range v.res.sortedLinks() {
		disk := l.peerDisk(v.nr)
		peerHasDisk := disk != diskUnknown && disk != diskDiskless
		if d.stallNextAttach && l.state == linkConnected && peerHasDisk {
			d.stallNextAttach, v.stalled, v.disk = false, true, diskNegotiating
			d.m.noteChange()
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
			v.setDisk(v.initialDiskState(v.md))
			v.negotiateWithPeers()
		}
	}
}

// BlockStateChanges makes ordinary disconnects on this node fail while its disk is stalled. DRBD 9.3.3
// behaves like this if another node has started a cluster-wide state change to which the stalled node cannot
// respond.
func (d *DRBD) BlockStateChanges() { d.net.change(func() { d.blockStateChanges = true }) }

// disconnect closes a connection. A forced disconnect is a local state change, which no peer can refuse.
func (l *drbdLink) disconnect(force bool) *hostio.Result {
	if force && l.state != linkStandAlone {
		l.drop(linkStandAlone)
		l.res.d.m.noteChange()
		return nil
	}
	for _, v := range l.res.vols {
		if v.stalled && l.res.d.blockStateChanges {
			refused := l.res.stateError(-19, "Concurrent state changes detected and aborted")
			return &refused
		}
	}
	return l.gracefulDisconnect()
}
