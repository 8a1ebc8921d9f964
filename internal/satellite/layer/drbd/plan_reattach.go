package drbd

import (
	"bytes"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// mustDelayReattach reports whether a disk that should be used again must stay detached for now. When the
// disk was detached, the peers had all of its data, and later writes exist only on those peers. If the disk
// were attached while none of them is connected, DRBD could not notice that it is stale. This node would then
// vote as a diskful node, and enough such nodes could gain quorum with stale data.
func (p *planner) mustDelayReattach(volume int) bool {
	l, create := p.o.Lower[volume], p.w.Meta[volume].Create
	if create != nil && p.recreatesMetadata(volume, l, create) {
		return false // The metadata is recreated, so no stale data remains.
	}
	m := l.Meta
	hasReplicaData := m.Found && m.NodeID == p.localNode().NodeID && m.Current.WithoutRoleBit() != drbd.JustCreated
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

// allPeersOutdated reports whether all diskful peers are connected and Outdated. In that case DRBD compares
// the disk with every other disk, so no newer data can exist elsewhere.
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

// keepDetached reports whether a disk that was just detached must stay detached, and updates the plan
// accordingly.
//
// A peer's disk may have failed after the satellite checked the peers but before it detached this disk, so
// that only this disk has the latest writes. The metadata of the detached disk no longer changes and shows
// whether that happened:
//   - If it has a bitmap UUID for every peer, all peers have missed writes, and the disk must be attached
//     again.
//   - Otherwise some peer was in sync and may have received newer writes since. The disk is dropped as soon
//     as such a peer is connected. Until then it must not be attached, because it could help stale data gain
//     quorum.
func (p *planner) keepDetached(volume int, m Metadata) bool {
	if p.o.peerHasData(volume) {
		p.omittedDisks = append(p.omittedDisks, volume)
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
func (p *planner) recreatesMetadata(volume int, l BackingDevice, create *CreateGrant) bool {
	fresh := create.Reinitialize || (create.KeepsData && !listsDisk(p.o.File, p.localNode().Uname, volume))
	return create.Replace != nil || (fresh && !l.hasOwnMetadata(p.localNode()))
}
