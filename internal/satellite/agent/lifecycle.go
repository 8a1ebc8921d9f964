package agent

import (
	"context"
	"errors"
	"sync"
)

var errStopped = errors.New("the satellite is stopping")

// lifecycle tracks the agent's background goroutines, so that none of them outlives the agent.
type lifecycle struct {
	ctx    context.Context
	cancel context.CancelFunc

	mu      sync.Mutex
	stopped bool
	wg      sync.WaitGroup
}

func newLifecycle() *lifecycle {
	l := &lifecycle{}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	return l
}

// start runs f in a new goroutine, unless the agent has stopped.
func (l *lifecycle) start(f func()) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.stopped {
		return errStopped
	}
	l.wg.Go(f)
	return nil
}

// stop cancels the context and waits for all goroutines.
func (l *lifecycle) stop() {
	l.mu.Lock()
	l.stopped = true
	l.mu.Unlock()
	l.cancel()
	l.wg.Wait()
}
