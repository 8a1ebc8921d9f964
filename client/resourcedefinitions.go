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
