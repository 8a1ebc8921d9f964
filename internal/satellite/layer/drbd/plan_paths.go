package drbd

// The kernel refuses to delete an established path, and drbdadm 9.34 disconnects first only if the connection has no
// other path. So such a path stays in the resource file until its connection can be interrupted, one at a time.

import (
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// keepEstablishedPaths chooses the connection that leaves a deleted path in this round. The others keep theirs.
func (p *planner) keepEstablishedPaths(r *Resource) {
	me := p.localNode()
	for _, n := range r.linkedPeers() {
		deleted := p.deletedPathsInUse(r, n)
		switch {
		case len(deleted) == 0:
		case p.leavesPath == nil && p.mayInterrupt(n):
			p.leavesPath = &n
		default:
			c := r.connection(me.Name, n.Name)
			c.Paths = slices.Concat(r.paths(me, n), deleted)
			r.Connections = withConnection(r.Connections, c)
			p.reportUnapplied("The connection to " + n.Name +
				" uses a deleted path until it can be interrupted without stopping I/O.")
		}
	}
}

// deletedPathsInUse returns the established paths to a peer that r does not have, unless drbdadm can delete them.
func (p *planner) deletedPathsInUse(r *Resource, peer Node) (out []Path) {
	me := p.localNode()
	if p.o.State == nil || r.connection(me.Name, peer.Name).Proxy {
		return nil
	}
	l := p.o.State.Connections[peer.NodeID]
	if len(l.Paths) < 2 || l.Connection != drbd.Connected {
		return nil
	}
	byAddress := func(a, b PathKey) int { return strings.Compare(a.Local+a.Peer, b.Local+b.Peer) }
	for _, key := range slices.SortedFunc(maps.Keys(l.Paths), byAddress) {
		used := Path{Name: "deleted", A: parseEndpoint(key.Local), B: parseEndpoint(key.Peer)}
		isUsed := func(path Path) bool { return path.A.isReachedAt(used.A) && path.B.isReachedAt(used.B) }
		if l.Paths[key] && used.B.Addr.IsValid() && !slices.ContainsFunc(r.paths(me, peer), isUsed) {
			out = append(out, used)
		}
	}
	return out
}

// mayInterrupt reports whether this node may close the connection to a peer for a moment. Only a Primary knows
// whether it can do without a connection, so it closes its connections itself.
func (p *planner) mayInterrupt(peer Node) bool {
	s := p.o.State
	if s.Connections[peer.NodeID].PeerRole == drbd.RolePrimary {
		return false
	}
	isMissing := func(n Node) bool { return s.Connections[n.NodeID].Connection != drbd.Connected }
	isComplete := !slices.ContainsFunc(p.w.Resource.linkedPeers(), isMissing)
	return (!s.hasPrimary() && !s.InUse()) || (isComplete && p.hasDataWithout(peer.NodeID))
}

// leaveDeletedPath closes the connection that keepEstablishedPaths has chosen. Applying the configuration reopens it.
func (p *planner) leaveDeletedPath() error {
	if n := p.leavesPath; n != nil {
		p.requestAdjust()
		p.addCommand(provider.EffectModify, "disconnect from "+n.Name+" to leave a deleted path",
			"drbdsetup", "disconnect", p.w.Resource.FullName(), strconv.Itoa(n.NodeID))
	}
	return nil
}

// parseEndpoint parses an address as the kernel prints it, such as ipv4:10.0.0.1:7000.
func parseEndpoint(printed string) Endpoint {
	_, address, _ := strings.Cut(printed, ":")
	a, _ := netip.ParseAddrPort(address)
	return Endpoint{Addr: a.Addr(), Port: a.Port()}
}

func (e Endpoint) isReachedAt(at Endpoint) bool {
	return at.Port == e.Port && (at.Addr == e.Addr.Unmap() || at.Addr == e.Outside.Unmap())
}
