package client

import (
	"context"
	"net/http"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// KeyValueService calls the endpoints of the key-value store.
type KeyValueService struct{ c *Client }

// Get returns one instance.
func (s *KeyValueService) Get(ctx context.Context, instance string, opts ...Option) (v1.KeyValueStore, error) {
	return getOne[v1.KeyValueStore](ctx, s.c, path("key-value-store", instance), opts)
}

// Modify sets and removes keys. It creates the instance if necessary.
func (s *KeyValueService) Modify(
	ctx context.Context, instance string, m v1.KeyValueStoreModify, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodPut, path("key-value-store", instance), m, opts)
}
