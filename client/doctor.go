package client

import (
	"context"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// DoctorService diagnoses and repairs replicated resources.
type DoctorService struct{ c *Client }

// List returns a diagnosis of every replicated resource. It accepts the filter "resources".
func (s *DoctorService) List(ctx context.Context, opts ...Option) ([]v1.Diagnosis, error) {
	return get[[]v1.Diagnosis](ctx, s.c, path("doctor"), opts)
}
