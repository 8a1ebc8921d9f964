package api

import (
	"context"
	"strings"
	"testing"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/test/cluster"
)

// plaintextPeer is a connection to a satellite that is configured without TLS.
type plaintextPeer struct{ link.Peer }

func (p plaintextPeer) Hello(ctx context.Context, h wire.Hello) (wire.Welcome, error) {
	w, err := p.Peer.Hello(ctx, h)
	w.Plain = true
	return w, err
}

// TestNodeWithoutTLSIsReported checks that the API reports a node that accepts unauthenticated connections.
func TestNodeWithoutTLSIsReported(t *testing.T) {
	run(t, 2, func(e *env) {
		for _, n := range cluster.Get[[]v1.Node](e.Cluster, "/v1/nodes") {
			if n.Unauthenticated != (n.Name == "n2") {
				t.Errorf("node %s: Unauthenticated = %v", n.Name, n.Unauthenticated)
			}
			if !n.APIUnauthenticated {
				t.Errorf("node %s does not report that the API is open", n.Name)
			}
		}
		_, body := e.Call("GET", "/health?verbose", nil)
		// The API of the test cluster requires no authentication.
		if text := string(body); !strings.Contains(text, "satellites without TLS: 1;") ||
			!strings.Contains(text, "access.mode is open") || strings.Contains(text, "n2") {
			t.Errorf("verbose health = %q", text)
		}
		if status, body := e.Call("GET", "/health", nil); status != 200 || len(body) > 0 {
			t.Errorf("plain health: %d %q", status, body)
		}
	}, func(e *env) {
		e.WrapLink = func(n *cluster.Node, p link.Peer) link.Peer {
			if n.Name == "n2" {
				return plaintextPeer{p}
			}
			return p
		}
	})
}
