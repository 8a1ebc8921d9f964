package client

import (
	"context"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// Status returns the health of the cluster and its alerts.
func (c *Client) Status(ctx context.Context, opts ...Option) (v1.ClusterStatus, error) {
	return get[v1.ClusterStatus](ctx, c, path("status"), opts)
}
