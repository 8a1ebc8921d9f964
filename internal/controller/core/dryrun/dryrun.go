// Package dryrun describes the difference that a transaction would make, for the plan of a dry run.
package dryrun

import (
	"fmt"
	"sort"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placer"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Changes lists the changes of the desired state.
func Changes(tx *model.Tx) []v1.PlanChange {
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

// Placement converts the decisions of the placer.
func Placement(in []placer.Row) []v1.PlacementDecision {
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

// Steps converts the steps that a node has planned.
func Steps(in []wire.PlanStep) []v1.PlanStep {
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
