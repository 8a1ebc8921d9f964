package controller

import (
	"context"
	"strings"
	"time"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/timestamppb"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/class"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

// createBackup takes a snapshot and ships it to a bucket or to another cluster. The snapshot is ready when
// the transfer is complete.
func (s *Server) createBackup(
	ctx context.Context, r *csi.CreateSnapshotRequest, name string, c class.SnapshotClass,
) (*csi.CreateSnapshotResponse, error) {
	if err := s.ensureRemote(ctx, c, r.GetSecrets()); err != nil {
		return nil, err
	}
	volume, remote := r.GetSourceVolumeId(), c.Remote.RemoteName
	backups, err := s.listBackups(ctx, remote, client.Query("rsc_name", volume))
	if err != nil {
		return nil, err
	}
	for _, b := range backups {
		if b.OriginSnap == name {
			return s.backupResponse(ctx, c, b)
		}
	}
	incremental := c.AllowsIncremental(backups, time.Now())
	var reply *client.Reply
	if c.Kind == handle.S3 {
		reply, err = s.cfg.Client.Backups.Create(ctx, remote, v1.BackupCreate{
			RscName:     volume,
			SnapName:    name,
			Incremental: &incremental,
		})
	} else {
		reply, err = s.cfg.Client.Backups.Ship(ctx, remote, v1.BackupShip{
			SrcRscName:       volume,
			SrcSnapName:      name,
			DstRscName:       handle.VolumeName("backup-" + volume),
			DstStorPool:      c.TargetPool,
			DownloadOnly:     true,
			AllowIncremental: &incremental,
		})
	}
	if err != nil {
		return nil, rpcError(err, "cannot back up volume %s to %s", volume, remote)
	}
	s.logWarnings(name, reply)
	return s.backupResponse(ctx, c, v1.Backup{
		OriginRsc:      volume,
		OriginSnap:     name,
		StartTimestamp: time.Now().UnixMilli(),
		Shipping:       true,
	})
}

func (s *Server) listBackups(ctx context.Context, remote string, filters ...client.Option) ([]v1.Backup, error) {
	list, err := s.cfg.Client.Backups.List(ctx, remote, filters...)
	if err != nil {
		return nil, rpcError(err, "cannot list the backups in %s", remote)
	}
	var out []v1.Backup
	for _, b := range list.Linstor {
		out = append(out, b)
	}
	return out, nil
}

func (s *Server) backupResponse(
	ctx context.Context, c class.SnapshotClass, b v1.Backup,
) (*csi.CreateSnapshotResponse, error) {
	out, err := s.backupToCSI(ctx, c.Kind, c.Remote.RemoteName, b)
	if err != nil {
		return nil, err
	}
	if c.DeleteLocal && c.Kind == handle.S3 && out.GetReadyToUse() {
		if _, err := s.cfg.Client.Snapshots.Delete(ctx, b.OriginRsc, b.OriginSnap); err != nil &&
			!client.IsNotFound(err) {
			return nil, rpcError(err, "cannot delete local snapshot %s", b.OriginSnap)
		}
	}
	return &csi.CreateSnapshotResponse{Snapshot: out}, nil
}

// backupToCSI converts a backup to a CSI snapshot.
func (s *Server) backupToCSI(ctx context.Context, kind, remote string, b v1.Backup) (*csi.Snapshot, error) {
	if !b.Shipping && !b.Success {
		return nil, status.Errorf(codes.Internal,
			"backup of volume %s to %s failed: %s; delete the snapshot and create a new one",
			b.OriginRsc, remote, b.FailMessages)
	}
	out := &csi.Snapshot{
		SourceVolumeId: b.OriginRsc,
		ReadyToUse:     b.Success && !b.Shipping,
		CreationTime:   timestamppb.New(time.UnixMilli(b.StartTimestamp)),
		SnapshotId: handle.SnapshotID{
			Kind:     kind,
			Remote:   remote,
			Resource: b.OriginRsc,
			Name:     b.OriginSnap,
		}.String(),
	}
	vd, err := s.cfg.Client.VolumeDefinitions.Get(ctx, b.OriginRsc, 0)
	if err != nil && !client.IsNotFound(err) {
		return nil, rpcError(err, "cannot get volume %s", b.OriginRsc)
	}
	out.SizeBytes = vd.SizeKiB * 1024 // 0 (unknown) if the volume was deleted
	return out, nil
}

// listBackup returns the state of a snapshot that was shipped to a remote.
func (s *Server) listBackup(ctx context.Context, h handle.SnapshotID) (*csi.ListSnapshotsResponse, error) {
	remote, b, err := s.findBackup(ctx, h)
	if status.Code(err) == codes.NotFound {
		return &csi.ListSnapshotsResponse{}, nil
	}
	if err != nil {
		return nil, err
	}
	snap, err := s.backupToCSI(ctx, handle.S3, remote, b)
	if err != nil {
		return nil, err
	}
	return &csi.ListSnapshotsResponse{Entries: []*csi.ListSnapshotsResponse_Entry{{Snapshot: snap}}}, nil
}

// findBackup returns the backup that a handle refers to. If the handle is only a snapshot name, it searches
// all buckets.
func (s *Server) findBackup(ctx context.Context, h handle.SnapshotID) (remote string, b v1.Backup, err error) {
	remotes := []string{h.Remote}
	switch h.Kind {
	case handle.InCluster, handle.Linstor:
		remotes = nil
	case "":
		all, err := s.cfg.Client.Remotes.ListS3(ctx)
		if err != nil {
			return "", b, rpcError(err, "cannot list the remotes")
		}
		remotes = nil
		for _, r := range all {
			remotes = append(remotes, r.RemoteName)
		}
	}
	filters := []client.Option{client.Query("snap_name", h.Name)}
	if h.Resource != "" {
		filters = append(filters, client.Query("rsc_name", h.Resource))
	}
	for _, r := range remotes {
		backups, err := s.listBackups(ctx, r, filters...)
		if client.IsNotFound(err) || status.Code(err) == codes.NotFound {
			continue
		}
		if err != nil {
			return r, b, err
		}
		if len(backups) > 0 {
			return r, backups[0], nil
		}
	}
	return "", b, status.Errorf(codes.NotFound, "snapshot %s not found, and there is no backup of that name in %s",
		h, strings.Join(remotes, ", "))
}

// downloadBackup starts downloading a backup to a node, as a snapshot of the resource it was taken from. That
// resource may have been deleted, or may never have existed in this cluster. downloadBackup always returns an
// error: once the download has started, the code Unavailable makes Kubernetes retry.
func (s *Server) downloadBackup(ctx context.Context, spec volumeSpec, nodes nodeList) error {
	h, err := handle.ParseSnapshot(spec.source.GetSnapshot().GetSnapshotId())
	if err != nil {
		return status.Errorf(codes.NotFound, "%v", err)
	}
	remote, b, err := s.findBackup(ctx, h)
	if err != nil {
		return err
	}
	if !b.Restorable {
		return status.Errorf(codes.Unavailable, "backup %s in %s cannot be restored (yet): %s",
			b.ID, remote, b.FailMessages)
	}
	var all []string
	for _, n := range nodes {
		all = append(all, n.name)
	}
	candidates := nodes.byPreference(spec, all)
	if len(candidates) == 0 {
		return status.Errorf(codes.ResourceExhausted, "no node in the requested topology of volume %s is ONLINE",
			spec.id)
	}
	in := v1.BackupRestore{LastBackup: b.ID, TargetRscName: b.OriginRsc, NodeName: candidates[0], DownloadOnly: true}
	if pools := spec.class.Filter.StoragePoolList; len(pools) > 0 {
		in.StorPoolMap = map[string]string{"*": pools[0]}
	}
	_, err = s.cfg.Client.ResourceDefinitions.Get(ctx, b.OriginRsc)
	definitionMissing := client.IsNotFound(err)
	if err != nil && !definitionMissing {
		return rpcError(err, "cannot get volume %s", b.OriginRsc)
	}
	if _, err := s.cfg.Client.Backups.Restore(ctx, remote, in); err != nil {
		return rpcError(err, "cannot download backup %s from %s", b.ID, remote)
	}
	if definitionMissing {
		// The restore created the resource definition only to hold the snapshot. Marking it as deleted makes
		// it go away together with the snapshot.
		_, err := s.cfg.Client.ResourceDefinitions.Modify(ctx, b.OriginRsc, v1.ResourceDefinitionModify{
			OverrideProps: map[string]string{propDeleted: "true"},
			DeleteProps:   []string{propCompleted, propStarted},
		})
		if err != nil {
			return rpcError(err, "cannot mark volume %s for cleanup", b.OriginRsc)
		}
	}
	return status.Errorf(codes.Unavailable, "backup %s is being downloaded from %s by node %s; Kubernetes will retry",
		b.ID, remote, candidates[0])
}

// deleteBackup deletes the backup that a handle refers to from its bucket.
func (s *Server) deleteBackup(ctx context.Context, h handle.SnapshotID) error {
	remote, b, err := s.findBackup(ctx, h)
	if status.Code(err) == codes.NotFound {
		return nil
	}
	if err != nil {
		return err
	}
	if b.Shipping {
		if _, err := s.cfg.Client.Backups.Abort(ctx, remote, v1.BackupAbort{
			RscName:  b.OriginRsc,
			Snapshot: b.OriginSnap,
			Create:   true,
		}); err != nil && !client.IsNotFound(err) {
			return rpcError(err, "cannot abort the backup of volume %s to %s", b.OriginRsc, remote)
		}
		return nil
	}
	if _, err := s.cfg.Client.Backups.Delete(ctx, remote, client.Query("id", b.ID)); err != nil &&
		!client.IsNotFound(err) {
		return rpcError(err, "cannot delete backup %s from %s", b.ID, remote)
	}
	return nil
}
