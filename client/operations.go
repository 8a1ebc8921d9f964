package client

import (
	"context"
	"net/http"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// OperationService calls the endpoints for long-running operations. An ID may be abbreviated to any unique
// prefix.
type OperationService struct{ c *Client }

// List returns the running and the recent operations, newest first. It supports the filters "resources" and
// "states".
func (s *OperationService) List(ctx context.Context, opts ...Option) ([]v1.Operation, error) {
	return get[[]v1.Operation](ctx, s.c, path("operations"), opts)
}

// Get returns one operation.
func (s *OperationService) Get(ctx context.Context, id string, opts ...Option) (v1.Operation, error) {
	return get[v1.Operation](ctx, s.c, path("operations", id), opts)
}

// Cancel cancels a running operation. The operation may keep running until its changes are undone.
func (s *OperationService) Cancel(ctx context.Context, id string, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodPost, path("operations", id, "cancel"), nil, opts)
}

// Acknowledge ends the alert of a failed operation.
func (s *OperationService) Acknowledge(ctx context.Context, id string, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodPost, path("operations", id, "acknowledge"), nil, opts)
}
