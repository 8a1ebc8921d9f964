package client

import (
	"cmp"
	"context"
	"net/http"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// ControllerService calls the endpoints of the controller itself.
type ControllerService struct{ c *Client }

// Version returns the versions of the controller and its API. The field Version holds the controller's own version,
// for Holdfast as well as for LINSTOR.
func (s *ControllerService) Version(ctx context.Context, opts ...Option) (v1.ControllerVersion, error) {
	v, err := get[v1.ControllerVersion](ctx, s.c, path("controller", "version"), opts)
	v.Version = cmp.Or(v.HoldfastVersion, v.Version)
	return v, err
}

// DeleteProperty removes one property.
func (s *ControllerService) DeleteProperty(ctx context.Context, key string, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodDelete, path("controller", "properties", key), nil, opts)
}

// BackupDatabase creates a database backup.
func (s *ControllerService) BackupDatabase(ctx context.Context, name string, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodPost, path("controller", "backup", "db"),
		v1.DatabaseBackupRequest{BackupName: name}, opts)
}

// ExportDatabase writes the database as a portable file.
func (s *ControllerService) ExportDatabase(ctx context.Context, name string, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodPost, path("controller", "database", "export"),
		v1.DatabaseBackupRequest{BackupName: name}, opts)
}

// QueryMaxVolumeSize returns the largest volume per pool for the given filter.
func (s *ControllerService) QueryMaxVolumeSize(
	ctx context.Context, f v1.AutoSelectFilter, opts ...Option,
) (v1.MaxVolumeSizes, error) {
	return doJSON[v1.MaxVolumeSizes](ctx, s.c, http.MethodOptions, path("query-max-volume-size"), f, opts)
}

// CreateToken creates a token. Its secret is returned only once, in the reply's "token" reference.
func (s *ControllerService) CreateToken(ctx context.Context, t v1.CreateAuthToken, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodPost, path("controller", "auth", "token"), t, opts)
}

// ModifyToken changes a token.
func (s *ControllerService) ModifyToken(
	ctx context.Context, id int64, t v1.ModifyAuthToken, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodPut, path("controller", "auth", "token", formatInt(id)), t, opts)
}

// DeleteToken revokes a token.
func (s *ControllerService) DeleteToken(ctx context.Context, id int64, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodDelete, path("controller", "auth", "token", formatInt(id)), nil, opts)
}

// Confirm ends safe mode, so that the controller sends instructions to the nodes again. See v1.Comparison.
func (s *ControllerService) Confirm(ctx context.Context, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodPut, path("controller", "comparison"), nil, opts)
}

// SpaceReport returns the space report as text.
func (s *ControllerService) SpaceReport(ctx context.Context, opts ...Option) (SpaceReport, error) {
	return get[SpaceReport](ctx, s.c, path("space-report"), opts)
}

// SpaceReport is a plain-text report on space usage.
type SpaceReport struct {
	ReportText string `json:"reportText"`
}

// SosReport collects logs and state into a file on the controller. Filters:
// "nodes", "rscs", "exclude", "since", "include-ctrl".
func (s *ControllerService) SosReport(ctx context.Context, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodGet, path("sos-report"), nil, opts)
}

// DownloadSosReport is like SosReport, but returns the content and the name of the file.
func (s *ControllerService) DownloadSosReport(
	ctx context.Context, opts ...Option,
) (content []byte, name string, err error) {
	return s.c.download(ctx, path("sos-report", "download"), opts)
}
