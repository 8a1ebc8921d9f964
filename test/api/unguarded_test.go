package api

import (
	"context"
	"strings"
	"testing"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/test/cluster"
)

// withoutTLS is a connection to a satellite that was told to do without.
type withoutTLS struct{ link.Peer }

func (p withoutTLS) Hello(ctx context.Context, h wire.Hello) (wire.Welcome, error) {
	w, err := p.Peer.Hello(ctx, h)
	w.Plain = true
	return w, err
}

// TestANodeWithoutTLSIsShown: nobody has to find out by accident that a node obeys anybody.
func TestANodeWithoutTLSIsShown(t *testing.T) {
	run(t, 2, func(e *env) {
		for _, n := range cluster.Get[[]v1.Node](e.Cluster, "/v1/nodes") {
			if n.Unauthenticated != (n.Name == "n2") {
				t.Errorf("node %s: unguarded %v", n.Name, n.Unauthenticated)
			}
			if !n.OpenAPI {
				t.Errorf("node %s does not tell that the API is open", n.Name)
			}
		}
		_, body := e.Call("GET", "/health?verbose", nil)
		// The tests' cluster lets everybody in.
		if text := string(body); !strings.Contains(text, "satellites without TLS: 1;") || !strings.Contains(text, "access.mode is open") || strings.Contains(text, "n2") {
			t.Errorf("the health says %q", text)
		}
		if status, body := e.Call("GET", "/health", nil); status != 200 || len(body) > 0 {
			t.Errorf("plain health: %d %q", status, body)
		}
	}, func(e *env) {
		e.Wire = func(n *cluster.Node, p link.Peer) link.Peer {
			if n.Name == "n2" {
				return withoutTLS{p}
			}
			return p
		}
	})
}
