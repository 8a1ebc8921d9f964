package client

import (
	"context"
	"net/http"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// ScrubService calls the endpoints that compare and repair the replicas of resources.
type ScrubService struct{ c *Client }

// List returns the running and the last scrub of each replicated resource.
func (s *ScrubService) List(ctx context.Context, opts ...Option) ([]v1.ScrubStatus, error) {
	return get[[]v1.ScrubStatus](ctx, s.c, path("view", "scrubs"), opts)
}

// Get returns the running and the last scrub of a resource.
func (s *ScrubService) Get(ctx context.Context, resource string, opts ...Option) (v1.ScrubStatus, error) {
	return get[v1.ScrubStatus](ctx, s.c, path("resource-definitions", resource, "scrub"), opts)
}

// Start starts a scrub in the background. The reply refers to its operation with v1.RefOperation.
func (s *ScrubService) Start(ctx context.Context, resource string, r v1.ScrubRequest, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodPost, path("resource-definitions", resource, "scrub"), r, opts)
}

// Cancel cancels the scrub of a resource, if one is running.
func (s *ScrubService) Cancel(ctx context.Context, resource string, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodDelete, path("resource-definitions", resource, "scrub"), nil, opts)
}
