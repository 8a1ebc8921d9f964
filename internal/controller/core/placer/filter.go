package placer

import (
	"slices"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
)

// evaluate applies the filters to a pool of the requested class (diskful or diskless), in the order that
// LINSTOR users are familiar with. It returns the node index and the first reason to reject the pool. An
// empty code means that the pool is a candidate.
func (w *solver) evaluate(p *Pool) (int32, cause) {
	i := w.nodeIndex(p.Node)
	if i < 0 {
		return -1, cause{code: CodeUnknownNode}
	}
	n, s := w.nodes[i], w.evaluateNode(i)
	if !n.Online {
		return i, cause{code: CodeOffline, observed: n.OfflineReason}
	}
	if !p.Diskless && w.q.MinIOSizeBytes > 0 && minIO(p) > w.q.MinIOSizeBytes {
		return i, cause{code: CodeMinIOSize, want: w.q.MinIOSizeBytes, have: minIO(p)}
	}
	if s.placement != nil {
		return i, *s.placement
	}
	switch {
	case p.NoAutoplace:
		return i, cause{code: CodeAutoplaceTarget, item: "storage pool"}
	case n.NoAutoplace && !w.q.ExplicitNode:
		return i, cause{code: CodeAutoplaceTarget, item: "node or the controller"}
	case s.layers != nil:
		return i, *s.layers
	case !p.Diskless && !n.Providers[p.Kind]:
		return i, cause{code: CodeProvider, item: string(p.Kind), observed: n.UnsupportedReasons[string(p.Kind)]}
	case s.neighbors != nil:
		return i, *s.neighbors
	}
	return i, w.evaluateStorage(p)
}

// evaluateStorage applies the filters that depend only on the pool.
func (w *solver) evaluateStorage(p *Pool) cause {
	if p.Diskless {
		if len(w.q.DisklessPools) > 0 && !containsName(w.q.DisklessPools, p.Name) {
			return cause{code: CodePoolNotListed, item: strings.Join(w.q.DisklessPools, ", ")}
		}
		return cause{}
	}
	if len(w.q.StoragePools) > 0 && !containsName(w.q.StoragePools, p.Name) {
		return cause{code: CodePoolNotListed, item: strings.Join(w.q.StoragePools, ", ")}
	}
	if len(w.q.Providers) > 0 && !slices.Contains(w.q.Providers, p.Kind) {
		return cause{code: CodeKindNotListed, item: string(p.Kind)}
	}
	if y := w.evaluateCapacity(p); y.code != "" {
		return y
	}
	if p.SharedSpace != "" {
		if node, used := w.sharedUsed[p.SharedSpace]; used {
			return cause{code: CodeSharedSpace, item: p.SharedSpace, observed: node}
		}
	}
	if w.familiesOf(p)&w.families == 0 {
		return cause{code: CodeMixing, item: string(p.Kind), observed: w.kinds}
	}
	if p.HasFailingDisk {
		return cause{code: CodeFailingDisk}
	}
	if w.q.WhyNoRoom != nil {
		if reason := w.q.WhyNoRoom(p); reason != "" {
			return cause{code: CodeNoRoomForData, item: reason}
		}
	}
	return cause{}
}

func (w *solver) evaluateCapacity(p *Pool) cause {
	if p.IsFull && w.requiredKiB > 0 {
		return cause{code: CodeFull}
	}
	if !p.CapacityKnown {
		if w.requiredKiB > 0 {
			return cause{code: CodeNoCapacity}
		}
		return cause{}
	}
	if have := UsableKiB(p); have < w.requiredKiB {
		return cause{code: CodeNotEnoughSpace, want: w.requiredKiB, have: have}
	}
	if floor := p.MinThinFree.floorKiB(p.TotalKiB); p.Thin && p.FreeKiB < floor {
		return cause{code: CodeThinFree, want: floor, have: p.FreeKiB}
	}
	return cause{}
}

// familiesOf returns the storage families of a pool's kind, taking into account whether the query and the
// node allow mixing.
func (w *solver) familiesOf(p *Pool) capability.Families {
	mixed := false
	if w.q.AllowMixing {
		i := w.nodeIndex(p.Node)
		mixed = i >= 0 && w.nodes[i].SupportsMixing
	}
	return capability.FamiliesOf(p.Kind, mixed)
}

// evaluateNode applies the node filters and caches the result.
func (w *solver) evaluateNode(i int32) *nodeState {
	s := &w.state[i]
	if s.traits != nil {
		return s
	}
	n := w.nodes[i]
	s.traits = &w.noTraits
	if len(w.keys)+len(w.sameUndecided) > 0 {
		s.traits = &traits{}
	}
	if len(w.keys) > 0 {
		s.values = make([]int32, len(w.keys))
		for k := range w.keys {
			s.values[k] = w.keys[k].valueOf(n)
		}
	}
	s.placement, s.layers = rejectionOrNil(w.evaluatePlacement(n, s)), rejectionOrNil(w.evaluateLayers(n))
	// A node may have many resources, so list them only if the result can matter.
	if n.Online && s.placement == nil && s.layers == nil {
		s.neighbors = rejectionOrNil(w.evaluateNeighbors(n, s))
	}
	for _, key := range w.sameUndecided {
		// The length prefix keeps the key unambiguous regardless of the values.
		v := n.Props[key]
		s.same += strconv.Itoa(len(v)) + ":" + v
	}
	return s
}

// rejectionOrNil returns a pointer to a copy of y, or nil if y is empty. Most nodes are not rejected and need
// no allocation.
func rejectionOrNil(y cause) *cause {
	if y.code == "" {
		return nil
	}
	copied := y
	return &copied
}

// evaluatePlacement applies the filters on the node's lifecycle state and location.
func (w *solver) evaluatePlacement(n *Node, s *nodeState) cause {
	switch {
	case n.Deleting:
		return cause{code: CodeDeleting}
	case n.Evacuating:
		return cause{code: CodeEvacuating}
	case n.Maintenance:
		return cause{code: CodeMaintenance}
	case n.Evicted:
		return cause{code: CodeEvicted}
	case w.allowedNodes != nil && !w.allowedNodes[fold(n.Name)]:
		return cause{code: CodeNotListed, item: strings.Join(w.q.NodeNames, ", ")}
	}
	for _, r := range w.same {
		if v, ok := n.Props[r.Key]; !ok || v != r.Value {
			return cause{code: CodeReplicasOnSame, item: r.String(), observed: propText(r.Key, v, ok)}
		}
	}
	for _, key := range w.sameUndecided {
		if _, ok := n.Props[key]; !ok {
			return cause{code: CodeReplicasOnSame, item: key, observed: propText(key, "", false)}
		}
	}
	for _, r := range w.forbidden {
		if v, ok := n.Props[r.Key]; ok && v == r.Value {
			return cause{code: CodeForbiddenValue, item: r.String()}
		}
	}
	for k := range w.keys {
		d := &w.keys[k]
		if used := d.used[s.values[k]]; used >= d.limit && w.occupant(s) == "" {
			v, ok := n.Props[d.key]
			return cause{code: CodeReplicasOnDifferent, item: d.key, observed: propText(d.key, v, ok),
				want: int64(d.limit), have: int64(used)}
		}
	}
	return cause{}
}

func propText(key, value string, ok bool) string {
	if !ok {
		return "no property " + key
	}
	return key + "=" + value
}

// evaluateLayers rejects a node that does not support a required layer.
func (w *solver) evaluateLayers(n *Node) cause {
	for _, l := range neededLayers(w.q) {
		if !n.Layers[l] {
			return cause{code: CodeLayer, item: string(l), observed: n.UnsupportedReasons[string(l)]}
		}
	}
	return cause{}
}

// neededLayers returns the part of the stack that runs on the node: the layers below the network for an NVMe
// target, the layers above it for an NVMe initiator, and only the layers that need no disk for a diskless
// replica.
func neededLayers(q *Query) []v1.LayerType {
	stack := q.LayerStack
	at := slices.Index(stack, v1.LayerTypeNvme)
	switch {
	case !q.Diskless && at >= 0:
		return stack[at:]
	case q.Diskless && at >= 0:
		return stack[:at+1]
	case q.Diskless:
		return stack[:slices.Index(stack, v1.LayerTypeDrbd)+1]
	}
	return stack
}

// evaluateNeighbors applies the filters on the resources that are already on the node.
func (w *solver) evaluateNeighbors(n *Node, s *nodeState) cause {
	if kind := w.occupant(s); kind != "" {
		return cause{code: CodeAlreadyHasReplica, item: kind}
	}
	if name, ok := w.conflictingResource(n); ok {
		return cause{code: CodeDoNotPlaceWith, item: name}
	}
	if reason, ok := w.q.Veto[n.Name]; ok {
		return cause{code: CodeRequirementNotMet, observed: reason}
	}
	return cause{}
}

// occupant returns the kind of the existing replica that prevents a new replica on the node, or "". A
// diskless replica can get a disk, and a tiebreaker can become an ordinary replica.
func (w *solver) occupant(s *nodeState) string {
	r := s.replica
	switch {
	case r == nil:
		return ""
	case r.Deleting:
		return "deleting"
	case !r.Diskless:
		return "diskful"
	case w.q.Diskless && !r.Tiebreaker:
		return "diskless"
	}
	return ""
}

// conflictingResource returns a resource on the node with which the new replica must not be placed. The
// resource being placed never conflicts with itself, because its diskless replica may get a disk.
func (w *solver) conflictingResource(n *Node) (string, bool) {
	for _, name := range w.q.NotWith {
		if strings.EqualFold(name, w.q.Resource) || !w.q.isOnNode(n.Name, name) {
			continue
		}
		return name, true
	}
	if w.q.NotWithRegex == nil || w.q.Resources == nil {
		return "", false
	}
	first, found := "", false
	for name := range w.q.Resources(n.Name) {
		if strings.EqualFold(name, w.q.Resource) || !w.q.NotWithRegex.MatchString(name) {
			continue
		}
		// The result must not depend on the order of the resources.
		if !found || compareNames(name, first) < 0 {
			first, found = name, true
		}
	}
	return first, found
}

func (q *Query) isOnNode(node, resource string) bool {
	switch {
	case q.HasResource != nil:
		return q.HasResource(node, resource)
	case q.Resources != nil:
		for r := range q.Resources(node) {
			if strings.EqualFold(r, resource) {
				return true
			}
		}
	}
	return false
}

func minIO(p *Pool) int64 {
	if p.MinIOSizeBytes <= 0 {
		return 512
	}
	return p.MinIOSizeBytes
}
