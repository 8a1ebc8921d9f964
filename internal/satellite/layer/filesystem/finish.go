package filesystem

import (
	"context"

	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Finisher creates file systems on new volumes.
type Finisher struct{}

// Name implements layer.Finisher.
func (Finisher) Name() string { return "file-system" }

// Finish implements layer.Finisher.
func (Finisher) Finish(ctx context.Context, h hostio.Host, f layer.FinishInput) (layer.FinishResult, error) {
	if !f.Ready {
		return layer.FinishResult{}, nil
	}
	st, err := Probe(ctx, h, f.Volume, f.Top)
	if err != nil {
		return layer.FinishResult{}, err
	}
	steps, found, err := Plan(f.Resource.Name, f.Volume, f.Top, st)
	return layer.FinishResult{Steps: steps, FileSystem: found}, err
}
