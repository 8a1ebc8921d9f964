package client

import (
	"context"
	"net/http"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// ResourceDefinitionService calls the endpoints of resource definitions.
type ResourceDefinitionService struct{ c *Client }

// List returns all definitions. Filters: "resource_definitions", "props".
func (s *ResourceDefinitionService) List(ctx context.Context, opts ...Option) ([]v1.ResourceDefinition, error) {
	return get[[]v1.ResourceDefinition](ctx, s.c, path("resource-definitions"), opts)
}

// Get returns one definition.
func (s *ResourceDefinitionService) Get(
	ctx context.Context, name string, opts ...Option,
) (v1.ResourceDefinition, error) {
	return get[v1.ResourceDefinition](ctx, s.c, path("resource-definitions", name), opts)
}

// Create adds a definition.
func (s *ResourceDefinitionService) Create(
	ctx context.Context, d v1.ResourceDefinitionCreate, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodPost, path("resource-definitions"), d, opts)
}

// Modify changes a definition.
func (s *ResourceDefinitionService) Modify(
	ctx context.Context, name string, m v1.ResourceDefinitionModify, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodPut, path("resource-definitions", name), m, opts)
}

// Delete removes a definition with all its resources and their data.
func (s *ResourceDefinitionService) Delete(ctx context.Context, name string, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodDelete, path("resource-definitions", name), nil, opts)
}

// Truncate deletes all replicas of a resource with their data, but keeps its snapshots.
func (s *ResourceDefinitionService) Truncate(ctx context.Context, name string, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodDelete, path("resource-definitions", name, "resources"), nil, opts)
}

// DeleteEmptyDefinition (if enabled) makes Truncate and the deletion of a snapshot also delete the resource
// definition if it has no replicas or snapshots left.
func DeleteEmptyDefinition(enabled bool) Option {
	if !enabled {
		return func(*requestOptions) {}
	}
	return Query("delete_empty_resource_definition", "true")
}

// Clone starts cloning a resource. CloneStatus reports when the clone is complete.
func (s *ResourceDefinitionService) Clone(
	ctx context.Context, source string, r v1.ResourceDefinitionCloneRequest, opts ...Option,
) (v1.ResourceDefinitionCloneStarted, error) {
	return doJSON[v1.ResourceDefinitionCloneStarted](ctx, s.c, http.MethodPost,
		path("resource-definitions", source, "clone"), r, opts)
}

// PlanClone returns the plan of Clone without cloning.
func (s *ResourceDefinitionService) PlanClone(
	ctx context.Context, source string, r v1.ResourceDefinitionCloneRequest, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodPost, path("resource-definitions", source, "clone"), r, append(opts, DryRun()))
}

// CloneStatus returns the status of a clone operation.
func (s *ResourceDefinitionService) CloneStatus(
	ctx context.Context, source, clone string, opts ...Option,
) (v1.ResourceDefinitionCloneStatus, error) {
	return get[v1.ResourceDefinitionCloneStatus](ctx, s.c, path("resource-definitions", source, "clone", clone), opts)
}

// SyncStatus reports whether all replicas are up to date.
func (s *ResourceDefinitionService) SyncStatus(
	ctx context.Context, name string, opts ...Option,
) (v1.ResourceDefinitionSyncStatus, error) {
	return get[v1.ResourceDefinitionSyncStatus](ctx, s.c, path("resource-definitions", name, "sync-status"), opts)
}

// DeployFile deploys an external file to the nodes of the resource.
func (s *ResourceDefinitionService) DeployFile(ctx context.Context, name, file string, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodPost, path("resource-definitions", name, "files", file), nil, opts)
}

// UndeployFile removes an external file from the nodes of the resource.
func (s *ResourceDefinitionService) UndeployFile(
	ctx context.Context, name, file string, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodDelete, path("resource-definitions", name, "files", file), nil, opts)
}

// PropertiesInfo returns the properties that can be set on a definition.
func (s *ResourceDefinitionService) PropertiesInfo(
	ctx context.Context, opts ...Option,
) (map[string]v1.PropsInfo, error) {
	return get[map[string]v1.PropsInfo](ctx, s.c, path("resource-definitions", "properties", "info"), opts)
}

// EnableProxy enables DRBD Proxy between two nodes.
func (s *ResourceDefinitionService) EnableProxy(
	ctx context.Context, name, nodeA, nodeB string, e v1.DrbdProxyEnable, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodPost, path("resource-definitions", name, "drbd-proxy", "enable", nodeA, nodeB), e,
		opts)
}

// DisableProxy disables DRBD Proxy between two nodes.
func (s *ResourceDefinitionService) DisableProxy(
	ctx context.Context, name, nodeA, nodeB string, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodPost, path("resource-definitions", name, "drbd-proxy", "disable", nodeA, nodeB),
		nil, opts)
}

// ModifyProxy changes proxy options.
func (s *ResourceDefinitionService) ModifyProxy(
	ctx context.Context, name string, m v1.DrbdProxyModify, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodPut, path("resource-definitions", name, "drbd-proxy"), m, opts)
}
