// Package busy ensures that only one request at a time operates on a volume. Kubernetes retries a request
// after a timeout, even if the first attempt is still running.
package busy

import (
	"sync"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// Set holds the names on which an operation is in progress. The zero value is an empty set.
type Set struct {
	mu     sync.Mutex
	active map[string]bool
}

// Acquire marks a name as busy until release is called. If the name is already busy, Acquire returns an
// Aborted error, which makes the CSI caller retry.
func (n *Set) Acquire(name string) (release func(), err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.active[name] {
		return nil, status.Errorf(codes.Aborted, "an operation on %s is already in progress", name)
	}
	if n.active == nil {
		n.active = map[string]bool{}
	}
	n.active[name] = true
	return func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		delete(n.active, name)
	}, nil
}
