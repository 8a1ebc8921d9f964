package scenario

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// timeoutKey is the context key for a *string that receives the state for which a scenario has waited in vain.
type timeoutKey struct{}

// Check runs the scenario, and then compares the replicas. It allows "make release-check" to retry the scenario only
// if its sole failure is a timeout, and the replicas are equal even so.
func (s Scenario) Check(ctx context.Context, t *testing.T, l *vm.Lab) {
	defer announceFailure(t)()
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

// announceFailure prints a line as soon as the test fails. Package testing does so only at the end of the test, so an
// interruption before that would hide the failure.
func announceFailure(t *testing.T) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for ctx.Err() == nil && !t.Failed() {
			time.Sleep(20 * time.Millisecond)
		}
		if t.Failed() {
			fmt.Println("FAIL", t.Name())
		}
	})
	return func() {
		cancel()
		watcher.Wait()
	}
}
