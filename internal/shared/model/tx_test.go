package model

import (
	"fmt"
	"sync"
	"testing"
)

// TestBeginConcurrently checks, under the race detector, that dry runs may copy the published
// world while the engine does, and that no copy sees the changes of another.
func TestBeginConcurrently(t *testing.T) {
	published := NewWorld()
	var wg sync.WaitGroup
	for i := range 8 {
		wg.Go(func() {
			tx := published.Begin(Env{})
			tx.PutNode(&Node{Name: fmt.Sprint("n", i)})
			if got := tx.Nodes.Len(); got != 1 {
				t.Errorf("transaction %d has %d nodes, want 1", i, got)
			}
		})
	}
	wg.Wait()
	if got := published.Nodes.Len(); got != 0 {
		t.Errorf("the published world has %d nodes, want 0", got)
	}
}
