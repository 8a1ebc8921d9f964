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
