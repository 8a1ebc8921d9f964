package request

import (
	"context"
	"maps"
	"slices"
	"sort"
	"sync"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/destruction"
	"github.com/holdfast-storage/holdfast/internal/controller/core/dryrun"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/all"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/restoring"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// plan returns what a change would do, without applying it.
func (s *Service) plan(ctx context.Context, r *route.Request, write route.WriteFunc) (v1.Plan, error) {
	var rcs []v1.ApiCallRc
	var snapshots []*model.SnapshotDefinition
	tx, err := s.Trash.PreviewVacated(r, func(tx *model.Tx) (err error) {
		r.Placements = nil
		if rcs, err = write(tx, r); err != nil {
			return err
		}
		snapshots = snapshotting.InGroup(tx.World, r.Operation)
		if err := simulateEffect(tx, r.Operation, snapshots); err != nil {
			return err
		}
		return authorizeChange(r, tx)
	})
	plan := v1.Plan{Messages: slices.Concat(rcs, tx.Notes()), Placement: dryrun.Placement(r.Placements.Rows())}
	if err != nil {
		return plan, err
	}
	plan.Changes = dryrun.Changes(tx)
	plan.Redundancy = dryrun.Redundancy(tx)
	plan.Nodes = s.nodePlans(ctx, tx, snapshots...)
	if r.Route.Prepares != nil {
		err = s.addPreparedChange(&plan, r)
	}
	return plan, err
}

// addPreparedChange adds the consequences of route.Spec.Prepares, because the user confirms both changes at once.
func (s *Service) addPreparedChange(plan *v1.Plan, r *route.Request) error {
	var rcs []v1.ApiCallRc
	tx, err := s.Engine.Preview(r.Actor, func(tx *model.Tx) (err error) {
		rcs, err = r.Route.Prepares(tx, r)
		return err
	})
	if err != nil {
		return err
	}
	plan.Messages, plan.Redundancy = slices.Concat(plan.Messages, rcs, tx.Notes()), dryrun.Redundancy(tx)
	return nil
}

// simulateEffect takes the step that follows the effect of an operation, as if its snapshots had been taken. It
// then resets the snapshots to pending, so that the node plans include taking them.
func simulateEffect(tx *model.Tx, id string, snapshots []*model.SnapshotDefinition) error {
	op, ok := tx.Operations.Get(id)
	if !ok || op.Effect == "" {
		return nil
	}
	kind, _ := all.Kind(op.Kind)
	_, err := kind.Resume(tx, id, operation.EffectResult{Simulated: true})
	for _, s := range snapshots {
		tx.PutSnapshot(s)
	}
	return err
}

// planTimeout limits how long one satellite may take to compute its plan.
const planTimeout = 20 * time.Second

// maxPlanPhases limits how many phases of a multi-node workflow a plan simulates.
const maxPlanPhases = 6

// laterPhasePrefix is prepended to the reason of a step that waits for other nodes.
const laterPhasePrefix = "after the other nodes have completed their steps: "

// nodePlans asks all affected satellites concurrently for their planned steps: once for the initial change,
// and again for each later phase in which nodes wait for each other.
func (s *Service) nodePlans(ctx context.Context, tx *model.Tx, snapshots ...*model.SnapshotDefinition) []v1.NodePlan {
	touched := tx.Touched()
	out := map[string]v1.NodePlan{}
	isLaterPhase := false
	add := func(base, now *model.World) {
		for node, p := range s.planPhase(ctx, s.changedInstructions(base, now, touched)) {
			out[node] = mergePlans(out[node], p, isLaterPhase)
		}
		isLaterPhase = true
	}
	if len(snapshots) > 0 {
		first := tx.Base().Begin(model.Env{})
		for _, s := range snapshots {
			first.PutSnapshot(s)
		}
		add(tx.Base(), first.World)
	}
	definitions := slices.Sorted(maps.Values(touched.Definitions))
	base, now := tx.Base(), destruction.AssumeStopped(tx.World, definitions)
	for phase := 0; now != nil && phase < maxPlanPhases; phase++ {
		add(base, now)
		base, now = now, all.Simulate(now, definitions)
	}
	plans := make([]v1.NodePlan, 0, len(out))
	for _, p := range out {
		plans = append(plans, p)
	}
	sort.Slice(plans, func(i, j int) bool { return plans[i].Node < plans[j].Node })
	return plans
}

// changedInstructions returns, for each node, the instructions that differ between two Worlds.
func (s *Service) changedInstructions(base, now *model.World, touched model.Touched) map[string]*wire.Set {
	sets := map[string]*wire.Set{}
	var copies route.Request // requests do not wait for a copy, but plans show its steps
	for _, name := range touched.Definitions {
		for _, r := range restoring.CopyingReplicas(now, name) {
			if !exists(base.Resources.Get(name, r.Node)) {
				copies.AwaitReplicas = append(copies.AwaitReplicas, [2]string{name, r.Node})
			}
		}
	}
	for _, ref := range pendingWorkOf(base, now, touched, &copies).replicas {
		set := sets[ref.node]
		if set == nil {
			set = &wire.Set{Fence: s.Satellites.Fence()}
			for p := range now.Pools.Under(ref.node) {
				set.Pools = append(set.Pools, desired.Pool(now, p))
			}
			sets[ref.node] = set
		}
		if in, ok := desired.Instruction(now, ref.instructionName(), ref.node); ok {
			set.Resources = append(set.Resources, in)
		}
	}
	return sets
}

func (s *Service) planPhase(ctx context.Context, sets map[string]*wire.Set) map[string]v1.NodePlan {
	out := make(map[string]v1.NodePlan, len(sets))
	var mu sync.Mutex
	var wg sync.WaitGroup
	for node, set := range sets {
		wg.Go(func() {
			p := s.nodePlan(ctx, node, *set)
			mu.Lock()
			defer mu.Unlock()
			out[node] = p
		})
	}
	wg.Wait()
	return out
}

// mergePlans appends the steps of a later phase that are not planned yet. Duplicates occur because each phase
// is planned against the current state of the node.
func mergePlans(merged, next v1.NodePlan, isLaterPhase bool) v1.NodePlan {
	if merged.Node == "" {
		merged = next
		merged.Steps = nil
	}
	for _, st := range next.Steps {
		if isLaterPhase && st.Command == "" {
			// A step without a command reports a problem. Omit it, because the problem may be resolved by the
			// time that the later phase runs.
			continue
		}
		if slices.ContainsFunc(merged.Steps, func(o v1.PlanStep) bool {
			return o.Resource == st.Resource && o.Command == st.Command && st.Command != ""
		}) {
			continue
		}
		if isLaterPhase {
			st.Reason = laterPhasePrefix + st.Reason
		}
		merged.Steps = append(merged.Steps, st)
	}
	return merged
}

func (s *Service) nodePlan(ctx context.Context, node string, set wire.Set) v1.NodePlan {
	peer, ok := s.Satellites.Peer(node)
	if !ok {
		return v1.NodePlan{Node: node, Reason: describe.OfflineReason(s.World(), node)}
	}
	ctx, cancel := context.WithTimeout(ctx, planTimeout)
	defer cancel()
	a, err := peer.Plan(ctx, wire.PlanRequest{Set: set})
	if err != nil {
		return v1.NodePlan{Node: node, Reason: err.Error()}
	}
	return v1.NodePlan{Node: node, Reachable: true, Steps: dryrun.Steps(a.Steps)}
}
