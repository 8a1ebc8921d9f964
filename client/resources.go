package client

import (
	"context"
	"net/http"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// ResourceService calls the endpoints of resources and their volumes.
type ResourceService struct{ c *Client }

// View returns the resources of all nodes with volumes. Filters: "nodes", "resources", "storage_pools", "props".
func (s *ResourceService) View(ctx context.Context, opts ...Option) ([]v1.ResourceWithVolumes, error) {
	return get[[]v1.ResourceWithVolumes](ctx, s.c, path("view", "resources"), opts)
}

// List returns the resources of a definition.
func (s *ResourceService) List(ctx context.Context, resource string, opts ...Option) ([]v1.Resource, error) {
	return get[[]v1.Resource](ctx, s.c, path("resource-definitions", resource, "resources"), opts)
}

// Get returns one resource.
func (s *ResourceService) Get(ctx context.Context, resource, node string, opts ...Option) (v1.Resource, error) {
	return get[v1.Resource](ctx, s.c, path("resource-definitions", resource, "resources", node), opts)
}

// Create creates replicas on several nodes at once.
func (s *ResourceService) Create(
	ctx context.Context, resource string, r []v1.ResourceCreate, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodPost, path("resource-definitions", resource, "resources"), r, opts)
}

// CreateOn creates a replica on one node.
func (s *ResourceService) CreateOn(
	ctx context.Context, resource, node string, r v1.ResourceCreate, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodPost, path("resource-definitions", resource, "resources", node), r, opts)
}

// Modify changes the properties of a replica.
func (s *ResourceService) Modify(
	ctx context.Context, resource, node string, m v1.ResourceModify, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodPut, path("resource-definitions", resource, "resources", node), m, opts)
}

// Delete removes a replica with its data.
func (s *ResourceService) Delete(ctx context.Context, resource, node string, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodDelete, path("resource-definitions", resource, "resources", node), nil, opts)
}

// Autoplace places replicas until there are enough.
func (s *ResourceService) Autoplace(
	ctx context.Context, resource string, r v1.AutoPlaceRequest, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodPost, path("resource-definitions", resource, "autoplace"), r, opts)
}

// UnmakeAvailable ends a node's live migration, and deletes its replica if that is diskless.
func (s *ResourceService) UnmakeAvailable(ctx context.Context, resource, node string, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodPost,
		path("resource-definitions", resource, "resources", node, "unmake-available"), nil, opts)
}

// MakeAvailable makes the data usable on the node, diskless if that is enough.
func (s *ResourceService) MakeAvailable(
	ctx context.Context, resource, node string, r v1.ResourceMakeAvailable, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodPost, path("resource-definitions", resource, "resources", node, "make-available"),
		r, opts)
}

// Activate brings an inactive resource up.
func (s *ResourceService) Activate(ctx context.Context, resource, node string, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodPost, path("resource-definitions", resource, "resources", node, "activate"), nil,
		opts)
}

// Deactivate takes a replica down and keeps its data.
func (s *ResourceService) Deactivate(ctx context.Context, resource, node string, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodPost, path("resource-definitions", resource, "resources", node, "deactivate"),
		nil, opts)
}

// ToggleDisk adds or removes the disk of a replica.
func (s *ResourceService) ToggleDisk(
	ctx context.Context, resource, node string, r v1.ToggleDiskRequest, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodPut, path("resource-definitions", resource, "resources", node, "toggle-disk"), r,
		opts)
}

// ToggleDiskful makes the replica diskful in the given pool, or in the default pool if pool is empty. It uses
// the endpoint that older controllers also support.
func (s *ResourceService) ToggleDiskful(
	ctx context.Context, resource, node, pool string, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodPut,
		appendOptional(path("resource-definitions", resource, "resources", node, "toggle-disk", "diskful"), pool), nil,
		opts)
}

// ToggleDiskless makes the replica diskless. It uses the endpoint that older controllers also support.
func (s *ResourceService) ToggleDiskless(
	ctx context.Context, resource, node, pool string, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodPut,
		appendOptional(path("resource-definitions", resource, "resources", node, "toggle-disk", "diskless"), pool), nil,
		opts)
}

// MigrateDisk moves a resource's disk from sourceNode to node.
func (s *ResourceService) MigrateDisk(
	ctx context.Context, resource, node, sourceNode, pool string, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodPut,
		appendOptional(path("resource-definitions", resource, "resources", node, "migrate-disk", sourceNode), pool),
		nil,
		opts)
}

// Volumes returns the volumes of a resource.
func (s *ResourceService) Volumes(ctx context.Context, resource, node string, opts ...Option) ([]v1.Volume, error) {
	return get[[]v1.Volume](ctx, s.c, path("resource-definitions", resource, "resources", node, "volumes"), opts)
}

// Volume returns one volume.
func (s *ResourceService) Volume(
	ctx context.Context, resource, node string, nr int32, opts ...Option,
) (v1.Volume, error) {
	return get[v1.Volume](ctx, s.c, path("resource-definitions", resource, "resources", node, "volumes", formatInt(nr)),
		opts)
}

// ModifyVolume changes a volume's properties.
func (s *ResourceService) ModifyVolume(
	ctx context.Context, resource, node string, nr int32, m v1.VolumeModify, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodPut,
		path("resource-definitions", resource, "resources", node, "volumes", formatInt(nr)), m, opts)
}

// PropertiesInfo returns the properties that can be set on a resource.
func (s *ResourceService) PropertiesInfo(
	ctx context.Context, resource string, opts ...Option,
) (map[string]v1.PropsInfo, error) {
	return get[map[string]v1.PropsInfo](ctx, s.c,
		path("resource-definitions", resource, "resources", "properties", "info"), opts)
}
