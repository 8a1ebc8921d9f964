package drbd

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// isolateOfflinePeers sets the connections to diskful peers that are not connected to StandAlone, before the
// local disk is detached. Such a peer does not learn that this node has become diskless. If it reconnected
// later with stale data, it would count this node's quorum vote as that of a diskful node, and could gain
// quorum and serve the stale data.
func (p *planner) isolateOfflinePeers() {
	for _, n := range p.diskfulPeers() {
		if l, ok := p.o.State.Connections[n.NodeID]; ok && l.Connection != drbd.Connected &&
			l.Connection != drbd.StandAlone {
			p.addCommand(provider.EffectModify,
				"isolate "+n.Name+" before detaching the disk, because it is not connected and may have stale data",
				"drbdsetup", "disconnect", p.w.Resource.FullName(), strconv.Itoa(n.NodeID))
		}
	}
}

// keepPeersIsolated keeps isolating the peers that isolateOfflinePeers has isolated, until the controller
// reports which peers know that this node is diskless. If a disk has to be used again, the node connects to
// all peers.
func (p *planner) keepPeersIsolated(r *Resource) {
	if p.o.State == nil || !p.w.MayKeepDisk || slices.ContainsFunc(r.Volumes, p.usesDisk) {
		return
	}
	for _, n := range p.diskfulPeers() {
		if p.isIsolated(n) {
			r.Connections = withIsolatedConnection(r.Connections, p.localNode(), n,
				r.connection(p.localNode().Name, n.Name))
		}
	}
}

// usesDisk reports whether a volume's disk is attached or will be attached in this round.
func (p *planner) usesDisk(v Volume) bool {
	return p.isAttached(v.Number) || p.mayAttach(v.Number)
}

// isIsolated reports whether a peer was isolated. At first, its connection is StandAlone in the kernel.
// Later, the resource file has a placeholder address for it.
func (p *planner) isIsolated(n Node) bool {
	if l, ok := p.o.State.Connections[n.NodeID]; ok && l.Connection == drbd.StandAlone {
		return true
	}
	host, err := quote(n.Uname)
	if err != "" || slices.ContainsFunc(p.w.Resource.Volumes, func(v Volume) bool { return !p.wasDetached(v.Number) }) {
		return false
	}
	// Accept any loopback address, because an earlier version wrote different placeholders.
	placeholder := fmt.Sprintf(`host %s address ipv4 127\.[0-9.]+:%d;`, regexp.QuoteMeta(host), drbd.PlaceholderPort)
	found, _ := regexp.Match(placeholder, p.o.File)
	return found
}

// wasDetached reports whether the satellite deliberately detached the disk of a volume.
func (p *planner) wasDetached(volume int) bool {
	d, ok := p.device(volume)
	intentionallyDiskless := ok && d.Disk == drbd.DiskDiskless && d.Client == drbd.Yes
	return listsNoDisk(p.o.File, p.localNode().Uname, volume) || intentionallyDiskless
}

// withIsolatedConnection replaces the connection between two nodes with one whose placeholder addresses can
// never connect.
func withIsolatedConnection(all []Connection, me, peer Node, c Connection) []Connection {
	local := Endpoint{Addr: netip.MustParseAddr(drbd.PlaceholderLocalAddress), Port: me.Endpoint.Port}
	remote := Endpoint{
		Addr: netip.MustParseAddr(drbd.PlaceholderPeerAddress(peer.NodeID, int(local.Port))),
		Port: drbd.PlaceholderPort,
	}
	c.Proxy, c.Paths = false, []Path{{Name: drbd.PlaceholderPath, A: local, B: remote}}
	return withConnection(all, c)
}

// withConnection replaces the settings of the pair of nodes that c connects.
func withConnection(all []Connection, c Connection) []Connection {
	others := slices.DeleteFunc(slices.Clone(all), func(o Connection) bool {
		forward := o.A == c.A && o.B == c.B
		reverse := o.B == c.A && o.A == c.B
		return forward || reverse
	})
	return append(others, c)
}
