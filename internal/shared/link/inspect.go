package link

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
)

// inspectTimeout is how long a node may take to respond to an inspect request.
const inspectTimeout = 10 * time.Second

// InspectResult is one node's response to an inspect request, or the error that prevented it.
type InspectResult struct {
	Response link.InspectResponse
	Err      error
}

// Inspect queries the given nodes about a resource concurrently. peer returns the connection to an online
// node. A node that does not respond in time gets an error and does not delay the other nodes.
func Inspect(
	ctx context.Context, peer func(node string) (Peer, bool), fence link.Fence, resource string, nodes []string,
) map[string]InspectResult {
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	out := make(map[string]InspectResult, len(nodes))
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, n := range nodes {
		wg.Go(func() {
			var result InspectResult
			if p, ok := peer(n); ok {
				result.Response, result.Err = p.Inspect(ctx, link.InspectRequest{Fence: fence, Resource: resource})
			} else {
				result.Err = errors.New("its satellite is not connected")
			}
			mu.Lock()
			defer mu.Unlock()
			out[n] = result
		})
	}
	wg.Wait()
	return out
}
