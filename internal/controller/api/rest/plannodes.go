package rest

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
	flows "github.com/holdfast-storage/holdfast/internal/controller/feature/all"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/restoring"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// planTimeout limits how long one satellite may take to compute its plan.
const planTimeout = 20 * time.Second

// maxPlanPhases limits how many phases of a multi-node workflow a plan simulates.
const maxPlanPhases = 6

// laterPhasePrefix is prepended to the reason of a step that waits for other nodes.
const laterPhasePrefix = "after the other nodes have completed their steps: "

// nodePlans asks all affected satellites concurrently for their planned steps: once for the initial change,
// and again for each later phase in which nodes wait for each other.
func (s *Server) nodePlans(ctx context.Context, tx *model.Tx, snapshots ...*model.SnapshotDefinition) []v1.NodePlan {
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
	base, now := tx.Base(), tx.World
	for phase := 0; now != nil && phase < maxPlanPhases; phase++ {
		add(base, now)
		base, now = now, flows.Simulate(now, slices.Sorted(maps.Values(touched.Definitions)))
	}
	plans := make([]v1.NodePlan, 0, len(out))
	for _, p := range out {
		plans = append(plans, p)
	}
	sort.Slice(plans, func(i, j int) bool { return plans[i].Node < plans[j].Node })
	return plans
}

// changedInstructions returns, for each node, the instructions that differ between two Worlds.
func (s *Server) changedInstructions(base, now *model.World, touched model.Touched) map[string]*wire.Set {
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
			set = &wire.Set{Fence: s.cfg.Satellites.Fence()}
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

func (s *Server) planPhase(ctx context.Context, sets map[string]*wire.Set) map[string]v1.NodePlan {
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

func (s *Server) nodePlan(ctx context.Context, node string, set wire.Set) v1.NodePlan {
	peer, ok := s.cfg.Satellites.Peer(node)
	if !ok {
		return v1.NodePlan{Node: node, Reason: describe.OfflineReason(s.cfg.Engine.World(), node)}
	}
	ctx, cancel := context.WithTimeout(ctx, planTimeout)
	defer cancel()
	a, err := peer.Plan(ctx, wire.PlanRequest{Set: set})
	if err != nil {
		return v1.NodePlan{Node: node, Reason: err.Error()}
	}
	return v1.NodePlan{Node: node, Reachable: true, Steps: planSteps(a.Steps)}
}

func planSteps(in []wire.PlanStep) []v1.PlanStep {
	var out []v1.PlanStep
	for _, st := range in {
		step := v1.PlanStep{
			Resource:    st.Resource,
			Layer:       string(st.Layer),
			Command:     st.Command,
			Reason:      st.Reason,
			Effect:      st.Effect,
			Destructive: st.Destructive,
		}
		// A step that applies to the entire resource has no volume.
		if nr := int32(st.Volume); nr >= 0 {
			step.Volume = &nr
		}
		if st.Problem != nil {
			step.Reason, step.Effect = st.Problem.Message+" "+st.Problem.Cause, "blocked"
		}
		out = append(out, step)
	}
	return out
}
