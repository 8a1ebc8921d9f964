package effects

import (
	"context"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// lockResources waits until no other group is taking a snapshot of one of the resources. DRBD does not count
// suspensions, so the first group to finish would resume I/O while the other is still taking its parts.
func (t *Taker) lockResources(ctx context.Context, resources []string) (unlock func(), err error) {
	for {
		t.mu.Lock()
		i := slices.IndexFunc(resources, func(name string) bool { return t.busy[model.Key(name)] != nil })
		if i < 0 {
			break
		}
		released := t.busy[model.Key(resources[i])]
		t.mu.Unlock()
		select {
		case <-released:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	defer t.mu.Unlock()
	released := make(chan struct{})
	for _, name := range resources {
		t.busy[model.Key(name)] = released
	}
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		for _, name := range resources {
			delete(t.busy, model.Key(name))
		}
		close(released)
	}, nil
}
