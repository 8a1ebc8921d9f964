package health

import (
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// member is a replica together with its reported state.
type member struct {
	*model.Resource
	// status is nil before the first report.
	status *model.ResourceStatus
	online bool
}

// membersOf looks up the replicas of one resource.
func membersOf(w *model.World, definition string) []member {
	var out []member
	for r := range w.Resources.Under(definition) {
		st, _ := w.ResourceStatus.Get(r.Definition, r.Node)
		out = append(out, member{r, st, w.Online(r.Node)})
	}
	return out
}

// allMembers returns the replicas of all resources, keyed by the definition name with the capitalization that
// its first replica uses. Replicas and statuses have the same order, so iterating over both together avoids a
// lookup per replica.
func allMembers(w *model.World) map[string][]member {
	reports := make([]*model.ResourceStatus, 0, w.ResourceStatus.Len())
	for st := range w.ResourceStatus.All {
		reports = append(reports, st)
	}
	all, online := make([]member, 0, w.Resources.Len()), map[string]bool{}
	for r := range w.Resources.All {
		m := member{Resource: r}
		var known bool
		if m.online, known = online[r.Node]; !known {
			m.online = w.Online(r.Node)
			online[r.Node] = m.online
		}
		m.status, reports = nextReport(w, r, reports)
		all = append(all, m)
	}
	out := make(map[string][]member, w.Definitions.Len())
	for len(all) > 0 {
		n := 1
		for n < len(all) &&
			(all[n].Definition == all[0].Definition || strings.EqualFold(all[n].Definition, all[0].Definition)) {
			n++
		}
		out[all[0].Definition], all = all[:n:n], all[n:]
	}
	return out
}

// nextReport returns the status of a replica and the statuses that follow it.
func nextReport(
	w *model.World, r *model.Resource, reports []*model.ResourceStatus,
) (*model.ResourceStatus, []*model.ResourceStatus) {
	if len(reports) > 0 && reports[0].Definition == r.Definition && reports[0].Node == r.Node {
		return reports[0], reports[1:]
	}
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	if !ok {
		return nil, reports
	}
	for i, other := range reports {
		if other == st {
			return st, reports[i+1:]
		}
	}
	return st, reports
}

// Members yields all replicas of the resource, which is faster than looking them up again.
func (h Health) Members(yield func(*model.Resource) bool) {
	for _, m := range h.members {
		if !yield(m.Resource) {
			return
		}
	}
}

// ReplicaStates maps node names to states. It is a list because one map per resource is slow in large clusters.
type ReplicaStates []nodeState

type nodeState struct {
	node  string
	state ReplicaState
}

// Lookup returns the state of the diskful replica on a node, if there is one.
func (s ReplicaStates) Lookup(node string) (state ReplicaState, ok bool) {
	for _, r := range s {
		if r.node == node {
			return r.state, true
		}
	}
	return state, false
}

// On is Lookup without its second result.
func (s ReplicaStates) On(node string) ReplicaState {
	state, _ := s.Lookup(node)
	return state
}

// All yields the nodes and their states.
func (s ReplicaStates) All(yield func(string, ReplicaState) bool) {
	for _, r := range s {
		if !yield(r.node, r.state) {
			return
		}
	}
}
