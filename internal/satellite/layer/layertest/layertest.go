// Package layertest runs a layer in tests the way the agent does. It must not be imported by production code.
package layertest

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// maxRounds is the number of rounds after which a layer is considered to make no progress.
const maxRounds = 12

// PlanOnce scans, probes and plans once.
func PlanOnce(l layer.Layer, h hostio.Host, in layer.Input) (layer.Output, error) {
	ctx := context.Background()
	var err error
	if in.Observed, err = l.Scan(ctx, h); err != nil {
		return layer.Output{}, err
	}
	if in.Probed, err = l.Probe(ctx, h, in); err != nil {
		return layer.Output{}, err
	}
	return l.Plan(in)
}

// Settle plans and executes steps until there is nothing left to do or an error occurs.
func Settle(t testing.TB, l layer.Layer, h hostio.Host, in layer.Input) (layer.Output, error) {
	t.Helper()
	for range maxRounds {
		out, err := PlanOnce(l, h, in)
		if err != nil || (len(out.Steps) == 0 && len(out.Waiting) == 0) {
			return out, err
		}
		for _, s := range out.Steps {
			if err := provider.Execute(context.Background(), h, s.Step); err != nil {
				return out, err
			}
		}
	}
	t.Fatal("the layer makes no progress")
	return layer.Output{}, nil
}

// MustSettle is like Settle but fails the test on an error.
func MustSettle(t testing.TB, l layer.Layer, h hostio.Host, in layer.Input) layer.Output {
	t.Helper()
	out, err := Settle(t, l, h, in)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// WantError checks that err is an API error that contains substr and has a correction.
func WantError(t testing.TB, err error, substr string) {
	t.Helper()
	f, ok := apierror.As(err)
	if !ok || !strings.Contains(f.Error(), substr) || f.Correction == "" {
		t.Errorf("error = %v, want an API error with %q and a correction", err, substr)
	}
}
