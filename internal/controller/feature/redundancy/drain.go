package redundancy

import (
	"cmp"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Drain excludes a pool from automatic placement, and starts to move its replicas and their snapshots away. It fails
// if there is no room for a replica.
func Drain(tx *model.Tx, pool *model.Pool, in v1.MoveRequest) ([]v1.ApiCallRc, error) {
	refuse := apierror.New(v1.FailInvalidRequest, "Cannot drain storage pool %s.", pool.Location())
	target, hasTarget := tx.Pools.Get(pool.Node, in.ToPool)
	switch {
	case pool.Diskless():
		return nil, refuse.Because("it is diskless").Fix("Choose a pool with storage.")
	case in.ToPool != "" && !hasTarget, hasTarget && target.Name == pool.Name:
		return nil, refuse.Because("field 'to_pool' must name another storage pool of the node").
			Fix("See 'storage-pool list -n %s'.", pool.Node)
	case in.AllowDegraded && in.ToPool == "":
		return nil, refuse.Because("field 'allow_degraded' applies only to a move within a node").Fix("Add --to-pool.")
	case in.ToNode != "":
		return nil, refuse.Because("field 'to_node' applies only to the move of one disk").Fix("Omit the field.")
	case !tx.Online(pool.Node):
		return nil, refuse.Because("its node is offline").Fix("Bring the node online, or use 'node evict'.")
	}
	excluded := *pool
	excluded.Props = replica.WithProp(pool.Props, placement.KeyAutoplaceTarget, "false")
	tx.PutPool(&excluded)
	p := newPlanner(tx)
	for _, r := range slices.Collect(tx.ResourcesIn(pool.Node, pool.Name)) {
		if r.Deleting != nil && !replica.IsDeletionBlocked(tx.World, r) {
			continue
		}
		if err := p.move(r, in); err != nil {
			return nil, err
		}
	}
	if len(p.moves)+len(p.skipped) == 0 {
		if err := checkEmpty(tx.World, pool.Location()); err != nil {
			return nil, err
		}
	}
	return p.start(model.Operation{Kind: kindDrain, Subject: pool.Location().String(),
		Params: model.OperationParams{Moves: model.MoveParams{Drained: pool.Location()}}},
		"Storage pool "+pool.Location().String()+" has no replicas or snapshots, and is excluded from placement.")
}

func (p *planner) move(r *model.Resource, in v1.MoveRequest) error {
	k, cause := diskOf(p.tx.World, r)
	blocker := replica.RemovalBlocker(p.tx.World, r.Definition, r.Node).Problem()
	switch cause = cmp.Or(cause, blocker); {
	case cause != "":
		p.skip(r, cause)
	case in.ToNode != "":
		return p.toNode(k, in.ToNode)
	case in.ToPool == "":
		return p.toOtherNode(k)
	case !strings.EqualFold(k.at.Pool, in.ToPool):
		return p.withinNode(k, in.ToPool, in.AllowDegraded)
	}
	return nil
}

// checkEmpty returns an error if a drained pool still holds data.
func checkEmpty(w *model.World, at model.Location) error {
	refuse := apierror.New(v1.FailInUse, "Storage pool %s is not empty.", at)
	for r := range w.ResourcesIn(at.Node, at.Pool) {
		if r.Deleting == nil || replica.IsDeletionBlocked(w, r) {
			return refuse.Because("it still holds a volume, a cache or the metadata of resource '%s'", r.Definition).
				Fix("Repeat the command without --to-pool.")
		}
	}
	for _, s := range snapshotting.LiveOnNode(w, at.Node) {
		if isSnapshotAt(s, at) {
			return refuse.Because("snapshot '%s' of resource '%s' could not follow a replica", s.Name, s.Definition).
				Fix("See 'snapshot list'. Back up the snapshots that no other node has, then delete them with "+
					"'snapshot delete RESOURCE SNAPSHOT -n %s'.", at.Node)
		}
	}
	return nil
}

// Move starts to move the disks of a resource. With in.ToPool, each disk stays on its node. Without it, a disk moves
// to another node. If node is empty, all disks move that are not in in.ToPool or, without it, in a pool that the
// resource group allows.
func Move(tx *model.Tx, d *model.Definition, node string, in v1.MoveRequest) ([]v1.ApiCallRc, error) {
	refuse := apierror.New(v1.FailInvalidRequest, "Cannot move resource '%s'.", d.Name)
	r, ok := tx.Resources.Get(d.Name, node)
	switch hasDisk := ok && r.Diskless == model.Diskful && r.Deleting == nil; {
	case node != "" && !hasDisk:
		return nil, refuse.Because("it has no disk on node '%s'", node).Fix("See 'resource list -r %s'.", d.Name)
	case in.AllowDegraded && in.ToPool == "":
		return nil, refuse.Because("field 'allow_degraded' applies only to a move within a node").Fix("Add --to-pool.")
	case in.ToNode != "" && in.ToPool != "":
		return nil, refuse.Because("field 'to_pool' moves a disk within its node, and 'to_node' to another").
			Fix("Specify only one of them.")
	case in.ToNode != "" && node == "":
		return nil, refuse.Because("field 'to_node' needs the node whose disk moves").Fix("Specify that node.")
	case in.ToNode != "":
		if _, err := apicall.FindNode(tx.World, in.ToNode); err != nil {
			return nil, err
		}
	}
	p := newPlanner(tx)
	for _, r := range disksToMove(tx.World, d, node, in.ToPool) {
		if err := p.move(r, in); err != nil {
			return nil, err
		}
	}
	return p.start(model.Operation{Kind: kindMove, Subject: d.Name, Resources: []string{d.Name}},
		"No disk of resource '"+d.Name+"' has to move.")
}

func disksToMove(w *model.World, d *model.Definition, node, pool string) (out []*model.Resource) {
	allowed := v1.AutoSelectFilter{StoragePoolList: []string{pool}}
	if g, ok := w.Groups.Get(d.Group); ok && node == "" && pool == "" {
		allowed = g.Filter
	}
	for r := range w.Resources.Under(d.Name) {
		isSelected := node == "" || strings.EqualFold(node, r.Node)
		isMisplaced := slices.ContainsFunc(r.Volumes, func(v model.Volume) bool {
			p, ok := w.Pools.Get(r.Node, v.Pool)
			isAllowed := ok && allows(allowed.StoragePoolList, p.Name) && allows(allowed.ProviderList, string(p.Kind))
			return !isAllowed
		})
		if hasDisk := r.Diskless == model.Diskful && r.Deleting == nil; hasDisk && isSelected && isMisplaced {
			out = append(out, r)
		}
	}
	return out
}

func allows(list []string, name string) bool {
	return len(list) == 0 || slices.ContainsFunc(list, func(l string) bool { return strings.EqualFold(l, name) })
}

// Follow is like Move, for a request that has changed the pool or the group of a resource. That change is valid even
// if the data cannot follow, so a failure is only a warning.
func Follow(tx *model.Tx, resource, node, pool string) []v1.ApiCallRc {
	d, _ := tx.Definitions.Get(resource)
	warning := v1.ApiCallRc{RetCode: v1.WarnNoEffect,
		Message:    "The existing data of resource '" + d.Name + "' does not follow this change.",
		Correction: "Fix the cause, and move the data with 'resource move'."}
	switch {
	case d.Moves != nil:
		warning.Cause = "operation " + d.Moves.Operation + " is still moving it"
	case len(disksToMove(tx.World, d, node, pool)) == 0:
		return nil
	default:
		out, err := Move(tx, d, node, v1.MoveRequest{ToPool: pool})
		if err == nil {
			return out
		}
		warning.Cause = causeOf(err)
	}
	return []v1.ApiCallRc{warning}
}
