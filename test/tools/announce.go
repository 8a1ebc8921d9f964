package tools

import (
	"fmt"
	"sync"
	"testing"
	"time"
)

// AnnounceFailure prints a line as soon as a long test or one of its subtests fails. Package testing does so only at
// the end of the test, so an interruption before that would hide the failure from "make release-check". The line is
// passed on at once only by go test -v, -bench or -C.
func AnnounceFailure(t testing.TB) {
	ctx := t.Context()
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for ctx.Err() == nil && !t.Failed() {
			time.Sleep(20 * time.Millisecond)
		}
		if t.Failed() {
			fmt.Println("\nFAIL", t.Name())
		}
	})
	t.Cleanup(watcher.Wait)
}
