package restoring

import (
	"cmp"
	"fmt"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// destination is a node that gets a replica with the data of a snapshot part, which may be on another node.
type destination struct {
	node string
	from model.SnapshotNode
	// pool, if not empty, replaces Request.Pool.
	pool string
}

// destinations chooses the nodes of the new replicas: the requested nodes, otherwise those of the snapshot. If
// one of the latter does not have the requested pool, the placer chooses.
func destinations(tx *model.Tx, in Request) (out []destination, notes []v1.ApiCallRc, err error) {
	nodes := in.Nodes
	if len(nodes) == 0 {
		var parts []model.SnapshotNode
		if parts, notes, err = UsableParts(tx.World, in.Snapshot, nil); err != nil {
			return nil, nil, err
		}
		nodes = NodeNames(parts)
		i := slices.IndexFunc(parts, func(n model.SnapshotNode) bool {
			return missingPool(tx.World, in, n, n.Node) != ""
		})
		if i >= 0 && in.MayCopy {
			if nodes, err = placeInPool(tx, in, parts[i], len(parts)); err != nil {
				return nil, nil, err
			}
		}
	}
	for i, node := range nodes {
		to, err := destinationOn(tx, in, node, i)
		if err != nil {
			return nil, nil, err
		}
		if !slices.ContainsFunc(out, func(o destination) bool { return o.node == to.node }) {
			out = append(out, to)
		}
	}
	return out, notes, nil
}

// missingPool returns a pool that a node needs for the data of a snapshot part but does not have, or "".
func missingPool(w *model.World, in Request, from model.SnapshotNode, node string) string {
	for _, dev := range from.Devices {
		if _, exists := w.Pools.Get(node, in.poolName(dev)); !exists {
			return in.poolName(dev)
		}
	}
	return ""
}

// stackOf returns the layers of a replica that is copied from a snapshot part.
func (in Request) stackOf(from model.SnapshotNode) []v1.LayerType {
	if len(in.To.Stack) > 0 {
		return in.To.Stack
	}
	return from.Stack
}

// placeInPool returns up to count nodes with the pool that the node of a snapshot part is missing.
func placeInPool(tx *model.Tx, in Request, from model.SnapshotNode, count int) (nodes []string, err error) {
	pool := missingPool(tx.World, in, from, from.Node)
	if _, exists := tx.PoolDefinitions.Get(pool); !exists {
		return nil, apierror.New(v1.FailNotFoundStoragePool, "Storage pool '%s' not found.", pool).
			Because("no node has a storage pool with that name").
			Fix("Choose a pool from 'storage-pool list'.").Ref("StorPoolDfn", pool)
	}
	for n := count; n > 0 && nodes == nil; n-- {
		trial := tx.Trial()
		filter := &v1.AutoSelectFilter{PlaceCount: new(v1.FlexInt(n)), StoragePoolList: []string{pool}}
		if _, err = placement.Autoplace(trial, nil, in.To.Name, filter, in.stackOf(from)); err == nil {
			for r := range trial.Resources.Under(in.To.Name) {
				nodes = append(nodes, r.Node)
			}
		}
	}
	return nodes, err
}

// destinationOn chooses the source and the pool for a node. index spreads the readers over the sources.
func destinationOn(tx *model.Tx, in Request, name string, index int) (destination, error) {
	s := in.Snapshot
	local, isLocal := s.OnNode(name)
	isLocal = isLocal && !snapshotting.IsAvoided(tx.World, s, local)
	if isLocal || !in.MayCopy || replica.UnreplicatedSnapshotNodes(s) != nil {
		parts, _, err := UsableParts(tx.World, s, []string{name})
		if err != nil {
			return destination{}, err
		}
		return destination{node: parts[0].Node, from: parts[0]}, nil
	}
	node, exists := tx.Nodes.Get(name)
	if !exists {
		return destination{}, apicall.NotFound(v1.FailNotFoundNode, "Node '"+name+"'", "Node", name)
	}
	parts, _, err := allUsableParts(tx.World, s, true)
	if err != nil || len(parts) == 0 {
		return destination{}, cmp.Or(err, sourceLostError(in.To.Name, name))
	}
	to := destination{node: node.Name, from: parts[index%len(parts)]}
	if err := checkRemoteCopy(tx.World, in, to); err != nil {
		return to, err
	}
	if in.Pool != "" || len(in.Pools) > 0 || keepsPools(tx.World, in, to) {
		return to, nil
	}
	trial := tx.Trial()
	if _, err := placement.PlaceOnNode(trial, nil, in.To.Name, node.Name, in.stackOf(to.from)); err != nil {
		return to, err
	}
	r, _ := trial.Resources.Get(in.To.Name, node.Name)
	to.pool = r.Volumes[0].Pool
	return to, nil
}

// keepsPools reports whether a node has pools with the names of the source's pools that the resource group allows.
func keepsPools(w *model.World, in Request, to destination) bool {
	var allowed []string
	if g, ok := w.Groups.Get(in.To.Group); ok {
		allowed = GroupPools(g)
	}
	isAllowed := len(allowed) == 0 || slices.ContainsFunc(allowed, func(pool string) bool {
		return model.Key(pool) == model.Key(to.from.Devices[0].Pool)
	})
	return isAllowed && missingPool(w, in, to.from, to.node) == ""
}

// warnTooFewReplicas warns if a resource that is copied starts with less redundancy than it should have.
func warnTooFewReplicas(tx *model.Tx, in Request, count int) {
	name := in.To.Name
	d, _ := tx.Definitions.Get(name)
	want := replica.DesiredCount(tx.World, d)
	if want == 0 && len(in.Nodes) == 0 {
		want = len(in.Snapshot.Nodes)
	}
	if count < want && replica.IsReplicated(d) {
		tx.Note(v1.ApiCallRc{RetCode: v1.WarnInvalidConfig, ObjRefs: map[string]string{"RscDfn": name},
			Message:    fmt.Sprintf("Resource '%s' gets only %d of %d diskful replicas.", name, count, want),
			Cause:      "Too few nodes were named, or too few have the storage pool and enough space.",
			Correction: "Add replicas with 'resource create' once the data has been copied."})
	}
}
