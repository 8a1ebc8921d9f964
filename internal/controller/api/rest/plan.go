package rest

import (
	"fmt"
	"net/http"
	"slices"
	"sort"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placer"
	flows "github.com/holdfast-storage/holdfast/internal/controller/feature/all"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/trash"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// preview responds with the plan of a request without applying it.
func (s *Server) preview(w http.ResponseWriter, r *http.Request, rt route.Route, req *route.Request) {
	var rcs []v1.ApiCallRc
	var snapshots []*model.SnapshotDefinition
	var purged []model.Location
	change := func(tx *model.Tx) error {
		trash.AssumePurged(tx, purged)
		req.Placements = nil
		var err error
		if rcs, err = rt.Write(tx, req); err != nil {
			return err
		}
		snapshots = snapshotting.InGroup(tx.World, req.Operation)
		if err := simulateEffect(tx, req.Operation, snapshots); err != nil {
			return err
		}
		return authorizeChange(r, tx)
	}
	tx, err := s.cfg.Engine.Preview(actor(r), change)
	if purged = occupiedPools(err); len(purged) > 0 {
		tx, err = s.cfg.Engine.Preview(actor(r), change)
	}
	rcs = slices.Concat(rcs, tx.Notes())
	for i := range rcs {
		rcs[i].RetCode = applyMask(rcs[i].RetCode, rt.Mask)
	}
	plan := v1.Plan{Messages: rcs, Placement: placementDecisions(req.Placements.Rows())}
	if err != nil {
		if len(plan.Placement) == 0 {
			s.fail(w, r, err, rt.Mask)
			return
		}
		// The placer's decisions may explain the error, so return them with it.
		plan.Messages = append(plan.Messages, s.errorRC(r, err, rt.Mask))
		s.write(w, http.StatusOK, plan)
		return
	}
	plan.Changes = planChanges(tx)
	plan.Redundancy = redundancyChanges(tx)
	plan.Nodes = s.nodePlans(r.Context(), tx, snapshots...)
	s.write(w, http.StatusOK, plan)
}

// simulateEffect takes the step that follows the effect of an operation, as if its snapshots had been taken. It
// then resets the snapshots to pending, so that the node plans include taking them.
func simulateEffect(tx *model.Tx, id string, snapshots []*model.SnapshotDefinition) error {
	op, ok := tx.Operations.Get(id)
	if !ok || op.Effect == "" {
		return nil
	}
	kind, _ := flows.Kind(op.Kind)
	_, err := kind.Resume(tx, id, operation.EffectResult{Simulated: true})
	for _, s := range snapshots {
		tx.PutSnapshot(s)
	}
	return err
}

func placementDecisions(in []placer.Row) []v1.PlacementDecision {
	var out []v1.PlacementDecision
	for _, v := range in {
		row := v1.PlacementDecision{
			Node:        v.NodeName,
			StoragePool: v.StoragePool,
			Decision:    string(v.Decision),
			Reason:      v.Reason,
			Code:        string(v.Code),
		}
		if v.Score != nil {
			row.Score = *v.Score
		}
		out = append(out, row)
	}
	return out
}

// planChanges lists the changes of the desired state.
func planChanges(tx *model.Tx) []v1.PlanChange {
	base := tx.Base()
	var out []v1.PlanChange
	add := func(object, name, node string, existed, exists bool, changed bool, details string) {
		switch {
		case !existed && exists:
			out = append(out, v1.PlanChange{
				Object:  object,
				Name:    name,
				Node:    node,
				Action:  v1.PlanActionCreate,
				Details: details,
			})
		case existed && !exists:
			out = append(out, v1.PlanChange{
				Object:  object,
				Name:    name,
				Node:    node,
				Action:  v1.PlanActionDestroy,
				Details: details,
			})
		case changed:
			out = append(out, v1.PlanChange{
				Object:  object,
				Name:    name,
				Node:    node,
				Action:  v1.PlanActionModify,
				Details: details,
			})
		}
	}
	for _, n := range tx.Touched().Nodes {
		a, existed := base.Nodes.Get(n)
		b, exists := tx.Nodes.Get(n)
		add("node", n, "", existed, exists, existed && exists && a != b, "")
	}
	for _, p := range tx.Touched().Pools {
		a, existed := base.Pools.Get(p[0], p[1])
		b, exists := tx.Pools.Get(p[0], p[1])
		add("storage-pool", p[1], p[0], existed, exists, existed && exists && a != b, "")
	}
	for _, d := range tx.Touched().Definitions {
		a, existed := base.Definitions.Get(d)
		b, exists := tx.Definitions.Get(d)
		add("resource-definition", d, "", existed, exists && (b.Deleting == nil || b.Rollback != nil),
			existed && exists && a != b, describeVolumes(a, b))
		for _, r := range replicaNodes(base, tx.World, d) {
			ra, existed := base.Resources.Get(d, r)
			rb, exists := tx.Resources.Get(d, r)
			add("resource", d, r, existed && ra.Deleting == nil, exists && rb.Deleting == nil,
				existed && exists && ra != rb, describePool(rb))
		}
	}
	diffOtherObjects(base, tx.World, add)
	sort.SliceStable(out, func(i, j int) bool {
		return out[i].Object+out[i].Name+out[i].Node < out[j].Object+out[j].Name+out[j].Node
	})
	return out
}

func describeVolumes(before, after *model.Definition) string {
	if before == nil || after == nil {
		if after != nil && len(after.Volumes) > 0 {
			if len(after.Volumes) == 1 {
				return "1 volume"
			}
			return fmt.Sprintf("%d volumes", len(after.Volumes))
		}
		return ""
	}
	for _, v := range after.Volumes {
		if old, ok := before.Volume(v.Number); ok && old.SizeKiB != v.SizeKiB {
			return fmt.Sprintf("volume %d: %d KiB → %d KiB", v.Number, old.SizeKiB, v.SizeKiB)
		}
	}
	return ""
}

func describePool(r *model.Resource) string {
	if r == nil || len(r.Volumes) == 0 {
		return ""
	}
	return "in storage pool " + r.Volumes[0].Pool
}

func replicaNodes(a, b *model.World, d string) []string {
	seen := map[string]bool{}
	var out []string
	for _, w := range []*model.World{a, b} {
		for r := range w.Resources.Under(d) {
			if !seen[r.Node] {
				seen[r.Node] = true
				out = append(out, r.Node)
			}
		}
	}
	return out
}
