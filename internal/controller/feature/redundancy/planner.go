package redundancy

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placer"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// planner collects the moves of a new operation.
type planner struct {
	tx    *model.Tx
	nodes []*placer.Node
	// pools are private copies whose space reflects the moves that are planned so far.
	pools       []*placer.Pool
	byLocation  map[model.Location]*placer.Pool
	relocations map[string]*placement.Relocation
	moves       map[string][]model.Move
	// targetNode, if set, is the only node to which a disk may move.
	targetNode string
	// skipped explains, for each replica that the request covers but the operation does not, why that is so.
	skipped []string
}

func newPlanner(tx *model.Tx) *planner {
	p := &planner{tx: tx, nodes: placement.Nodes(tx.World), byLocation: map[model.Location]*placer.Pool{},
		relocations: map[string]*placement.Relocation{}, moves: map[string][]model.Move{}}
	for _, shared := range placement.Pools(tx.World) {
		if pool := *shared; !pool.Diskless {
			p.pools = append(p.pools, &pool)
			p.byLocation[locationOfPool(&pool)] = &pool
		}
	}
	for _, d := range planned(tx.World, "") {
		for _, m := range d.Moves.Moves {
			if pool := p.byLocation[m.To]; pool != nil && !m.KeepsAccess {
				pool.FreeKiB -= m.SizeKiB
			}
		}
	}
	return p
}

func locationOfPool(p *placer.Pool) model.Location { return model.Location{Node: p.Node, Pool: p.Name} }

// disk is a replica that can be moved.
type disk struct {
	*model.Resource
	d    *model.Definition
	at   model.Location
	size footprint
}

// diskOf returns a replica as a disk, or why it cannot be moved.
func diskOf(w *model.World, r *model.Resource) (_ disk, cause string) {
	d, _ := w.Definitions.Get(r.Definition)
	at, isInOnePool := locationOf(w, r)
	switch {
	case r.DRBD == nil:
		cause = "it has no DRBD layer"
	case d.Moves != nil:
		cause = "operation " + d.Moves.Operation + " is moving the resource"
	case !replica.HasActiveDisk(r) || r.Created == nil || r.IsCopying():
		cause = "it is inactive, or its disk is being created or removed"
	case !isInOnePool:
		cause = "its volumes are in different storage pools"
	}
	return disk{r, d, at, footprintOf(w, d, r.Stack)}, cause
}

func (p *planner) skip(r *model.Resource, cause string) {
	p.skipped = append(p.skipped, describe.ResourceName(r.Definition, r.Node)+" was skipped: "+cause)
}

func (p *planner) relocation(d *model.Definition) (*placement.Relocation, error) {
	if r := p.relocations[d.Name]; r != nil {
		return r, nil
	}
	r, err := placement.NewRelocation(p.tx.World, d, replica.Stack(p.tx.World, d, nil))
	p.relocations[d.Name] = r
	return r, err
}

// findTarget returns the best pool on another node.
func (p *planner) findTarget(k disk) (*placer.Pool, error) {
	relocation, err := p.relocation(k.d)
	if err != nil {
		return nil, err
	}
	pools, err := p.findTargets(relocation, model.Location{Node: k.Node, Pool: k.at.Pool}, k.size)
	if err != nil {
		return nil, err
	}
	for _, pool := range pools {
		if p.checkZones(k, pool) == nil {
			return pool, nil
		}
	}
	return nil, errors.New(p.checkZones(k, pools[0]).Cause)
}

func (p *planner) checkZones(k disk, to *placer.Pool) *replica.Blocker {
	return checkZones(p.tx.World, change{d: k.d, Move: model.Move{From: k.at, To: locationOfPool(to)}})
}

// findTargets returns at least one pool for a disk that replaces another, best first. Pools with another name may be
// slower, so they are only a last resort.
func (p *planner) findTargets(
	relocation *placement.Relocation, replaced model.Location, size footprint,
) ([]*placer.Pool, error) {
	// That a node has a disk already is no useful reason for a failure, unless all nodes have one.
	others := slices.DeleteFunc(slices.Clone(p.pools), func(pool *placer.Pool) bool {
		return relocation.HasDiskOn(pool.Node) || (p.targetNode != "" && pool.Node != p.targetNode)
	})
	if len(others) == 0 {
		return nil, errors.New("every node with storage already has a disk of the resource")
	}
	if allowed := slices.DeleteFunc(slices.Clone(others), func(pool *placer.Pool) bool {
		return !allows(relocation.Query.StoragePools, pool.Name)
	}); len(allowed) > 0 {
		others = allowed
	}
	result, err := relocation.Place(p.nodes, others, replaced.Node)
	if err != nil {
		return nil, err
	}
	eligible := slices.DeleteFunc(result.Decisions, func(c placer.Decision) bool {
		return c.State == placer.Rejected || !fits(c.Pool, size.in(c.Pool))
	})
	if len(eligible) == 0 {
		return nil, fmt.Errorf("no eligible storage pool has room for its data; thin pools are filled to at most %d %%",
			placement.MaxBackgroundPercent)
	}
	slices.SortStableFunc(eligible, func(a, b placer.Decision) int { return cmp.Compare(b.Score, a.Score) })
	var all, sameName []*placer.Pool
	for _, c := range eligible {
		all = append(all, c.Pool)
		if strings.EqualFold(c.Name, replaced.Pool) {
			sameName = append(sameName, c.Pool)
		}
	}
	if len(sameName) > 0 {
		return sameName, nil
	}
	return all, nil
}

// add appends a move to a pool, and reserves its space.
func (p *planner) add(k disk, m model.Move, to *placer.Pool) {
	m.To, m.SizeKiB = locationOfPool(to), k.size.in(to)
	to.FreeKiB -= m.SizeKiB
	to.ReservedKiB += k.size.thickKiB
	p.moves[k.d.Name] = append(p.moves[k.d.Name], m)
	if relocation, err := p.relocation(k.d); err == nil {
		relocation.Assume(k.Node, to)
	}
}

// toOtherNode plans to move a disk to the best pool on another node.
func (p *planner) toOtherNode(k disk) error {
	to, err := p.findTarget(k)
	if err != nil {
		return refusal(k, v1.FailNotEnoughNodes).Because("%s", causeOf(err)).Fix("Add a node or storage, or relax " +
			"the constraints of the resource group. To use another pool of the same node, specify it with --to-pool.")
	}
	p.add(k, model.Move{From: k.at}, to)
	return nil
}

// toNode plans to move a disk to the best pool on the given node. The constraints of the resource group still apply.
func (p *planner) toNode(k disk, node string) error {
	n, err := apicall.FindNode(p.tx.World, node)
	if err != nil {
		return err
	}
	if r, ok := p.tx.Resources.Get(k.d.Name, n.Name); ok && r.Diskless == model.Diskful {
		return refusal(k, v1.FailExistsResource).Because("node '%s' already has a disk of the resource", n.Name).
			Fix("Choose another node.")
	}
	if !slices.ContainsFunc(p.pools, func(pool *placer.Pool) bool { return pool.Node == n.Name }) {
		return refusal(k, v1.FailNotFoundStoragePool).Because("node '%s' has no diskful storage pool", n.Name).
			Fix("Create a pool there, or choose another node.")
	}
	p.targetNode = n.Name
	to, err := p.findTarget(k)
	if err != nil {
		return refusal(k, v1.FailNotEnoughNodes).Because("node '%s' cannot take the disk: %s", n.Name, causeOf(err)).
			Fix("Choose another node, or relax the constraints of the resource group.")
	}
	p.add(k, model.Move{From: k.at}, to)
	return nil
}

// withinNode plans to move a disk to another pool of its node. A node can have only one replica of a resource, so
// a temporary replica on another node keeps the redundancy.
func (p *planner) withinNode(k disk, poolName string, allowDegraded bool) error {
	pool, ok := p.tx.Pools.Get(k.Node, poolName)
	if !ok || pool.Diskless() {
		return refusal(k, v1.FailNotFoundStoragePool).Because("the node has no diskful storage pool '%s'", poolName).
			Fix("Create the pool, or choose a pool from 'storage-pool list -n %s'.", k.Node)
	}
	to := p.byLocation[pool.Location()]
	if !fits(to, k.size.in(to)) {
		return refusal(k, v1.FailNotEnoughFreeSpace).Because("storage pool '%s' is unusable or too small", pool.Name).
			Fix("Extend it, or choose another pool.")
	}
	away := model.Move{From: k.at, KeepsAccess: true}
	back := model.Move{To: pool.Location(), Returns: true}
	if b := tryReturn(p.tx, k.d, k.Resource, back); b != nil {
		return refusal(k, v1.FailInvalidStoragePoolName).Because("%s", b.Cause).Fix("Choose another pool.")
	}
	switch via, err := p.findTarget(k); {
	case err == nil:
		existing, exists := p.tx.Resources.Get(k.d.Name, via.Node)
		away.To, away.SizeKiB = locationOfPool(via), k.size.in(via)
		back.From, back.KeepsAccess = away.To, exists && existing.Diskless != model.Tiebreaker
	case !replica.HasDataElsewhere(p.tx.World, k.Resource):
		return refusal(k, v1.FailNotEnoughNodes).Fix("Add a node or storage.").
			Because("it is the only UpToDate replica, and no other node can hold a temporary replica: %s", causeOf(err))
	case !allowDegraded:
		return refusal(k, v1.FailNotEnoughNodes).
			Because("no other node can hold a temporary replica: %s", causeOf(err)).
			Fix("Add a node or storage. To accept one replica fewer during the resync, add --allow-degraded.")
	}
	p.moves[k.d.Name] = append(p.moves[k.d.Name], away)
	p.add(k, back, to)
	return nil
}

func refusal(k disk, code v1.Code) *apierror.Error {
	return apierror.New(code, "Cannot move resource '%s' from storage pool %s.", k.d.Name, k.at).Ref("RscDfn", k.d.Name)
}

// start stores the operation and its plans, and returns the reply. If replicas were skipped, the operation fails at
// its end. Without any moves, the reply is the message nothingToDo.
func (p *planner) start(op model.Operation, nothingToDo string) ([]v1.ApiCallRc, error) {
	if len(p.skipped) > 0 {
		problem := incompleteError(p.skipped[0])
		problem.Details = strings.Join(p.skipped[1:min(len(p.skipped), maxListedSkips)], "\n")
		if len(p.moves) == 0 {
			problem.Code, problem.Message = v1.FailInUse, "Cannot start the "+op.Kind+" of "+op.Subject+"."
			return nil, problem.Fix("Fix the cause and repeat the command.")
		}
		op.Problem = operation.ProblemOf(problem)
	}
	if len(p.moves) == 0 {
		return []v1.ApiCallRc{apicall.Info(v1.InfoNoop, nothingToDo)}, nil
	}
	op.ID, op.Background = p.tx.NewUUID(), true
	if op.Resources == nil {
		op.Resources = []string{""}
	}
	var steps []string
	for _, resource := range slices.Sorted(maps.Keys(p.moves)) {
		setPlan(p.tx, resource, &model.MovePlan{Operation: op.ID, Moves: p.moves[resource]})
		for _, m := range p.moves[resource] {
			steps = append(steps, describeMove(resource, m))
		}
	}
	op.Params.Moves.Count = len(steps)
	operation.Start(p.tx, op)
	out := []v1.ApiCallRc{{RetCode: v1.Modified, Message: "The " + op.Kind + " of " + op.Subject + " has started.",
		ObjRefs: map[string]string{v1.RefOperation: op.ID}},
		{RetCode: v1.MaskInfo, Message: "Planned steps: " + strconv.Itoa(len(steps)) + ".",
			Details: strings.Join(steps, "\n"), ObjRefs: map[string]string{v1.RefPlanDetail: "moves"}}}
	if len(p.skipped) > 0 {
		out = append(out, v1.ApiCallRc{RetCode: v1.MaskWarn, Details: strings.Join(p.skipped, "\n"),
			Message: "Some replicas are not included, so the operation will end as failed."})
	}
	return out, nil
}

// maxListedSkips bounds the size of an operation's record.
const maxListedSkips = 20
