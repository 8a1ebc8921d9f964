package client

import (
	"context"
	"net/http"

	"github.com/holdfast-storage/holdfast/api/v1"
)

// Reactor runs status or evict of drbd-reactorctl on nodes. A failure on a node is in its answer.
func (s *NodeService) Reactor(ctx context.Context, verb string, r v1.ReactorExecRequest, opts ...Option) ([]v1.ReactorExecResponse, error) {
	return ask[[]v1.ReactorExecResponse](ctx, s.c, http.MethodPost, path("nodes", "exec", "drbd-reactorctl", verb), r, opts)
}

// ReactorPlugin runs enable, disable or restart of drbd-reactorctl on nodes. A failure on a node is in its answer.
func (s *NodeService) ReactorPlugin(ctx context.Context, verb string, r v1.ReactorPluginRequest, opts ...Option) ([]v1.ReactorExecResponse, error) {
	return ask[[]v1.ReactorExecResponse](ctx, s.c, http.MethodPost, path("nodes", "exec", "drbd-reactorctl", verb), r, opts)
}
