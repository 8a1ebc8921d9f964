package alerts

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// withoutGoodCopy returns the state of a resource of which no replica is known to be good. It is
// unreachable only if there is evidence: a stopped satellite does not stop I/O, and neither does a
// change that a satellite has failed to apply.
func withoutGoodCopy(h Health) State {
	state := StateUnreachable
	for _, m := range h.members {
		switch c := h.Copies[m.Node]; {
		case c == CopyFailed && m.hasData():
			return StateDegraded
		case c == CopySilent && !seenDown(h.members, m.Node), c == CopyAwaited:
			state = StateUnknown
		}
	}
	return state
}

// hasData reports whether a replica's last report shows a device with good data.
func (m member) hasData() bool {
	return slices.ContainsFunc(m.status.Volumes, func(v model.VolumeStatus) bool {
		if m.DRBD != nil {
			return v.DiskState == drbd.DiskUpToDate
		}
		own, _ := m.Volume(v.Number)
		return own.Created && v.DevicePath != ""
	})
}

// seenDown reports whether an online node has a DRBD link to a node. The caller knows that no link
// shows good data there, so that the link is evidence that the node does not provide any.
func seenDown(members []member, node string) bool {
	return slices.ContainsFunc(members, func(m member) bool {
		_, ok := m.linkState(node)
		return ok
	})
}

// linkState returns the state of the DRBD connection to a peer, if the node is online and has one.
func (m member) linkState(peer string) (state string, ok bool) {
	if !m.reports() {
		return "", false
	}
	for i := range m.status.DRBD.Links {
		if l := &m.status.DRBD.Links[i]; l.Peer == peer || model.Key(l.Peer) == model.Key(peer) {
			return l.State, true
		}
	}
	return "", false
}

// reports reports whether a replica is active and its node currently reports DRBD's state.
func (m member) reports() bool {
	return m.online && m.Deleting == nil && !m.Inactive && m.status != nil && m.status.DRBD != nil
}

// blockedBy returns DRBD's reasons for suspending or failing I/O on a node.
func (m member) blockedBy() []string {
	reasons := m.status.DRBD.Suspended
	noQuorum := slices.ContainsFunc(m.status.Volumes, func(v model.VolumeStatus) bool {
		return v.DRBD != nil && v.DRBD.Quorum != nil && !*v.DRBD.Quorum
	})
	if noQuorum && !slices.Contains(reasons, "quorum") {
		return append(slices.Clone(reasons), "quorum")
	}
	return reasons
}

// blocked returns the nodes on which suspended or failing I/O affects users: the nodes that use the
// resource, or all of them if no node can write. A Secondary that is still connecting has no quorum
// either, and a snapshot suspends I/O on purpose.
func blocked(w *model.World, d *model.Definition, h Health) []string {
	var all, inUse []string
	writable := false
	for _, m := range h.members {
		if !m.reports() {
			continue
		}
		reasons := m.blockedBy()
		if len(reasons) == 0 || slices.Equal(reasons, []string{"user"}) && takingSnapshot(w, d) {
			writable = true
			continue
		}
		all = append(all, m.Node)
		if m.status.InUse != nil && *m.status.InUse || slices.Contains(reasons, "user") {
			inUse = append(inUse, m.Node)
		}
	}
	if writable || !slices.ContainsFunc(h.members, member.linkOverdue) {
		return inUse
	}
	return all
}

// linkOverdue reports whether an online replica has been disconnected from a peer for too long.
func (m member) linkOverdue() bool { return m.reports() && m.status.LinkDownOverdue }

func takingSnapshot(w *model.World, d *model.Definition) bool {
	for s := range w.Snapshots.Under(d.Name) {
		if s.Group != "" {
			return true
		}
	}
	return false
}

// disconnected returns the online nodes that have no connection to an online peer. Offline nodes and
// connections that DRBD has given up have their own alerts.
func disconnected(h Health) (nodes []string) {
	for _, m := range h.members {
		if !m.linkOverdue() {
			continue
		}
		for i := range m.status.DRBD.Links {
			l := &m.status.DRBD.Links[i]
			if l.State == drbd.Connected || l.State == drbd.StandAlone {
				continue
			}
			peer := func(o member) bool { return model.Key(o.Node) == model.Key(l.Peer) && o.linkOverdue() }
			if slices.ContainsFunc(h.members, peer) {
				nodes = append(nodes, m.Node)
				break
			}
		}
	}
	return nodes
}
