package drbd

import (
	"slices"
	"strconv"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// forceUpToDate marks the local disks UpToDate if all replicas are Outdated. DRBD does this when a node is
// forced to Primary, so the node is promoted and immediately demoted. The diskful peers are disconnected in
// the meantime, to avoid a problem in DRBD 9.3: it starts a resync with the peers that are connected to a
// forced Primary, but may never notify them of it, and all nodes then stall.
func (p *planner) forceUpToDate(s *State) {
	if !p.w.ForceUpToDate || p.localNode().Diskless {
		return
	}
	name := p.w.Resource.FullName()
	demote := func() {
		p.addCommand(provider.EffectModify, "demote the resource to Secondary", "drbdsetup", "secondary", name)
	}
	if s.Role == drbd.RolePrimary && !s.isOpen() {
		// An earlier attempt was interrupted after the promotion.
		demote()
		return
	}
	if s.InUse() || !p.allOutdated(s) {
		return
	}
	diskful := slices.DeleteFunc(p.w.Resource.linkedPeers(), func(n Node) bool { return n.Diskless })
	for _, n := range diskful {
		p.addCommand(provider.EffectModify, "disconnect from "+n.Name+" so that DRBD compares the data on reconnect",
			"drbdsetup", "disconnect", name, strconv.Itoa(n.NodeID))
	}
	p.addCommand(provider.EffectModify,
		"force the data to UpToDate: all replicas are connected, identical and Outdated",
		"drbdsetup", "primary", name, "--force")
	demote()
	for _, n := range diskful {
		p.addCommand(provider.EffectModify, "reconnect to "+n.Name+", which then also becomes UpToDate",
			"drbdsetup", "connect", name, strconv.Itoa(n.NodeID))
	}
	p.stop = true
}

// allOutdated reports whether all peers are connected, none of them is Primary, and at least one volume is
// Outdated on all diskful nodes. The other volumes may be UpToDate everywhere. This node may be the only
// diskful node.
func (p *planner) allOutdated(s *State) bool {
	outdated := false
	for _, v := range p.w.Resource.volumes() {
		d, ok := s.Devices[v.Number]
		if !ok || (d.Disk != drbd.DiskOutdated && d.Disk != drbd.DiskUpToDate) {
			return false
		}
		outdated = outdated || d.Disk == drbd.DiskOutdated
	}
	for _, n := range p.w.Resource.linkedPeers() {
		l := s.Connections[n.NodeID]
		if l.Connection != drbd.Connected || l.PeerRole == drbd.RolePrimary {
			return false
		}
		if n.Diskless {
			continue
		}
		for number, d := range s.Devices {
			if v := l.Volumes[number]; v.Replication != drbd.Established || v.Disk != d.Disk || v.OutOfSyncKiB != 0 {
				return false
			}
		}
	}
	return outdated
}
