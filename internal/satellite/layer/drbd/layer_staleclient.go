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
// generation unless it has started one itself (drbd_receiver.c, receive_uuids110). So each disk that sees the takeover
// isolates the former Primary, until the controller has learned that it is no longer one.

// localID stands for the local node among the node IDs of the peers.
const localID = -1

// roleHistory follows the roles in one resource through the events, because a scan can miss a short promotion.
type roleHistory struct {
	primaries map[int]bool
	// lost maps the peers that were Primary when their connection ended to the nodes that may have been Primary beside
	// them, as in a live migration.
	lost map[int]map[int]bool
	// overtaken contains the lost peers after which another node has become Primary.
	overtaken map[int]bool
}

func newRoleHistory() roleHistory {
	return roleHistory{primaries: map[int]bool{}, lost: map[int]map[int]bool{}, overtaken: map[int]bool{}}
}

func (h roleHistory) observe(id int, role string) {
	wasPrimary := h.primaries[id]
	delete(h.primaries, id)
	switch role {
	case drbd.RolePrimary:
		h.forget(id)
		h.primaries[id] = true
		for peer, beside := range h.lost {
			h.overtaken[peer] = h.overtaken[peer] || !beside[id]
		}
	case drbd.RoleSecondary:
		h.forget(id)
		for _, beside := range h.lost {
			delete(beside, id)
		}
	default:
		if wasPrimary {
			beside := maps.Clone(h.primaries)
			for peer := range h.lost {
				beside[peer] = true
			}
			h.lost[id] = beside
		}
	}
}

func (h roleHistory) forget(id int) {
	delete(h.lost, id)
	delete(h.overtaken, id)
}

// observeRoles must be called with mu held.
func (l *Layer) observeRoles(e Event) {
	name, role := e.Fields["name"], e.Fields["role"]
	id, err := strconv.Atoi(e.Fields["peer-node-id"])
	switch {
	case e.Object == "resource" && e.Action == "destroy":
		delete(l.roles, name)
		return
	case e.Object == "resource":
		id = localID
	case e.Object != "connection" || err != nil:
		return
	}
	h, exists := l.roles[name]
	if role == "" || (!exists && role != drbd.RolePrimary) {
		return
	}
	if !exists {
		h = newRoleHistory()
		l.roles[name] = h
	}
	h.observe(id, role)
}

// overtakenPeers returns the node IDs of the peers that were overtaken, and forgets those that are readmitted.
func (l *Layer) overtakenPeers(resource string, readmitted []int) (ids []int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	h := l.roles[resource]
	for _, id := range readmitted {
		h.forget(id)
	}
	for id, isOvertaken := range h.overtaken {
		if isOvertaken {
			ids = append(ids, id)
		}
	}
	return ids
}

// staleClientRecord keeps a peer isolated across restarts of the satellite and of the node.
func staleClientRecord(n Node) []byte {
	return fmt.Appendf(nil, "# Node ID %d is isolated, because another node has taken over from it.\n", n.NodeID)
}

// isolateStaleClients isolates the diskless peers that were overtaken, and returns their records.
func (p *planner) isolateStaleClients(r *Resource) (records []byte) {
	me := p.localNode()
	for _, n := range r.peers() {
		isRecorded := bytes.Contains(p.o.File, staleClientRecord(n))
		isStale := isRecorded || slices.Contains(p.o.OvertakenPeers, n.NodeID)
		if !isStale || !n.Diskless || me.Diskless || slices.Contains(p.w.Readmit, n.NodeID) {
			continue
		}
		var l Link
		if p.o.State != nil {
			l = p.o.State.Connections[n.NodeID]
		}
		if l.Connection == drbd.Connected {
			continue
		}
		// That acts sooner than drbdadm adjust, which also cannot replace several paths while they are connecting.
		if l.Connection != "" && l.Connection != drbd.StandAlone && !isRecorded {
			p.addCommand(provider.EffectModify, "isolate "+n.Name+", from which another node has taken over",
				"drbdsetup", "disconnect", r.FullName(), strconv.Itoa(n.NodeID))
		}
		r.Connections = withIsolatedConnection(r.Connections, me, n, r.connection(me.Name, n.Name))
		records = append(records, staleClientRecord(n)...)
		p.out.StaleClients = append(p.out.StaleClients, n.Name)
		p.out.Warnings = append(p.out.Warnings, fmt.Sprintf("%s is isolated, because another node has taken over "+
			"from it. It connects again when it has told the controller that it is Secondary.", n.Name))
	}
	return records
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
