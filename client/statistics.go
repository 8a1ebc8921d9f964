package client

import (
	"context"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// StatisticsService calls the endpoints that count objects.
type StatisticsService struct{ c *Client }

// Nodes returns the number of nodes.
func (s *StatisticsService) Nodes(ctx context.Context, opts ...Option) (int64, error) {
	return count(ctx, s.c, "nodes", opts)
}

// ResourceDefinitions returns the number of resource definitions.
func (s *StatisticsService) ResourceDefinitions(ctx context.Context, opts ...Option) (int64, error) {
	return count(ctx, s.c, "resource-definitions", opts)
}

// ResourceGroups returns the number of resource groups.
func (s *StatisticsService) ResourceGroups(ctx context.Context, opts ...Option) (int64, error) {
	return count(ctx, s.c, "resource-groups", opts)
}

// Resources returns the number of replicas.
func (s *StatisticsService) Resources(ctx context.Context, opts ...Option) (int64, error) {
	return count(ctx, s.c, "resources", opts)
}

// StoragePools returns the number of storage pools.
func (s *StatisticsService) StoragePools(ctx context.Context, opts ...Option) (int64, error) {
	return count(ctx, s.c, "storage-pools", opts)
}

// ErrorReports returns the number of error reports.
func (s *StatisticsService) ErrorReports(ctx context.Context, opts ...Option) (int64, error) {
	return count(ctx, s.c, "error-reports", opts)
}

func count(ctx context.Context, c *Client, kind string, opts []Option) (int64, error) {
	n, err := get[v1.NodeStats](ctx, c, path("stats", kind), opts)
	return n.Count, err
}
