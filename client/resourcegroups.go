package client

import (
	"context"
	"net/http"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// ResourceGroupService calls the endpoints of resource groups and volume groups.
type ResourceGroupService struct{ c *Client }

// List returns all groups. Filters: "resource_groups", "props".
func (s *ResourceGroupService) List(ctx context.Context, opts ...Option) ([]v1.ResourceGroup, error) {
	return get[[]v1.ResourceGroup](ctx, s.c, path("resource-groups"), opts)
}

// QuerySizeInfo returns the maximum size and the placement of the group's next resource.
func (s *ResourceGroupService) QuerySizeInfo(
	ctx context.Context, name string, q v1.QuerySizeInfoRequest, opts ...Option,
) (v1.QuerySizeInfoResponse, error) {
	return doJSON[v1.QuerySizeInfoResponse](ctx, s.c, http.MethodPost,
		path("resource-groups", name, "query-size-info"), q, opts)
}

// QueryAllSizeInfo is like QuerySizeInfo for all groups.
func (s *ResourceGroupService) QueryAllSizeInfo(
	ctx context.Context, q v1.QueryAllSizeInfoRequest, opts ...Option,
) (v1.QueryAllSizeInfoResponse, error) {
	return doJSON[v1.QueryAllSizeInfoResponse](ctx, s.c, http.MethodPost,
		path("queries", "resource-groups", "query-all-size-info"), q, opts)
}

// VolumeGroup returns one volume group.
func (s *ResourceGroupService) VolumeGroup(
	ctx context.Context, group string, nr int32, opts ...Option,
) (v1.VolumeGroup, error) {
	return get[v1.VolumeGroup](ctx, s.c, path("resource-groups", group, "volume-groups", formatInt(nr)), opts)
}

// ModifyVolumeGroup changes a volume group.
func (s *ResourceGroupService) ModifyVolumeGroup(
	ctx context.Context, group string, nr int32, m v1.VolumeGroupModify, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodPut, path("resource-groups", group, "volume-groups", formatInt(nr)), m, opts)
}

// DeleteVolumeGroup removes a volume group.
func (s *ResourceGroupService) DeleteVolumeGroup(
	ctx context.Context, group string, nr int32, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodDelete, path("resource-groups", group, "volume-groups", formatInt(nr)), nil, opts)
}
