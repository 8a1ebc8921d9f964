package client

import (
	"cmp"
	"context"
	"net/http"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// StoragePoolService calls the endpoints of storage pools and their definitions.
type StoragePoolService struct{ c *Client }

// View returns the pools of all nodes. Filters: "nodes", "storage_pools", "props".
func (s *StoragePoolService) View(ctx context.Context, opts ...Option) ([]v1.StoragePool, error) {
	return get[[]v1.StoragePool](ctx, s.c, path("view", "storage-pools"), opts)
}

// Create adds a pool. Only the name, provider, properties, shared space and external locking flag are sent.
func (s *StoragePoolService) Create(
	ctx context.Context, node string, p v1.StoragePool, opts ...Option,
) (*Reply, error) {
	// LINSTOR's own client sends the shared space in the older field free_space_mgr_name.
	sharedSpace := cmp.Or(p.SharedSpace, p.FreeSpaceMgrName)
	return s.c.change(ctx, http.MethodPost, path("nodes", node, "storage-pools"),
		storagePoolCreate{p.StoragePoolName, p.ProviderKind, p.Props, sharedSpace, p.ExternalLocking}, opts)
}

// Orphans returns the volumes that belong to no replica. Filters: "nodes", "storage_pools".
func (s *StoragePoolService) Orphans(ctx context.Context, opts ...Option) ([]v1.Orphan, error) {
	return get[[]v1.Orphan](ctx, s.c, path("view", "orphans"), opts)
}

// storagePoolCreate is a v1.StoragePool without the fields that occur only in responses.
type storagePoolCreate struct {
	StoragePoolName  string            `json:"storage_pool_name"`
	ProviderKind     v1.ProviderKind   `json:"provider_kind"`
	Props            map[string]string `json:"props,omitempty"`
	FreeSpaceMgrName string            `json:"free_space_mgr_name,omitempty"`
	ExternalLocking  bool              `json:"external_locking,omitempty"`
}
