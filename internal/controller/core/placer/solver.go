package placer

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/shared/capability"
)

// solver holds a query together with the data that is looked up repeatedly.
type solver struct {
	q      *Query
	nodes  []*Node
	byName map[string]int32
	state  []nodeState
	// noTraits is shared by all nodes if no constraint refers to node properties.
	noTraits traits
	// lastName and lastAt cache the most recent result of nodeIndex, because pools arrive sorted by node.
	lastName string
	lastAt   int32

	allowedNodes  map[string]bool
	same          []PropConstraint // values that nodes must have
	sameUndecided []string         // keys whose value the chosen nodes must share
	forbidden     []PropConstraint
	keys          []limitedKey
	sharedUsed    map[string]string   // shared space → node that uses it
	families      capability.Families // families compatible with the deployed replicas
	kinds         string              // deployed kinds, for messages
	requiredKiB   int64
}

// nodeState caches the filter results for a node. The filters run on first use.
type nodeState struct {
	placement *cause // result of evaluatePlacement
	layers    *cause // result of evaluateLayers
	neighbors *cause // result of evaluateNeighbors; nil if the node passed
	*traits          // nil before the first use
	replica   *Replica
}

// traits holds a node's values for the properties that the query's constraints refer to.
type traits struct {
	same   string
	values []int32 // value ID per limitedKey
}

// limitedKey is a node property for which the number of replicas per value is limited.
type limitedKey struct {
	key   string
	limit int
	ids   map[string]int32
	names []string
	used  []int // deployed replicas per value
}

func newSolver(nodes []*Node, q *Query) *solver {
	w := &solver{
		q:           q,
		nodes:       nodes,
		state:       make([]nodeState, len(nodes)),
		families:    capability.AllFamilies(),
		lastAt:      -1,
		requiredKiB: q.requiredKiB(),
	}
	if len(q.NodeNames) > 0 {
		w.allowedNodes = make(map[string]bool, len(q.NodeNames))
		for _, n := range q.NodeNames {
			w.allowedNodes[fold(n)] = true
		}
	}
	return w
}

// nodeIndex returns the index of a node, or -1 if the node is unknown.
func (w *solver) nodeIndex(name string) int32 {
	if name == w.lastName {
		return w.lastAt
	}
	if next := w.lastAt + 1; int(next) < len(w.nodes) && w.nodes[next].Name == name {
		w.lastName, w.lastAt = name, next
		return next
	}
	at, ok := w.indexByName()[fold(name)]
	if !ok {
		at = -1
	}
	w.lastName, w.lastAt = name, at
	return at
}

// indexByName returns the node indexes by name. It is built lazily, because it is not needed if nodes and
// pools arrive in the same order, as they usually do.
func (w *solver) indexByName() map[string]int32 {
	if w.byName == nil {
		w.byName = make(map[string]int32, len(w.nodes))
		for i := range w.nodes {
			w.byName[fold(w.nodes[i].Name)] = int32(i)
		}
	}
	return w.byName
}

// prepare parses the constraints and records the deployed replicas, which must be sorted by node.
func (w *solver) prepare(deployed []Replica) error {
	if err := w.prepareDifferent(); err != nil {
		return err
	}
	rules, err := parseConstraints("replicas_on_same", w.q.ReplicasOnSame)
	if err != nil {
		return err
	}
	for i := range deployed {
		w.addDeployed(&deployed[i])
	}
	for _, r := range rules {
		if r.HasValue {
			w.same = append(w.same, r)
			continue
		}
		if err := w.decideSame(r, deployed); err != nil {
			return err
		}
	}
	return nil
}

// addDeployed records the constraints that a deployed replica imposes on new replicas.
func (w *solver) addDeployed(r *Replica) {
	i := w.nodeIndex(r.Node)
	known := i >= 0
	if known {
		w.state[i].replica = r
	}
	if (!r.Diskless && !r.Deleting) || r.Leaving {
		mixes := w.q.AllowMixing && known && w.nodes[i].SupportsMixing
		w.families &= capability.FamiliesOf(r.Kind, mixes)
		for _, k := range r.OtherKinds {
			w.families &= capability.FamiliesOf(k, mixes)
		}
	}
	if !r.Diskless && !r.Deleting {
		if r.SharedSpace != "" {
			if w.sharedUsed == nil {
				w.sharedUsed = map[string]string{}
			}
			w.sharedUsed[r.SharedSpace] = r.Node
		}
		w.addKind(string(r.Kind) + " on node " + r.Node)
		for _, k := range r.OtherKinds {
			w.addKind(string(k) + " on node " + r.Node)
		}
	}
	if known && w.constrainsPlacement(r) {
		for k := range w.keys {
			w.keys[k].used[w.keys[k].valueOf(w.nodes[i])]++
		}
	}
}

func (w *solver) addKind(text string) {
	if w.kinds != "" {
		w.kinds += ", "
	}
	w.kinds += text
}

// sortedPools returns the pools sorted by node and name. Callers usually pass them in that order.
func sortedPools(pools []*Pool) []*Pool {
	if slices.IsSortedFunc(pools, comparePools) {
		return pools
	}
	return slices.SortedFunc(slices.Values(pools), comparePools)
}

func comparePools(a, b *Pool) int {
	if a.Node != b.Node {
		return compareNames(a.Node, b.Node)
	}
	return compareNames(a.Name, b.Name)
}

// sortedReplicas returns a copy of the replicas, sorted by node.
func sortedReplicas(deployed []Replica) []Replica {
	out := slices.Clone(deployed)
	slices.SortStableFunc(out, func(a, b Replica) int {
		if a.Node != b.Node {
			return compareNames(a.Node, b.Node)
		}
		return compareNames(a.Pool, b.Pool)
	})
	return out
}

func sortNames(names []string) { slices.SortFunc(names, compareNames) }
