package drbd

import (
	"bytes"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// mustDelayReattach reports whether a disk that should be used again must stay detached for now. The disk was
// detached earlier, when peers had all of its data, so later writes exist only on those peers. If it were
// attached with none of them available for comparison, this node would count as having the data, and enough
// such nodes would continue with stale data.
func (p *planner) mustDelayReattach(volume int) bool {
	l, create := p.o.Lower[volume], p.w.Meta[volume].Create
	if create != nil && p.recreatesMetadata(volume, l, create) {
		return false // The metadata is recreated, so no stale data remains.
	}
	m := l.Meta
	hasReplicaData := m.Found && m.NodeID == p.localNode().NodeID && m.Current.Plain() != drbd.JustCreated
	if !hasReplicaData || len(p.diskfulPeers()) == 0 {
		return false
	}
	if p.o.State != nil && (len(p.o.State.upToDatePeers(volume)) > 0 || p.allPeersOutdated(volume)) {
		return false
	}
	if p.wasJustDetached(volume) {
		return p.anyPeerWasInSync(m)
	}
	return p.wasDetached(volume)
}

// allPeersOutdated reports whether all diskful peers are connected and Outdated. In that case, no diskful
// peer can have data newer than what DRBD will compare against.
func (p *planner) allPeersOutdated(volume int) bool {
	return !slices.ContainsFunc(p.diskfulPeers(), func(n Node) bool {
		l := p.o.State.Connections[n.NodeID]
		return l.Connection != drbd.Connected || l.Volumes[volume].Disk != drbd.DiskOutdated
	})
}

// wasJustDetached reports whether the satellite has detached a disk that the applied resource file still
// lists. The file must have been applied: a file that DRBD has not applied yet may list a disk that was
// detached long ago, when the peers may have been different.
func (p *planner) wasJustDetached(volume int) bool {
	d, ok := p.device(volume)
	applied := bytes.Equal(Body(p.o.LastApplied), Body(p.o.File))
	intentionallyDiskless := ok && d.Disk == drbd.DiskDiskless && d.Client == drbd.Yes
	return intentionallyDiskless && applied && listsDisk(p.o.File, p.localNode().Uname, volume)
}

// staysDetached reports whether a disk that was just detached must stay out of use, and updates the plan
// accordingly. If a peer's disk failed between the check of the peers and the detach, this disk may have
// become the only one with the data. Its metadata no longer changes, so it settles the question. If every
// peer has missed writes according to its bitmap UUID, the disk must be attached again. Otherwise the peers
// may have received newer writes since. The disk is then dropped as soon as such a peer is connected, and
// must not be attached before that, because its vote would count for stale data.
func (p *planner) staysDetached(volume int, m Metadata) bool {
	if p.o.peerHasData(volume) {
		p.notReady = append(p.notReady, volume)
		return true
	}
	if !p.anyPeerWasInSync(m) {
		return false
	}
	p.skipDisk = true
	p.wait("%s", keptDiskMessage(volume))
	return true
}

// anyPeerWasInSync reports whether, according to its metadata, some peer had all data of a detached disk.
func (p *planner) anyPeerWasInSync(m Metadata) bool {
	return slices.ContainsFunc(p.diskfulPeers(), func(n Node) bool {
		return slices.Contains(m.Slots, n.NodeID) && m.Bitmap[n.NodeID] == 0
	})
}

// recreatesMetadata reports whether the grant asks for new metadata in place of the metadata on l.
func (p *planner) recreatesMetadata(volume int, l Lower, create *Create) bool {
	fresh := create.Reinitialize || (create.KeepsData && !listsDisk(p.o.File, p.localNode().Uname, volume))
	return create.Replace != nil || (fresh && !l.hasOwnMetadata(p.localNode()))
}
