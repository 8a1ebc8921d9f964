package client

import (
	"context"
	"errors"
	"net/http"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// OperationService calls the endpoints for long-running operations. An ID may be abbreviated to any unique
// prefix.
type OperationService struct{ c *Client }

var errNoOperation = errors.New("the operation ID is empty; see 'operation list'")

// List returns the running and the recent operations, newest first. It supports the filters "resources" and
// "states".
func (s *OperationService) List(ctx context.Context, opts ...Option) ([]v1.Operation, error) {
	return get[[]v1.Operation](ctx, s.c, path("operations"), opts)
}

// Get returns one operation.
func (s *OperationService) Get(ctx context.Context, id string, opts ...Option) (v1.Operation, error) {
	if id == "" {
		return v1.Operation{}, errNoOperation
	}
	return get[v1.Operation](ctx, s.c, path("operations", id), opts)
}

// Cancel cancels a running operation. The operation may keep running until its changes are undone.
func (s *OperationService) Cancel(ctx context.Context, id string, opts ...Option) (*Reply, error) {
	return s.change(ctx, id, "cancel", opts)
}

// Acknowledge ends the alert of a failed operation.
func (s *OperationService) Acknowledge(ctx context.Context, id string, opts ...Option) (*Reply, error) {
	return s.change(ctx, id, "acknowledge", opts)
}

func (s *OperationService) change(ctx context.Context, id, verb string, opts []Option) (*Reply, error) {
	if id == "" {
		return nil, errNoOperation
	}
	return s.c.change(ctx, http.MethodPost, path("operations", id, verb), nil, opts)
}
