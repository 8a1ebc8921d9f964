package scenario

import (
	"context"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
	"github.com/holdfast-storage/holdfast/test/tools"
)

// timeoutKey is the context key for a *string that receives the state for which a scenario has waited in vain.
type timeoutKey struct{}

// Check runs the scenario, and then compares the replicas. It allows "make release-check" to retry the scenario only
// if its sole failure is a timeout, and the replicas are equal even so.
func (s Scenario) Check(ctx context.Context, t *testing.T, l *vm.Lab) {
	tools.AnnounceFailure(t)
	var awaited string
	defer func() {
		if awaited != "" && t.Run("compare", func(t *testing.T) { Compare(ctx, t, l) }) {
			t.Log("RETRYABLE: timed out waiting for", awaited)
		}
	}()
	s.Run(context.WithValue(ctx, timeoutKey{}, &awaited), t, l)
	if !t.Failed() {
		Compare(ctx, t, l)
	}
}

// noteTimeout reports a timeout to Check, unless something else has failed before.
func noteTimeout(ctx context.Context, t *testing.T, what string) {
	if awaited, ok := ctx.Value(timeoutKey{}).(*string); ok && !t.Failed() {
		*awaited = what
	}
}
