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

// leave cuts off the peers with a disk that are not connected, before the disk goes. One
// that comes back with old data would take this node for one with a disk, count its vote and
// go on with what is old, until it is told of this.
func (p *planner) leave() {
	for _, n := range p.diskfulPeers() {
		if l, ok := p.o.State.Connections[n.NodeID]; ok && l.Connection != drbd.Connected && l.Connection != drbd.StandAlone {
			p.cmd(provider.EffectModify, "do without "+n.Name+", which is not connected and may lack data, from before the disk goes",
				"drbdsetup", "disconnect", p.w.Resource.FullName(), strconv.Itoa(n.NodeID))
		}
	}
}

// keepLeft leaves the peers alone that were cut off before the disk was let go of, until the
// controller says who has been told of that. A disk that has to be used again meets all.
func (p *planner) keepLeft(r *Resource) {
	if p.o.State == nil || !p.w.MayKeep || slices.ContainsFunc(r.Volumes, p.mayUse) {
		return
	}
	for _, n := range p.diskfulPeers() {
		if p.left(n) {
			r.Connections = apart(r.Connections, p.me(), n, r.connection(p.me().Name, n.Name))
		}
	}
}

// mayUse tells whether a volume has its disk, or gets it in this round.
func (p *planner) mayUse(v Volume) bool {
	return p.attached(v.Number) || !p.me().Diskless && !p.skipDisk && !slices.Contains(p.unready, v.Number)
}

// left tells whether a peer was cut off: the kernel says so at first, and then the file.
func (p *planner) left(n Node) bool {
	if l, ok := p.o.State.Connections[n.NodeID]; ok && l.Connection == drbd.StandAlone {
		return true
	}
	host, err := quote(n.Uname)
	if err != "" || slices.ContainsFunc(p.w.Resource.Volumes, func(v Volume) bool { return !p.hasLetGo(v.Number) }) {
		return false
	}
	// Any loopback address counts: an earlier version has written other placeholders.
	placeholder := fmt.Sprintf(`host %s address ipv4 127\.[0-9.]+:%d;`, regexp.QuoteMeta(host), drbd.PortNowhere)
	found, _ := regexp.Match(placeholder, p.o.File)
	return found
}

// hasLetGo tells whether the disk of a volume was let go of by an order of ours.
func (p *planner) hasLetGo(volume int) bool {
	d, ok := p.device(volume)
	return listsNone(p.o.File, p.me().Uname, volume) || ok && d.Disk == drbd.DiskDiskless && d.Client == drbd.Yes
}

// apart replaces the connection of a pair by one that leads nowhere.
func apart(all []Connection, me, peer Node, c Connection) []Connection {
	near := Endpoint{Addr: netip.MustParseAddr(drbd.NearNowhere), Port: me.Endpoint.Port}
	far := Endpoint{Addr: netip.MustParseAddr(drbd.FarNowhere(peer.NodeID, int(near.Port))), Port: drbd.PortNowhere}
	c.Proxy, c.Paths = false, []Path{{Name: drbd.PathNowhere, A: near, B: far}}
	others := slices.DeleteFunc(slices.Clone(all), func(o Connection) bool {
		return o.A == me.Name && o.B == peer.Name || o.B == me.Name && o.A == peer.Name
	})
	return append(others, c)
}
