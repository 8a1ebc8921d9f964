package placement

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/mixing"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placer"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// KeyAutoplaceTarget is the property that excludes a node or a pool from automatic placement if it is false.
const KeyAutoplaceTarget = "AutoplaceTarget"

// Nodes returns the placer's view of the nodes that have a satellite. The caller must not modify the nodes.
func Nodes(w *model.World) []*placer.Node {
	out := make([]*placer.Node, 0, w.Nodes.Len())
	clusterDisabled := prop.IsFalse(w.Props()[KeyAutoplaceTarget])
	cache := sharedInputCache(w)
	cache.mu.Lock()
	defer cache.mu.Unlock()
	defer cache.nodes.endRound()
	for u := range w.NodeEntries {
		if u.Node.Type.HasSatellite() && !u.Node.Type.IsSpecial() {
			out = append(out, cache.nodes.get(nodeInputs{u, clusterDisabled}, describeNode))
		}
	}
	return out
}

// nodeInputs holds everything that the placer's view of a node depends on.
type nodeInputs struct {
	model.NodeEntry
	clusterDisabled bool
}

func describeNode(u nodeInputs) *placer.Node {
	n := u.Node
	p := &placer.Node{
		Name:           n.Name,
		SupportsMixing: mixing.HostSupports(u.Status),
		Props:          n.Props,
		Evacuating:     n.Evacuating,
		Maintenance:    n.Maintenance != nil,
		Evicted:        n.Evicted,
		Deleting:       n.Deleting != nil,
		ResourceCount:  u.Resources,
		NoAutoplace:    prop.IsFalse(n.Props[KeyAutoplaceTarget]),
	}
	if _, setOnNode := n.Props[KeyAutoplaceTarget]; !setOnNode {
		p.NoAutoplace = u.clusterDisabled
	}
	if st := u.Status; st != nil {
		p.Online = st.State == model.ConnOnline
		if st.Host != nil {
			p.Layers, p.Providers, p.UnsupportedReasons = st.Host.LayerSet, st.Host.ProviderSet,
				st.Host.UnsupportedReasons
		}
	}
	if !p.Online {
		p.OfflineReason = describe.OfflineReasonOf(u.Status)
	}
	return p
}

// Pools returns the placer's view of the storage pools. The caller must not modify the pools.
func Pools(w *model.World) []*placer.Pool {
	out := make([]*placer.Pool, 0, w.Pools.Len())
	v := poolResolver{World: w, cluster: w.Controller()}
	cache := sharedInputCache(w)
	cache.mu.Lock()
	defer cache.mu.Unlock()
	defer cache.pools.endRound()
	for u := range w.PoolEntries {
		out = append(out, cache.pools.get(v.inputs(u), describePool))
	}
	if weights(w).MaxThroughput != 0 {
		addThroughput(w, out)
	}
	return out
}

// Pool returns the placer's view of one storage pool.
func Pool(w *model.World, p *model.Pool) *placer.Pool {
	v := poolResolver{World: w, cluster: w.Controller()}
	u := model.PoolEntry{Pool: p, Reservation: w.PoolReservation(p.Node, p.Name)}
	u.Status, _ = w.PoolStatus.Get(p.Node, p.Name)
	return describePool(v.inputs(u))
}

// poolResolver collects the inputs for the pools of one World. It caches the lookups that many pools share,
// because every spawn visits all pools.
type poolResolver struct {
	*model.World
	cluster *model.Controller
	// def and node are the results of the most recent lookups.
	def  *model.PoolDefinition
	node *model.Node
}

// poolInputs holds everything that the placer's view of a pool depends on. def, node and cluster are the
// objects from which a thin pool inherits its limits. They are nil for other pools and for missing objects.
type poolInputs struct {
	model.PoolEntry
	def     *model.PoolDefinition
	node    *model.Node
	cluster *model.Controller
}

func (w *poolResolver) inputs(u model.PoolEntry) poolInputs {
	if !isThin(u.Pool) {
		return poolInputs{PoolEntry: u}
	}
	return poolInputs{PoolEntry: u, def: w.definition(u.Pool.Name), node: w.nodeOf(u.Pool.Node), cluster: w.cluster}
}

// PendingKiB returns the size of the volumes in thick pools that their online nodes have not reported yet.
func PendingKiB(w *model.World) (kib int64) {
	for p := range w.Pools.All {
		if r := w.PoolReservation(p.Node, p.Name); !isThin(p) && !p.Diskless() && w.Online(p.Node) {
			kib += max(0, r.ReservedKiB-r.PresentKiB)
		}
	}
	return kib
}

func isThin(p *model.Pool) bool {
	return capability.Of(p.Kind).Traits&(capability.Thin|capability.Diskless) == capability.Thin
}

// definition returns the definition of a pool, or nil.
func (w *poolResolver) definition(pool string) *model.PoolDefinition {
	if w.def == nil || w.def.Name != pool {
		d, ok := w.PoolDefinitions.Get(pool)
		if !ok {
			return nil
		}
		w.def = d
	}
	return w.def
}

// nodeOf returns the node of a pool, or nil. Pools arrive sorted by node.
func (w *poolResolver) nodeOf(node string) *model.Node {
	if w.node == nil || w.node.Name != node {
		n, ok := w.Nodes.Get(node)
		if !ok {
			return nil
		}
		w.node = n
	}
	return w.node
}

func describePool(u poolInputs) *placer.Pool {
	p, reservation := u.Pool, u.Reservation
	out := &placer.Pool{
		Node:        p.Node,
		Name:        p.Name,
		Kind:        p.Kind,
		Thin:        isThin(p),
		Diskless:    p.Diskless(),
		ReservedKiB: reservation.ReservedKiB,
		SharedSpace: p.SharedSpace,
		NoAutoplace: prop.IsFalse(p.Props[KeyAutoplaceTarget]) || capability.Of(p.Kind).Stack != nil,
	}
	if st := u.Status; st != nil {
		out.CapacityKnown, out.FreeKiB, out.TotalKiB = st.Known, st.FreeKiB, st.TotalKiB
		out.MinIOSizeBytes, out.HasFailingDisk = st.MinIOSizeBytes, st.HasFailingDisk()
		out.IsFull = st.IsFull()
		out.Problem = st.Problem
	}
	if out.Thin {
		u.setThinLimits(out)
	} else {
		// The free space of a thick pool does not reflect volumes that have not been created yet.
		out.PendingKiB = max(0, reservation.ReservedKiB-reservation.PresentKiB)
	}
	return out
}

func (u *poolInputs) setThinLimits(out *placer.Pool) {
	levels := [3]map[string]string{0: u.Pool.Props}
	if u.def != nil {
		levels[1] = u.def.Props
	}
	if u.cluster != nil {
		levels[2] = u.cluster.Props
	}
	get := func(key string) (string, bool) {
		for _, l := range levels {
			if v, ok := l[key]; ok {
				return v, true
			}
		}
		return "", false
	}
	free, total, err := placer.Ratios(get)
	if err != nil {
		// An invalid stored value disables oversubscription.
		free, total = 1, 1
	}
	out.RatioFree, out.RatioTotal = free, total
	out.MinThinFree = placer.DefaultMinThinFree()
	levels[1] = nil
	if u.node != nil {
		levels[1] = u.node.Props
	}
	if v, ok := get(placer.KeyMinThinFree); ok {
		if m, err := placer.ParseMinThinFree(v); err == nil {
			out.MinThinFree = m
		}
	}
}

// Replicas returns the placer's view of a definition's replicas.
func Replicas(w *model.World, definition string) []placer.Replica {
	var out []placer.Replica
	rs := replica.Replicas(w, definition)
	for r := range w.Resources.Under(definition) {
		// Pending disk additions, disk removals and migrations count as completed.
		diskless := (r.Diskless != model.Diskful && !replica.IsAddingDisk(r)) || replica.IsRemovingDisk(r)
		p := placer.Replica{Node: r.Node, Diskless: diskless, Tiebreaker: diskless && r.Diskless == model.Tiebreaker,
			SkipDisk: prop.IsTrue(r.Props[replica.KeySkipDisk]),
			Deleting: r.Deleting != nil || replica.MigrationTarget(rs, r.Node) != nil,
			Leaving:  r.Deleting == nil && (replica.IsRemovingDisk(r) || replica.MigrationTarget(rs, r.Node) != nil)}
		if len(r.Volumes) > 0 {
			p.Pool = r.Volumes[0].Pool
			if pool, ok := w.Pools.Get(r.Node, p.Pool); ok {
				p.Kind, p.SharedSpace = pool.Kind, pool.SharedSpace
			}
			p.OtherKinds = otherKinds(w, r, p.Kind)
		}
		out = append(out, p)
	}
	return out
}

// otherKinds returns the storage kinds of the replica's other volumes that differ from the kind of the first
// volume.
func otherKinds(w *model.World, r *model.Resource, first v1.ProviderKind) []v1.ProviderKind {
	var out []v1.ProviderKind
	for _, v := range r.Volumes[1:] {
		p, ok := w.Pools.Get(r.Node, v.Pool)
		differs := ok && p.Kind != first && !p.Diskless()
		if differs && !slices.Contains(out, p.Kind) {
			out = append(out, p.Kind)
		}
	}
	return out
}
