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

// List returns the pools of one node.
func (s *StoragePoolService) List(ctx context.Context, node string, opts ...Option) ([]v1.StoragePool, error) {
	return get[[]v1.StoragePool](ctx, s.c, path("nodes", node, "storage-pools"), opts)
}

// Get returns one pool.
func (s *StoragePoolService) Get(ctx context.Context, node, name string, opts ...Option) (v1.StoragePool, error) {
	return get[v1.StoragePool](ctx, s.c, path("nodes", node, "storage-pools", name), opts)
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

// Modify changes the properties of a pool.
func (s *StoragePoolService) Modify(
	ctx context.Context, node, name string, m v1.StoragePoolDefinitionModify, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodPut, path("nodes", node, "storage-pools", name), m, opts)
}

// Delete deletes a pool but keeps its volume group or zpool.
func (s *StoragePoolService) Delete(ctx context.Context, node, name string, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodDelete, path("nodes", node, "storage-pools", name), nil, opts)
}

// Orphans returns the volumes that belong to no replica. Filters: "nodes", "storage_pools".
func (s *StoragePoolService) Orphans(ctx context.Context, opts ...Option) ([]v1.Orphan, error) {
	return get[[]v1.Orphan](ctx, s.c, path("view", "orphans"), opts)
}

// ImportOrphan creates a resource from the orphans with its name in a pool.
func (s *StoragePoolService) ImportOrphan(
	ctx context.Context, node, pool, resource string, in v1.OrphanImport, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodPost, path("nodes", node, "storage-pools", pool, "orphans", resource, "import"),
		in, opts)
}

// storagePoolCreate is a v1.StoragePool without the fields that occur only in responses.
type storagePoolCreate struct {
	StoragePoolName  string            `json:"storage_pool_name"`
	ProviderKind     v1.ProviderKind   `json:"provider_kind"`
	Props            map[string]string `json:"props,omitempty"`
	FreeSpaceMgrName string            `json:"free_space_mgr_name,omitempty"`
	ExternalLocking  bool              `json:"external_locking,omitempty"`
}

// Definitions returns all storage pool definitions.
func (s *StoragePoolService) Definitions(ctx context.Context, opts ...Option) ([]v1.StoragePoolDefinition, error) {
	return get[[]v1.StoragePoolDefinition](ctx, s.c, path("storage-pool-definitions"), opts)
}

// Definition returns one storage pool definition.
func (s *StoragePoolService) Definition(
	ctx context.Context, name string, opts ...Option,
) (v1.StoragePoolDefinition, error) {
	return get[v1.StoragePoolDefinition](ctx, s.c, path("storage-pool-definitions", name), opts)
}

// CreateDefinition adds a storage pool definition.
func (s *StoragePoolService) CreateDefinition(
	ctx context.Context, d v1.StoragePoolDefinition, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodPost, path("storage-pool-definitions"), d, opts)
}

// ModifyDefinition changes properties of a definition.
func (s *StoragePoolService) ModifyDefinition(
	ctx context.Context, name string, m v1.StoragePoolDefinitionModify, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodPut, path("storage-pool-definitions", name), m, opts)
}

// DeleteDefinition removes an unused definition.
func (s *StoragePoolService) DeleteDefinition(ctx context.Context, name string, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodDelete, path("storage-pool-definitions", name), nil, opts)
}

// PropertiesInfo returns the properties that can be set on a pool.
func (s *StoragePoolService) PropertiesInfo(
	ctx context.Context, node string, opts ...Option,
) (map[string]v1.PropsInfo, error) {
	return get[map[string]v1.PropsInfo](ctx, s.c, path("nodes", node, "storage-pools", "properties", "info"), opts)
}
