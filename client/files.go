package client

import (
	"context"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// FileService calls the endpoints of external files.
type FileService struct{ c *Client }

// List returns all files. Query("content", "true") includes their content.
func (s *FileService) List(ctx context.Context, opts ...Option) ([]v1.ExternalFile, error) {
	return get[[]v1.ExternalFile](ctx, s.c, path("files"), opts)
}
