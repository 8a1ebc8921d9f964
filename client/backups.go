package client

import (
	"context"
	"net/http"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// BackupService calls the endpoints of backups on a remote.
type BackupService struct{ c *Client }

// List returns the backups. Query parameters: "rsc_name", "snap_name".
func (s *BackupService) List(ctx context.Context, remote string, opts ...Option) (v1.BackupList, error) {
	return get[v1.BackupList](ctx, s.c, path("remotes", remote, "backups"), opts)
}

// Delete deletes the backups selected by the query parameters "id", "id_prefix", "timestamp",
// "resource_name", "node_name", "all", "all_local_cluster" or "s3key". It also accepts "cascading", "dryrun"
// and "keep_snaps".
func (s *BackupService) Delete(ctx context.Context, remote string, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodDelete, path("remotes", remote, "backups"), nil, opts)
}

// RestoreAll starts to restore many resources. The reply refers to its operation with v1.RefOperation.
func (s *BackupService) RestoreAll(
	ctx context.Context, remote string, r v1.BackupRestoreAll, opts ...Option,
) (*Reply, error) {
	return s.c.change(ctx, http.MethodPost, path("remotes", remote, "backups", "restore-all"), r, opts)
}

// Retention previews which backups a schedule keeps. It changes nothing.
func (s *BackupService) Retention(
	ctx context.Context, remote string, r v1.RetentionRequest, opts ...Option,
) ([]v1.RetentionDecision, error) {
	target := path("remotes", remote, "backups", "retention")
	return doJSON[[]v1.RetentionDecision](ctx, s.c, http.MethodPost, target, r, opts)
}

// LinstorBase asks a LINSTOR cluster which snapshot it already has.
func (s *BackupService) LinstorBase(
	ctx context.Context, r v1.LinstorBaseRequest, opts ...Option,
) (v1.LinstorBase, error) {
	return doJSON[v1.LinstorBase](ctx, s.c, http.MethodPost, path("internal", "backups", "requestPrevSnap"), r, opts)
}

// LinstorShip asks a LINSTOR cluster to receive a snapshot.
func (s *BackupService) LinstorShip(
	ctx context.Context, r v1.LinstorShipRequest, opts ...Option,
) (v1.LinstorShip, error) {
	return doJSON[v1.LinstorShip](ctx, s.c, http.MethodPost, path("internal", "backups", "requestShip"), r, opts)
}

// LinstorDone notifies a LINSTOR cluster that its snapshot has arrived.
func (s *BackupService) LinstorDone(ctx context.Context, r v1.LinstorDone, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodPost, path("internal", "backups", "requestReceiveDone"), r, opts)
}

// Info returns the sizes of a backup and whether it fits into the target pools.
func (s *BackupService) Info(
	ctx context.Context, remote string, r v1.BackupInfoRequest, opts ...Option,
) (v1.BackupInfo, error) {
	return doJSON[v1.BackupInfo](ctx, s.c, http.MethodPost, path("remotes", remote, "backups", "info"), r, opts)
}

// Queue returns the queued shipments. It accepts the filters "nodes", "snapshots", "resources" and "remotes",
// and the query parameter "snap_to_node".
func (s *BackupService) Queue(ctx context.Context, opts ...Option) (v1.BackupQueues, error) {
	return get[v1.BackupQueues](ctx, s.c, path("view", "backup", "queue"), opts)
}

// DeleteSchedule removes the setting that EnableSchedule or DisableSchedule stored. It accepts the query
// parameters "rsc_dfn_name" and "rsc_grp_name".
func (s *BackupService) DeleteSchedule(ctx context.Context, remote, schedule string, opts ...Option) (*Reply, error) {
	return s.c.change(ctx, http.MethodDelete, path("remotes", remote, "backups", "schedule", schedule, "delete"), nil,
		opts)
}
