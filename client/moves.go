package client

import (
	"context"
	"net/http"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// MoveService calls the endpoints that move and rebuild disks in the background. Unless there is nothing to do, a
// reply refers to its operation with v1.RefOperation.
type MoveService struct{ c *Client }

// Move moves the disk of a resource on a node, or on all nodes if node is empty.
func (s *MoveService) Move(
	ctx context.Context, resource, node string, r v1.MoveRequest, opts ...Option,
) (*Reply, error) {
	if node == "" {
		return s.c.change(ctx, http.MethodPost, path("resource-definitions", resource, "move"), r, opts)
	}
	return s.c.change(ctx, http.MethodPost, path("resource-definitions", resource, "resources", node, "move"), r, opts)
}
