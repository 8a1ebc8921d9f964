package client

import (
	"context"
	"net/http"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// DoctorService diagnoses and repairs replicated resources.
type DoctorService struct{ c *Client }

// List returns a diagnosis of every replicated resource. It accepts the filter "resources".
func (s *DoctorService) List(ctx context.Context, opts ...Option) ([]v1.Diagnosis, error) {
	return get[[]v1.Diagnosis](ctx, s.c, path("doctor"), opts)
}

// Get returns the diagnosis of one resource, after querying all of its nodes.
func (s *DoctorService) Get(ctx context.Context, resource string, opts ...Option) (v1.Diagnosis, error) {
	return get[v1.Diagnosis](ctx, s.c, path("resource-definitions", resource, "doctor"), opts)
}

// Repair reconnects the nodes of a resource.
func (s *DoctorService) Repair(
	ctx context.Context, resource string, o v1.DoctorRequest, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodPut, path("resource-definitions", resource, "doctor"), o, opts)
}
