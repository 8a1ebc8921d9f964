package qos

import (
	"context"

	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Finisher sets the I/O limits of volumes.
type Finisher struct{}

// Name implements layer.Finisher.
func (Finisher) Name() string { return "limits" }

// Finish implements layer.Finisher. As the LINSTOR User's Guide specifies, the limits apply to the storage
// device at the bottom of the stack, so they also limit replication.
func (Finisher) Finish(ctx context.Context, h hostio.Host, f layer.FinishInput) (layer.FinishResult, error) {
	targets := []Target{{Volume: f.Volume.Number, Path: f.Data.Path, Props: f.Volume.Props,
		Planned: f.Preview && !f.Data.Present}}
	state, err := Probe(ctx, h, targets)
	if err != nil {
		return layer.FinishResult{}, err
	}
	steps, err := Plan(targets, state)
	return layer.FinishResult{Steps: steps, Done: !targets[0].isLimited() && len(steps) == 0}, err
}
