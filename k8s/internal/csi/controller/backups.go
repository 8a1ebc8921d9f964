package controller

import (
	"context"
	"slices"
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
// the transfer is complete. A failed transfer is repeated from the same snapshot, whose time Kubernetes has reported.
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
	var failure *v1.Backup
	for _, b := range backups {
		switch {
		case b.OriginSnap != name || b.Released:
		case hasFailed(b):
			failure = &b
		default:
			return s.backupResponse(ctx, c, b)
		}
	}
	snap, isNew, err := s.ensureLocalSnapshot(ctx, volume, name, failure)
	if err != nil {
		return nil, err
	}
	incremental := c.AllowsIncremental(slices.DeleteFunc(backups, hasFailed), time.Now())
	if err := s.startUpload(ctx, c, snap, incremental); err != nil {
		if isNew { // Kubernetes has no handle with which it could delete the snapshot
			_, _ = s.cfg.Client.Snapshots.Delete(ctx, volume, name) // refused if the upload has started after all
		}
		return nil, err
	}
	if failure != nil {
		// Kubernetes retries after any code, but only a final code lets the user delete the snapshot meanwhile.
		return nil, status.Errorf(codes.Internal, "backup of volume %s to %s failed, and is being repeated: %s",
			volume, remote, failure.FailMessages)
	}
	return s.backupResponse(ctx, c, v1.Backup{
		OriginRsc:      volume,
		OriginSnap:     name,
		StartTimestamp: time.Now().UnixMilli(),
		Shipping:       true,
	})
}

// hasFailed reports whether an entry of a listing is a failed upload, as opposed to a backup in the bucket.
func hasFailed(b v1.Backup) bool {
	return b.S3 == nil && b.StartTimestamp > 0 && !b.Shipping && !b.Success
}

// ensureLocalSnapshot returns the snapshot for a backup. The driver takes it, because the controller deletes a snapshot
// of its own if the upload fails.
func (s *Server) ensureLocalSnapshot(
	ctx context.Context, volume, name string, failure *v1.Backup,
) (snap v1.Snapshot, isNew bool, err error) {
	snap, err = s.cfg.Client.Snapshots.Get(ctx, volume, name)
	switch {
	case err == nil:
		return snap, false, checkSettled(snap)
	case !client.IsNotFound(err):
		return snap, false, rpcError(err, "cannot get the snapshot of volume %s", volume)
	case failure != nil:
		return snap, false, status.Errorf(codes.Internal,
			"backup of volume %s failed: %s; its local snapshot was deleted, so delete the snapshot and create a "+
				"new one", volume, failure.FailMessages)
	}
	snap = v1.Snapshot{Name: name, ResourceName: volume}
	reply, err := s.cfg.Client.Snapshots.Create(ctx, volume, snap)
	if err != nil {
		return snap, false, snapshotError(err, "cannot take a snapshot of volume %s", volume)
	}
	s.logWarnings(name, reply)
	return snap, true, nil
}

func (s *Server) startUpload(ctx context.Context, c class.SnapshotClass, snap v1.Snapshot, incremental bool) error {
	volume, remote := snap.ResourceName, c.Remote.RemoteName
	var reply *client.Reply
	var err error
	if c.Kind == handle.S3 {
		reply, err = s.cfg.Client.Backups.Create(ctx, remote, v1.BackupCreate{
			RscName:     volume,
			SnapName:    snap.Name,
			Incremental: &incremental,
		})
	} else {
		reply, err = s.cfg.Client.Backups.Ship(ctx, remote, v1.BackupShip{
			SrcRscName:       volume,
			SrcSnapName:      snap.Name,
			DstRscName:       handle.VolumeName("backup-" + volume),
			DstStorPool:      c.TargetPool,
			DownloadOnly:     true,
			AllowIncremental: &incremental,
		})
	}
	if err != nil {
		return rpcError(err, "cannot back up volume %s to %s", volume, remote)
	}
	s.logWarnings(snap.Name, reply)
	return nil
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
			"backup of volume %s in %s is not usable: %s; check the secret and the events of the volume snapshot class",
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

// findBackup returns the backup that a handle refers to. A released backup belongs to a deleted snapshot.
func (s *Server) findBackup(ctx context.Context, h handle.SnapshotID) (remote string, b v1.Backup, err error) {
	remote, all, err := s.backupsOf(ctx, h)
	if err != nil {
		return "", b, err
	}
	if len(all) == 0 {
		return "", b, status.Errorf(codes.NotFound, "snapshot %s not found, and there is no backup of that name", h)
	}
	if all = slices.DeleteFunc(all, func(b v1.Backup) bool { return b.Released }); len(all) == 0 {
		return "", b, status.Errorf(codes.NotFound, "backup %s was released when its VolumeSnapshot was deleted, and "+
			"can disappear at any time; choose one that 'kubectl linstor backup list %s' shows as Success", h, remote)
	}
	return remote, all[max(slices.IndexFunc(all, func(b v1.Backup) bool { return !hasFailed(b) }), 0)], nil
}

// backupsOf returns the backups and the failed uploads of a snapshot. If its handle is only a name, it searches all
// buckets.
func (s *Server) backupsOf(ctx context.Context, h handle.SnapshotID) (remote string, _ []v1.Backup, _ error) {
	if h.Kind != handle.S3 && h.Kind != "" {
		return "", nil, nil
	}
	all, err := s.cfg.Client.Remotes.ListS3(ctx)
	if err != nil {
		return "", nil, rpcError(err, "cannot list the remotes")
	}
	var remotes []string
	for _, r := range all {
		remotes = append(remotes, r.RemoteName)
	}
	filters := []client.Option{client.Query("snap_name", h.Name)}
	if h.Kind == handle.S3 {
		if !containsFold(remotes, h.Remote) {
			if err := s.recreateRemote(ctx, h.Remote); err != nil {
				return "", nil, err
			}
		}
		remotes, filters = []string{h.Remote}, append(filters, client.Query("rsc_name", h.Resource))
	}
	for _, r := range remotes {
		if backups, err := s.listBackups(ctx, r, filters...); err != nil || len(backups) > 0 {
			return r, backups, err
		}
	}
	return "", nil, nil
}

// deleteBackup releases the backup that a handle refers to. The controller keeps it for as long as later backups or a
// lock need it. isBase is set if a running upload reads the local snapshot, which the controller deletes afterward.
func (s *Server) deleteBackup(ctx context.Context, h handle.SnapshotID) (isBase bool, _ error) {
	remote, backups, err := s.backupsOf(ctx, h)
	if err != nil {
		return false, err
	}
	if i := slices.IndexFunc(backups, func(b v1.Backup) bool { return b.Shipping }); i >= 0 {
		b := backups[i]
		abort := v1.BackupAbort{RscName: b.OriginRsc, Snapshot: b.OriginSnap, Create: true}
		if _, err := s.cfg.Client.Backups.Abort(ctx, remote, abort); err != nil {
			return false, rpcError(err, "cannot abort the backup of volume %s to %s", b.OriginRsc, remote)
		}
		// The upload may have finished just before.
		if remote, backups, err = s.backupsOf(ctx, h); err != nil {
			return false, err
		}
	}
	for _, b := range slices.DeleteFunc(backups, hasFailed) {
		reply, err := s.cfg.Client.Backups.Delete(ctx, remote, client.Query("id", b.ID),
			client.Query("when_unused", "true"))
		if err != nil {
			// NotFound means that the backup cannot be read, not that it is gone.
			return false, status.Error(codes.FailedPrecondition,
				status.Convert(rpcError(err, "cannot delete backup %s from %s", b.ID, remote)).Message())
		}
		for _, rc := range reply.RCs {
			if rc.RetCode.IsWarning() {
				s.cfg.Log.Info("snapshot deleted", "snapshot", h.Name, "note", rc.Message, "cause", rc.Cause)
			}
		}
		others, err := s.listBackups(ctx, remote, client.Query("rsc_name", b.OriginRsc))
		if err != nil {
			return false, err
		}
		isBase = isBase || slices.ContainsFunc(others, func(o v1.Backup) bool {
			return o.Shipping && o.BasedOnID == b.ID
		})
	}
	return isBase, nil
}
