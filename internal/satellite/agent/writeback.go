package agent

import (
	"context"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
)

// planWriteBack returns the steps that bring the backing storage of a volume up to date for a snapshot, top layer
// first.
func (w *planner) planWriteBack(resource string, v link.SnapshotVolume) (out []plannedStep, _ error) {
	var stack []v1.LayerType
	w.a.mu.Lock()
	if it, ok := w.a.items[resource]; ok {
		stack = it.spec.Stack
	}
	w.a.mu.Unlock()
	for _, kind := range stack {
		if row, _ := capability.LayerOf(kind); !row.IsCache() {
			continue
		}
		cache, ok := w.a.layers[kind].layer.(layer.Cache)
		if !ok {
			return nil, apierror.New(v1.FailSnapshotsNotSupported, "Resource '%s' cannot have snapshots.", resource).
				Because("the layer %s cannot be written back", kind).Fix("Use a replica without that layer.")
		}
		steps, err := cache.PlanWriteBack(w.ctx, w.a.cfg.Host, resource, v.Number)
		if err != nil {
			return nil, err
		}
		for _, s := range steps {
			out = append(out, plannedStep{Step: s, volume: v.Number, layer: kind, snapshot: v.UUID, writesBack: true})
		}
	}
	return out, nil
}

// writeBack runs only the write-backs among the steps of a snapshot.
func (sn *snapshotter) writeBack(ctx context.Context, resource string, steps []plannedStep) error {
	for _, st := range slices.DeleteFunc(slices.Clone(steps), func(st plannedStep) bool { return !st.writesBack }) {
		if err := provider.Execute(ctx, sn.agent.cfg.Host, st.Step); err != nil {
			return stepError(resource, st, err)
		}
	}
	return nil
}
