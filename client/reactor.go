package client

import (
	"context"
	"net/http"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// Reactor runs the drbd-reactorctl command status or evict on nodes. A failure on a node is reported in that
// node's response.
func (s *NodeService) Reactor(
	ctx context.Context, verb string, r v1.ReactorExecRequest, opts ...Option,
) ([]v1.ReactorExecResponse, error) {
	return doJSON[[]v1.ReactorExecResponse](ctx, s.c, http.MethodPost,
		path("nodes", "exec", "drbd-reactorctl", verb), r, opts)
}

// ReactorPlugin runs the drbd-reactorctl command enable, disable or restart on nodes. A failure on a node is
// reported in that node's response.
func (s *NodeService) ReactorPlugin(
	ctx context.Context, verb string, r v1.ReactorPluginRequest, opts ...Option,
) ([]v1.ReactorExecResponse, error) {
	return doJSON[[]v1.ReactorExecResponse](ctx, s.c, http.MethodPost,
		path("nodes", "exec", "drbd-reactorctl", verb), r, opts)
}
