package client

import (
	"context"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// MonitoringService calls the endpoints for I/O statistics, events and notifications.
type MonitoringService struct{ c *Client }

// IO returns the latest I/O statistics. It supports the filters "nodes" and "resources", and the query "sort".
func (s *MonitoringService) IO(ctx context.Context, opts ...Option) (v1.IOStats, error) {
	return get[v1.IOStats](ctx, s.c, path("view", "io"), opts)
}

// Events returns the recent events, newest first. It supports the filters "nodes" and "resources".
func (s *MonitoringService) Events(ctx context.Context, opts ...Option) ([]v1.ClusterEvent, error) {
	return get[[]v1.ClusterEvent](ctx, s.c, path("view", "events"), opts)
}
