package client

import (
	"context"
	"encoding/json"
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
