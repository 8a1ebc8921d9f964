package client

import (
	"context"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// ConnectionService calls the endpoints of node and resource connections.
type ConnectionService struct{ c *Client }

// Nodes returns node connections. Filters: "node_a", "node_b".
func (s *ConnectionService) Nodes(ctx context.Context, opts ...Option) ([]v1.NodeConnection, error) {
	return get[[]v1.NodeConnection](ctx, s.c, path("node-connections"), opts)
}
