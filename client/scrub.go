package client

import (
	"context"
	"net/http"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// ScrubService calls the endpoints that compare and repair the replicas of resources.
type ScrubService struct{ c *Client }

// Start starts a scrub in the background. The reply refers to its operation with v1.RefOperation.
func (s *ScrubService) Start(ctx context.Context, resource string, r v1.ScrubRequest, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodPost, path("resource-definitions", resource, "scrub"), r, opts)
}
