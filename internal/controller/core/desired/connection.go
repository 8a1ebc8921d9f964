package desired

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Property keys that configure the network between replicas.
const (
	keyNic         = "PrefNic"
	keySite        = "Site"
	pathsNamespace = "Paths/"

	// KeyOutsideAddress names the interface at which peers reach a node.
	KeyOutsideAddress = "Linstor/Drbd/OutsideAddress"
	// KeyProxy sends the traffic between sites through DRBD Proxy.
	KeyProxy = "DrbdProxy/AutoEnable"

	defaultInterface = "default"
)

// address returns the address on which the replica's node listens, and the outside address at which peers
// reach it if that differs.
func (m *replica) address() (inside, outside string) {
	nic, ok := m.nic(keyNic)
	if !ok {
		nic, ok = m.node.Interface(defaultInterface)
	}
	if !ok && len(m.node.Interfaces) > 0 {
		nic = m.node.Interfaces[0]
	}
	inside = nic.Address
	if out, ok := m.nic(KeyOutsideAddress); ok && out.Address != inside {
		outside = out.Address
	}
	return inside, outside
}

// nic returns the interface that a property selects. It skips values that name an interface that this node
// does not have.
func (m *replica) nic(key string) (model.NetInterface, bool) {
	for _, l := range m.props.PoolAndResourceOptions() {
		if name, ok := l.Props[key]; ok {
			if nic, found := m.node.Interface(name); found {
				return nic, true
			}
		}
	}
	return model.NetInterface{}, false
}

// connection returns the settings that are specific to the connection between two replicas, and whether there
// are any.
func (s *scope) connection(a, b *replica) (link.DRBDConnection, bool) {
	if compareNames(a.r.Node, b.r.Node) > 0 {
		a, b = b, a
	}
	nameA, nameB := a.name(), b.name()
	in, proxied := *a.props, s.needsSiteProxy(a, b)
	if c, ok := s.w.ResourceConns.Get(s.d.Name, a.r.Node, b.r.Node); ok {
		in.ResourceConnection = prop.Level{Class: prop.ResourceConnection, Name: nameA + ", " + nameB, Props: c.Props}
		proxied = proxied || c.Proxy
	}
	if c, ok := s.w.NodeConns.Get(a.r.Node, b.r.Node); ok {
		in.NodeConnection = prop.Level{Class: prop.NodeConnection, Name: nameA + ", " + nameB, Props: c.Props}
	}
	levels := in.ConnectionOptions()
	if s.allowsMigration(a, b) {
		levels = append([]prop.Level{{Class: prop.ResourceConnection, Name: "live migration", Props: map[string]string{
			"DrbdOptions/Net/allow-two-primaries": "yes",
			// DRBD requires protocol C for two Primaries, and that protocol allows no other congestion policy.
			"DrbdOptions/Net/protocol": "C", "DrbdOptions/Net/on-congestion": "block",
		}}}, levels...)
	}
	if s.isMoveTarget(a) || s.isMoveTarget(b) {
		if rate, ok := prop.Get(prop.KeyMoveMaxRate, s.shared...); ok {
			levels = append([]prop.Level{{Class: prop.ResourceConnection, Name: "move",
				Props: map[string]string{"DrbdOptions/PeerDevice/c-max-rate": rate}}}, levels...)
		}
	}
	out := link.DRBDConnection{
		A: nameA, B: nameB, Proxy: proxied,
		Net:        options("DrbdOptions/Net/", levels, prop.ResourceConnection, prop.NodeConnection),
		PeerDevice: options("DrbdOptions/PeerDevice/", levels),
		Volumes:    s.peerVolumes(a, b),
	}
	for _, l := range in.PathOptions() {
		if out.Paths == nil {
			out.Paths = paths(a, b, l.Props)
		}
	}
	hasOptions := out.Net != nil || out.PeerDevice != nil || out.Volumes != nil
	return out, hasOptions || out.Paths != nil || out.Proxy
}

// maxConnectionPingTimeout returns link.DRBD.MaxConnectionPingTimeoutTenths.
func (s *scope) maxConnectionPingTimeout() (tenths int) {
	if s.w.ResourceConns.Len() == 0 && s.w.NodeConns.Len() == 0 {
		return 0
	}
	for a := range s.w.Resources.Under(s.d.Name) {
		for b := range s.w.Resources.Under(s.d.Name) {
			isOfDisk := a != b && !membership.IsFullyDiskless(a)
			if isOfDisk && membership.IsInPeerConfig(a) && membership.IsInPeerConfig(b) {
				tenths = max(tenths, s.ownPingTimeout(a, b))
			}
		}
	}
	return tenths
}

// ownPingTimeout returns the ping-timeout of a connection in tenths of a second, or 0 if it is that of the resource.
func (s *scope) ownPingTimeout(a, b *model.Resource) int {
	_, hasResourceConn := s.w.ResourceConns.Get(s.d.Name, a.Node, b.Node)
	_, hasNodeConn := s.w.NodeConns.Get(a.Node, b.Node)
	if !hasResourceConn && !hasNodeConn {
		return 0
	}
	c, _ := s.connection(s.replica(a), s.replica(b))
	for _, o := range c.Net {
		if tenths, err := strconv.Atoi(o.Value); o.Name == "ping-timeout" && err == nil {
			return tenths
		}
	}
	return 0
}

func (m *replica) name() string {
	if m.node != nil {
		return m.node.Name
	}
	return m.r.Node
}

// needsSiteProxy reports whether traffic between two nodes goes through DRBD Proxy because they are at
// different sites.
func (s *scope) needsSiteProxy(a, b *replica) bool {
	if a.node == nil || b.node == nil {
		return false
	}
	siteA, siteB := a.node.Props[keySite], b.node.Props[keySite]
	if siteA == "" || siteB == "" || siteA == siteB {
		return false
	}
	return prop.Bool(KeyProxy, false, a.props.NodeOptions()...) && prop.Bool(KeyProxy, false, b.props.NodeOptions()...)
}

// paths returns the network paths that the Paths/NAME/NODE properties describe. It omits a path that is
// missing an end or names a nonexistent interface.
func paths(a, b *replica, props map[string]string) []link.DRBDPath {
	if a.node == nil || b.node == nil {
		return nil
	}
	ends := map[string][2]string{}
	for key, nic := range props {
		rest, ok := strings.CutPrefix(key, pathsNamespace)
		name, node, both := strings.Cut(rest, "/")
		if !ok || !both {
			continue
		}
		e := ends[name]
		switch model.Key(node) {
		case model.Key(a.node.Name):
			e[0] = nic
		case model.Key(b.node.Name):
			e[1] = nic
		}
		ends[name] = e
	}
	var out []link.DRBDPath
	for _, name := range slices.Sorted(maps.Keys(ends)) {
		nicA, okA := a.node.Interface(ends[name][0])
		nicB, okB := b.node.Interface(ends[name][1])
		if okA && okB {
			out = append(out, link.DRBDPath{
				Name:     name,
				AddressA: nicA.Address,
				PortA:    a.port(),
				AddressB: nicB.Address,
				PortB:    b.port(),
			})
		}
	}
	return out
}

// isolatedConnection returns c with a single path to an unreachable address. The peer remains configured, so
// that DRBD keeps tracking the blocks that the peer misses; on a new disk, DRBD does that only for configured
// peers.
func isolatedConnection(c link.DRBDConnection, local, peer *replica) link.DRBDConnection {
	p := link.DRBDPath{Name: drbd.PlaceholderPath, AddressA: drbd.PlaceholderLocalAddress, PortA: local.port(),
		AddressB: drbd.PlaceholderPeerAddress(peer.r.DRBD.NodeID, local.port()), PortB: drbd.PlaceholderPort}
	if c.A != local.name() {
		p.AddressA, p.PortA, p.AddressB, p.PortB = p.AddressB, p.PortB, p.AddressA, p.PortA
	}
	c.Paths, c.Proxy = []link.DRBDPath{p}, false
	return c
}

func (m *replica) port() int {
	if m.r.DRBD == nil || len(m.r.DRBD.Ports) == 0 {
		return 0
	}
	return m.r.DRBD.Ports[0]
}

// allowsMigration reports whether a connection must allow two Primaries for a live migration. Two diskless nodes
// are not connected to each other, so their other connections must allow it.
func (s *scope) allowsMigration(a, b *replica) bool {
	m := s.w.LiveMigration(s.d.Name)
	if m == nil {
		return false
	}
	isDiskless := func(node string) bool {
		r, ok := s.w.Resources.Get(s.d.Name, node)
		return ok && r.Diskless != model.Diskful
	}
	c, _ := s.w.ResourceConns.Get(s.d.Name, a.r.Node, b.r.Node)
	return c == m || (isDiskless(m.A) && isDiskless(m.B))
}

// isMoveTarget reports whether a replica receives its data as part of a move or an evacuation.
func (s *scope) isMoveTarget(m *replica) bool {
	return m.r.Props[model.KeyMigrateFrom] != "" || s.d.RunningMove().To.Node == m.r.Node
}
