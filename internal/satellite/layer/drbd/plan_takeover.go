package drbd

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// A diskless Primary that was cut off must not return after another node has taken over, or it resumes its writes on
// top of the newer data. DRBD 9.3.5 and older often miss that. A disk starts no new generation for a diskless peer that
// was added later or has been absent before (drbd_main.c, rotate_current_into_bitmap), and the Primary ignores a new
// generation or even adopts it (drbd_receiver.c, receive_uuids110 and receive_current_uuid). So each node that sees the
// takeover isolates the former Primary, until the controller has learned that it is no longer one.
//
// A disk that was cut off together with it has seen nothing, and would fetch the newer data for it. Such disks are
// isolated too, until the controller has had them isolate the former Primary.

// clientRecord and diskRecord keep a peer isolated across restarts of the satellite and of the node.
func clientRecord(n Node) []byte {
	return fmt.Appendf(nil, "# Node ID %d is isolated, because another node has taken over from it.\n", n.NodeID)
}

func diskRecord(n Node) []byte {
	return fmt.Appendf(nil, "# Node ID %d is isolated, because it has missed a takeover.\n", n.NodeID)
}

func (p *planner) hasTakeoverRecord(n Node) bool {
	return bytes.Contains(p.o.File, clientRecord(n)) || bytes.Contains(p.o.File, diskRecord(n))
}

// isolateAfterTakeover isolates the diskless peers that were overtaken and the disks that have missed it, and returns
// their records.
func (p *planner) isolateAfterTakeover(r *Resource) (records []byte) {
	p.disconnectRemovedPrimaries()
	me, isNewTakeover := p.localNode(), p.isNewTakeover()
	for _, n := range r.linkedPeers() {
		if !p.mustIsolate(n, isNewTakeover) {
			continue
		}
		// That acts sooner than drbdadm adjust, which also cannot replace several paths while they are connecting.
		state := p.linkTo(n).Connection
		mayConnect := state != "" && state != drbd.StandAlone && !p.hasTakeoverRecord(n)
		if state == drbd.Connected || mayConnect {
			p.forceDisconnect(n.NodeID, "isolate "+n.Name+", which has missed a takeover")
		}
		r.Connections = withIsolatedConnection(r.Connections, me, n, r.connection(me.Name, n.Name))
		records = append(records, p.recordIsolation(n)...)
	}
	return records
}

// isNewTakeover reports whether a diskless Primary has just been overtaken. Its removal from the resource counts too,
// because a platform detaches a lost node before it starts the application elsewhere.
func (p *planner) isNewTakeover() bool {
	isLost := func(id int) bool { return slices.Contains(p.o.LostPrimaries, id) }
	return slices.ContainsFunc(p.removedClients(), isLost) ||
		slices.ContainsFunc(p.w.Resource.linkedPeers(), func(n Node) bool {
			isOvertaken := n.Diskless && slices.Contains(p.o.OvertakenPeers, n.NodeID)
			return isOvertaken && !p.hasTakeoverRecord(n) && p.linkTo(n).Connection != drbd.Connected
		})
}

// removedClients returns the node IDs of the diskless peers that only the kernel still has.
func (p *planner) removedClients() (ids []int) {
	if p.o.State == nil {
		return nil
	}
	for id, l := range p.o.State.Connections {
		isMember := slices.ContainsFunc(p.w.Resource.Nodes, func(n Node) bool { return n.NodeID == id })
		isClient := slices.ContainsFunc(slices.Collect(maps.Values(l.Volumes)),
			func(v PeerDevice) bool { return v.Client == drbd.Yes })
		if isClient && !isMember {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// disconnectRemovedPrimaries lets a disk that was cut off leave a Primary that has been removed meanwhile.
func (p *planner) disconnectRemovedPrimaries() {
	for _, id := range p.removedClients() {
		if l := p.o.State.Connections[id]; l.PeerRole == drbd.RolePrimary && !p.o.State.hasQuorum() {
			p.forceDisconnect(id, "disconnect from the removed Primary "+l.Name)
		}
	}
}

// forceDisconnect does not ask the peer, because a Primary would not agree to lose its last disk.
func (p *planner) forceDisconnect(id int, why string) {
	p.addCommand(provider.EffectModify, why,
		"drbdsetup", "disconnect", "--force", p.w.Resource.FullName(), strconv.Itoa(id))
}

func (p *planner) mustIsolate(n Node, isNewTakeover bool) bool {
	isKnown := p.hasTakeoverRecord(n) || slices.Contains(p.w.Isolate, n.NodeID)
	switch {
	case slices.Contains(p.w.Readmit, n.NodeID):
		return false
	case p.linkTo(n).Connection == drbd.Connected:
		return isKnown && !p.o.State.hasQuorum() // with quorum, this is not the side that was cut off
	case n.Diskless:
		return isKnown || slices.Contains(p.o.OvertakenPeers, n.NodeID)
	}
	return isKnown || isNewTakeover
}

// linkTo returns the zero value if the kernel has no connection for a peer.
func (p *planner) linkTo(n Node) Link {
	if p.o.State == nil {
		return Link{}
	}
	return p.o.State.Connections[n.NodeID]
}

// recordIsolation reports an isolation, and returns its record. A former Primary stays one if it gets a disk.
func (p *planner) recordIsolation(n Node) []byte {
	if n.Diskless || bytes.Contains(p.o.File, clientRecord(n)) {
		p.out.StaleClients = append(p.out.StaleClients, n.Name)
		p.out.Warnings = append(p.out.Warnings, n.Name+" is isolated, because another node has taken over from it. "+
			"It connects again when it has told the controller that it is Secondary.")
		return clientRecord(n)
	}
	p.out.CutOffDisks = append(p.out.CutOffDisks, n.Name)
	p.out.Warnings = append(p.out.Warnings, n.Name+" is isolated, because it has missed a takeover from a diskless "+
		"node. It connects again when its satellite has reached the controller.")
	return diskRecord(n)
}

// demoteStaleClient carries out on-suspended-primary-outdated=force-secondary. DRBD does so only in a handshake, which
// the isolation prevents.
func (p *planner) demoteStaleClient() error {
	s := p.o.State
	isRequested := slices.ContainsFunc(p.w.Resource.Options, func(o Option) bool {
		return o.Name == "on-suspended-primary-outdated" && o.Value == "force-secondary"
	})
	if p.w.IsOvertaken && isRequested && s != nil && (s.Suspended.Quorum || s.Suspended.NoData) {
		p.giveUpRole()
	}
	return nil
}
