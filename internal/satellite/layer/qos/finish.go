package qos

import (
	"context"

	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Finisher sets the limits of volumes.
type Finisher struct{}

// Name implements layer.Finisher.
func (Finisher) Name() string { return "limits" }

// Finish implements layer.Finisher. The limits are those of the device that the
// storage gives, as the User's Guide says, so that replication is limited too.
func (Finisher) Finish(ctx context.Context, h hostio.Host, f layer.FinishInput) (layer.FinishResult, error) {
	targets := []Target{{Volume: f.Volume.Number, Path: f.Data.Path, Props: f.Volume.Props,
		Foreseen: f.Preview && !f.Data.Present}}
	seen, err := Probe(ctx, h, targets)
	if err != nil {
		return layer.FinishResult{}, err
	}
	steps, err := Plan(targets, seen)
	return layer.FinishResult{Steps: steps, Done: !targets[0].limited() && len(steps) == 0}, err
}
