package drbd

import (
	"bytes"
	"fmt"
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

// takeoverRecord keeps a peer isolated across restarts of the satellite and of the node.
func takeoverRecord(n Node) []byte {
	if n.Diskless {
		return fmt.Appendf(nil, "# Node ID %d is isolated, because another node has taken over from it.\n", n.NodeID)
	}
	return fmt.Appendf(nil, "# Node ID %d is isolated, because it has missed a takeover.\n", n.NodeID)
}

// isolateAfterTakeover isolates the diskless peers that were overtaken and the disks that have missed it, and returns
// their records.
func (p *planner) isolateAfterTakeover(r *Resource) (records []byte) {
	me := p.localNode()
	isNewTakeover := slices.ContainsFunc(r.linkedPeers(), func(n Node) bool {
		return n.Diskless && slices.Contains(p.o.OvertakenPeers, n.NodeID) && !p.hasTakeoverRecord(n) &&
			p.linkTo(n).Connection != drbd.Connected
	})
	for _, n := range r.linkedPeers() {
		if !p.mustIsolate(n, isNewTakeover) {
			continue
		}
		// That acts sooner than drbdadm adjust, which also cannot replace several paths while they are connecting. A
		// Primary would not agree to lose its last disk.
		state := p.linkTo(n).Connection
		isOpen := state == drbd.Connected || (state != "" && state != drbd.StandAlone && !p.hasTakeoverRecord(n))
		if isOpen {
			p.addCommand(provider.EffectModify, "isolate "+n.Name+", which has missed a takeover",
				"drbdsetup", "disconnect", "--force", r.FullName(), strconv.Itoa(n.NodeID))
		}
		r.Connections = withIsolatedConnection(r.Connections, me, n, r.connection(me.Name, n.Name))
		records = append(records, takeoverRecord(n)...)
		p.reportIsolation(n)
	}
	return records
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

func (p *planner) hasTakeoverRecord(n Node) bool { return bytes.Contains(p.o.File, takeoverRecord(n)) }

// linkTo returns the zero value if the kernel has no connection for a peer.
func (p *planner) linkTo(n Node) Link {
	if p.o.State == nil {
		return Link{}
	}
	return p.o.State.Connections[n.NodeID]
}

func (p *planner) reportIsolation(n Node) {
	if n.Diskless {
		p.out.StaleClients = append(p.out.StaleClients, n.Name)
		p.out.Warnings = append(p.out.Warnings, n.Name+" is isolated, because another node has taken over from it. "+
			"It connects again when it has told the controller that it is Secondary.")
		return
	}
	p.out.CutOffDisks = append(p.out.CutOffDisks, n.Name)
	p.out.Warnings = append(p.out.Warnings, n.Name+" is isolated, because it has missed a takeover from a diskless "+
		"node. It connects again when its satellite has reached the controller.")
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
