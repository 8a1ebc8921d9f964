package drbd

import (
	"context"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// localID stands for the local node among the node IDs of the peers.
const localID = -1

// roleHistory follows the roles in one resource through the events, because a scan can miss a short promotion. It finds
// the takeovers for isolateAfterTakeover.
type roleHistory struct {
	primaries map[int]bool
	// lost maps the peers that were Primary when their connection ended to the nodes that may have been Primary beside
	// them, as in a live migration.
	lost map[int]map[int]bool
	// overtaken contains the lost peers after which another node has become Primary.
	overtaken map[int]bool
	// names tells a peer that returns, as after a canceled deletion, from another one that reuses its node ID.
	names map[int]string
}

func newRoleHistory() roleHistory {
	return roleHistory{primaries: map[int]bool{}, lost: map[int]map[int]bool{}, overtaken: map[int]bool{},
		names: map[int]string{}}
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
	h.rename(id, e.Fields["conn-name"])
	h.observe(id, role)
}

// rename forgets a peer if its node ID now belongs to another name.
func (h roleHistory) rename(id int, name string) {
	if name == "" {
		return
	}
	if old := h.names[id]; old != "" && old != name {
		h.forget(id)
	}
	h.names[id] = name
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

func (l *Layer) lostPrimaries(resource string) []int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Sorted(maps.Keys(l.roles[resource].lost))
}

// roleMessage matches a change of the local role, or of that of the named peer. A refused change starts with "Failed:".
var roleMessage = regexp.MustCompile(`^(?: ([^ :]+))?: (?:conn\([^)]*\) )?(?:role|peer)\( (\w+) -> (\w+) \)`)

// loggedRoles returns the history of a resource according to the kernel log.
func loggedRoles(log string, s State) roleHistory {
	ids := map[string]int{"": localID}
	for id, l := range s.Connections {
		if l.Name != "" {
			ids[l.Name] = id
		}
	}
	h := newRoleHistory()
	for line := range strings.Lines(log) {
		_, text, _ := strings.Cut(line, "] drbd "+s.Name)
		if strings.HasPrefix(text, ": Starting worker thread") {
			h = newRoleHistory() // the resource has been created again
		}
		m := roleMessage.FindStringSubmatch(text)
		if m == nil {
			continue
		}
		if id, isKnown := ids[m[1]]; isKnown {
			h.observe(id, m[2]) // earlier messages may have been overwritten
			h.observe(id, m[3])
		}
	}
	return h
}

// addLosses adds the lost Primaries of an older history, unless they are connected again.
func (h roleHistory) addLosses(older roleHistory, s State) {
	for id, beside := range older.lost {
		if h.primaries[id] || s.Connections[id].Connection == drbd.Connected {
			continue
		}
		h.names[id] = s.Connections[id].Name
		h.lost[id], h.overtaken[id] = beside, h.overtaken[id] || older.overtaken[id]
		for primary := range h.primaries {
			h.overtaken[id] = h.overtaken[id] || !beside[primary]
		}
	}
}

// replayRoles finds the takeovers that happened while no events were received, as during a restart of the satellite.
// If the log cannot be read, the next scan tries again.
func (l *Layer) replayRoles(ctx context.Context, host hostio.Host, states map[string]State) {
	l.mu.Lock()
	isDone := l.hasReplayedRoles
	l.hasReplayedRoles = true
	l.mu.Unlock()
	if isDone {
		return
	}
	states = maps.Clone(states)
	maps.DeleteFunc(states, func(_ string, s State) bool { return !s.hasMissingPeer() })
	if len(states) == 0 {
		return
	}
	log, err := kernelLog(ctx, host)
	logged := map[string]roleHistory{}
	for name, s := range states {
		logged[name] = loggedRoles(log, s)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		l.hasReplayedRoles = false
		return
	}
	for name, older := range logged {
		if _, exists := l.roles[name]; !exists {
			l.roles[name] = newRoleHistory()
		}
		l.roles[name].addLosses(older, states[name])
	}
}

func (s State) hasMissingPeer() bool {
	for _, l := range s.Connections {
		if l.Connection != drbd.Connected {
			return true
		}
	}
	return false
}
