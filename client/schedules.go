package client

import (
	"context"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// ScheduleService calls the endpoints of backup schedules.
type ScheduleService struct{ c *Client }

// ByResource returns the scheduled backups of resources. It accepts the query parameters "rsc", "remote",
// "schedule" and "active-only".
func (s *ScheduleService) ByResource(ctx context.Context, opts ...Option) (v1.ScheduledRscsList, error) {
	return get[v1.ScheduledRscsList](ctx, s.c, path("view", "schedules-by-resource"), opts)
}
