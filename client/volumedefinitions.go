package client

import (
	"context"
	"net/http"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// VolumeDefinitionService calls the endpoints of volume definitions.
type VolumeDefinitionService struct{ c *Client }

// Get returns one volume definition.
func (s *VolumeDefinitionService) Get(
	ctx context.Context, resource string, nr int32, opts ...Option,
) (v1.VolumeDefinition, error) {
	return get[v1.VolumeDefinition](ctx, s.c,
		path("resource-definitions", resource, "volume-definitions", formatInt(nr)),
		opts)
}

// Modify changes a volume's size, flags or properties.
func (s *VolumeDefinitionService) Modify(
	ctx context.Context, resource string, nr int32, m v1.VolumeDefinitionModify, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodPut, path("resource-definitions", resource, "volume-definitions", formatInt(nr)),
		m,
		opts)
}

// Delete removes a volume with its data.
func (s *VolumeDefinitionService) Delete(
	ctx context.Context, resource string, nr int32, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodDelete,
		path("resource-definitions", resource, "volume-definitions", formatInt(nr)),
		nil, opts)
}

// SetPassphrase changes the passphrase of an encrypted volume.
func (s *VolumeDefinitionService) SetPassphrase(
	ctx context.Context, resource string, nr int32, p v1.VolumeDefinitionModifyPassphrase, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodPut,
		path("resource-definitions", resource, "volume-definitions", formatInt(nr), "encryption-passphrase"), p, opts)
}
