package client

import (
	"context"
	"net/http"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// TrashService calls the endpoints of the trash. An entry is identified by its ID or by the name of its resource.
type TrashService struct{ c *Client }

// List returns the deleted resources that can be restored, oldest first.
func (s *TrashService) List(ctx context.Context, opts ...Option) ([]v1.TrashEntry, error) {
	return get[[]v1.TrashEntry](ctx, s.c, path("trash"), opts)
}

// Restore recreates a deleted resource with its data.
func (s *TrashService) Restore(ctx context.Context, entry string, r v1.TrashRestore, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodPost, path("trash", entry, "restore"), r, opts)
}

// Purge destroys the data of a deleted resource.
func (s *TrashService) Purge(ctx context.Context, entry string, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodDelete, path("trash", entry), nil, opts)
}
