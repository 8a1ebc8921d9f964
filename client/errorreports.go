package client

import (
	"context"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// ErrorReportService calls the endpoints of error reports.
type ErrorReportService struct{ c *Client }

// List returns reports. Query parameters: "node", "since" and "to" (milliseconds), "withContent".
func (s *ErrorReportService) List(ctx context.Context, opts ...Option) ([]v1.ErrorReport, error) {
	return get[[]v1.ErrorReport](ctx, s.c, path("error-reports"), opts)
}

// Get returns one report with its text.
func (s *ErrorReportService) Get(ctx context.Context, id string, opts ...Option) (v1.ErrorReport, error) {
	return getOne[v1.ErrorReport](ctx, s.c, path("error-reports", id),
		append([]Option{Query("withContent", "true")}, opts...))
}
