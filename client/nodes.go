package client

import (
	"context"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// NodeService calls the endpoints of nodes and their network interfaces.
type NodeService struct{ c *Client }

// List returns all nodes. Filters: "nodes", "props".
func (s *NodeService) List(ctx context.Context, opts ...Option) ([]v1.Node, error) {
	return get[[]v1.Node](ctx, s.c, path("nodes"), opts)
}
