package client

import (
	"context"
	"encoding/json"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// ExplainService asks the controller to explain the state of objects.
type ExplainService struct{ c *Client }

// Resource returns the explanations for one resource.
func (s *ExplainService) Resource(ctx context.Context, name string, opts ...Option) (json.RawMessage, error) {
	return get[json.RawMessage](ctx, s.c, path("explain", "resources", name), opts)
}

// Node returns the explanations for one node.
func (s *ExplainService) Node(ctx context.Context, name string, opts ...Option) (json.RawMessage, error) {
	return get[json.RawMessage](ctx, s.c, path("explain", "nodes", name), opts)
}

// Failure predicts the consequences if the nodes in the filters "nodes" and "zones" failed now. Without a filter, it
// lists what each resource tolerates.
func (s *ExplainService) Failure(ctx context.Context, opts ...Option) (v1.FailureReport, error) {
	return get[v1.FailureReport](ctx, s.c, path("explain", "failure"), opts)
}
