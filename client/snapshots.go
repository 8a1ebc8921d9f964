package client

import (
	"context"
	"net/http"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// SnapshotService calls the endpoints of snapshots.
type SnapshotService struct{ c *Client }

// View returns all snapshots. Filters: "nodes", "resources".
func (s *SnapshotService) View(ctx context.Context, opts ...Option) ([]v1.Snapshot, error) {
	return get[[]v1.Snapshot](ctx, s.c, path("view", "snapshots"), opts)
}

// Extents returns the ranges in which a snapshot volume contains data or, with Query("base", SNAPSHOT),
// differs from an earlier snapshot.
func (s *SnapshotService) Extents(
	ctx context.Context, resource, name string, volume int32, opts ...Option,
) (v1.SnapshotExtents, error) {
	return get[v1.SnapshotExtents](ctx, s.c,
		path("resource-definitions", resource, "snapshots", name, "extents", formatInt(volume)), opts)
}

// Delete deletes a snapshot. Filter("nodes", ...) restricts the deletion to the given nodes.
func (s *SnapshotService) Delete(ctx context.Context, resource, name string, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodDelete, path("resource-definitions", resource, "snapshots", name), nil, opts)
}
