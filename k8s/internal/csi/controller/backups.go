package controller

import (
	"context"
	"strings"
	"time"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/class"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

// backUp takes a snapshot and has it sent to a bucket or a cluster. It is ready when all of it is there.
func (s *Server) backUp(ctx context.Context, r *csi.CreateSnapshotRequest, name string, c class.Snapshots) (*csi.CreateSnapshotResponse, error) {
	if err := s.remote(ctx, c, r.GetSecrets()); err != nil {
		return nil, err
	}
	volume, at := r.GetSourceVolumeId(), c.Remote.RemoteName
	have, err := s.backups(ctx, at, client.Query("rsc_name", volume))
	if err != nil {
		return nil, err
	}
	for _, b := range have {
		if b.OriginSnap == name {
			return s.sent(ctx, c, b)
		}
	}
	incremental := c.Next(have, time.Now())
	var reply *client.Reply
	if c.Kind == handle.S3 {
		reply, err = s.cfg.Client.Backups.Create(ctx, at, v1.BackupCreate{RscName: volume, SnapName: name, Incremental: &incremental})
	} else {
		reply, err = s.cfg.Client.Backups.Ship(ctx, at, v1.BackupShip{SrcRscName: volume, SrcSnapName: name, DstRscName: handle.Volume("backup-" + volume),
			DstStorPool: c.TargetPool, DownloadOnly: true, AllowIncremental: &incremental})
	}
	if err != nil {
		return nil, failed(err, "back volume %s up to %s", volume, at)
	}
	s.logWarnings(name, reply)
	return s.sent(ctx, c, v1.Backup{OriginRsc: volume, OriginSnap: name, StartTimestamp: time.Now().UnixMilli(), Shipping: true})
}

func (s *Server) backups(ctx context.Context, remote string, only ...client.Option) ([]v1.Backup, error) {
	list, err := s.cfg.Client.Backups.List(ctx, remote, only...)
	if err != nil {
		return nil, failed(err, "list the backups in %s", remote)
	}
	var out []v1.Backup
	for _, b := range list.Linstor {
		out = append(out, b)
	}
	return out, nil
}

func (s *Server) sent(ctx context.Context, c class.Snapshots, b v1.Backup) (*csi.CreateSnapshotResponse, error) {
	out, err := s.away(ctx, c.Kind, c.Remote.RemoteName, b)
	if err != nil {
		return nil, err
	}
	if c.DeleteLocal && c.Kind == handle.S3 && out.GetReadyToUse() {
		if _, err := s.cfg.Client.Snapshots.Delete(ctx, b.OriginRsc, b.OriginSnap); err != nil && !client.IsNotFound(err) {
			return nil, failed(err, "delete the local copy of snapshot %s", b.OriginSnap)
		}
	}
	return &csi.CreateSnapshotResponse{Snapshot: out}, nil
}

// away is a backup as Kubernetes sees it.
func (s *Server) away(ctx context.Context, kind, remote string, b v1.Backup) (*csi.Snapshot, error) {
	if !b.Shipping && !b.Success {
		return nil, status.Errorf(codes.Internal, "the backup of volume %s to %s has failed: %s; delete the snapshot and take another one", b.OriginRsc, remote, b.FailMessages)
	}
	out := &csi.Snapshot{SourceVolumeId: b.OriginRsc, ReadyToUse: b.Success && !b.Shipping, CreationTime: timestamppb.New(time.UnixMilli(b.StartTimestamp)),
		SnapshotId: handle.SnapshotID{Kind: kind, Remote: remote, Resource: b.OriginRsc, Name: b.OriginSnap}.String()}
	vd, err := s.cfg.Client.VolumeDefinitions.Get(ctx, b.OriginRsc, 0)
	if err != nil && !client.IsNotFound(err) {
		return nil, failed(err, "look at volume %s", b.OriginRsc)
	}
	out.SizeBytes = vd.SizeKiB * 1024 // 0, for a volume that is gone, is unknown
	return out, nil
}

// listBackup tells how a snapshot is that was sent away.
func (s *Server) listBackup(ctx context.Context, h handle.SnapshotID) (*csi.ListSnapshotsResponse, error) {
	remote, b, err := s.find(ctx, h)
	if status.Code(err) == codes.NotFound {
		return &csi.ListSnapshotsResponse{}, nil
	}
	if err != nil {
		return nil, err
	}
	snap, err := s.away(ctx, handle.S3, remote, b)
	if err != nil {
		return nil, err
	}
	return &csi.ListSnapshotsResponse{Entries: []*csi.ListSnapshotsResponse_Entry{{Snapshot: snap}}}, nil
}

// find looks for the backup that a handle means; a bare name is looked for in every bucket.
func (s *Server) find(ctx context.Context, h handle.SnapshotID) (remote string, b v1.Backup, err error) {
	remotes := []string{h.Remote}
	switch h.Kind {
	case handle.InCluster, handle.Linstor:
		remotes = nil
	case "":
		all, err := s.cfg.Client.Remotes.ListS3(ctx)
		if err != nil {
			return "", b, failed(err, "list the remotes")
		}
		remotes = nil
		for _, r := range all {
			remotes = append(remotes, r.RemoteName)
		}
	}
	only := []client.Option{client.Query("snap_name", h.Name)}
	if h.Resource != "" {
		only = append(only, client.Query("rsc_name", h.Resource))
	}
	for _, r := range remotes {
		have, err := s.backups(ctx, r, only...)
		if client.IsNotFound(err) || status.Code(err) == codes.NotFound {
			continue
		}
		if err != nil || len(have) > 0 {
			return r, append(have, b)[0], err
		}
	}
	return "", b, status.Errorf(codes.NotFound, "there is no snapshot %s, and no backup of that name in %s", h, strings.Join(remotes, ", "))
}

// fetch has a node get a backup as a snapshot, beside others of the volume that it was taken of. That
// volume may be gone, or never have been in this cluster.
func (s *Server) fetch(ctx context.Context, o order, nodes nodes) error {
	h, err := handle.ParseSnapshot(o.source.GetSnapshot().GetSnapshotId())
	if err != nil {
		return status.Errorf(codes.NotFound, "%v", err)
	}
	remote, b, err := s.find(ctx, h)
	if err != nil {
		return err
	}
	if !b.Restorable {
		return status.Errorf(codes.Unavailable, "backup %s in %s cannot be restored (yet): %s", b.ID, remote, b.FailMessages)
	}
	var all []string
	for _, n := range nodes {
		all = append(all, n.name)
	}
	on := nodes.preferred(o, all)
	if len(on) == 0 {
		return status.Errorf(codes.ResourceExhausted, "no node is ONLINE where volume %s is wanted", o.id)
	}
	in := v1.BackupRestore{LastBackup: b.ID, TargetRscName: b.OriginRsc, NodeName: on[0], DownloadOnly: true}
	if pools := o.class.Filter.StoragePoolList; len(pools) > 0 {
		in.StorPoolMap = map[string]string{"*": pools[0]}
	}
	_, err = s.cfg.Client.ResourceDefinitions.Get(ctx, b.OriginRsc)
	absent := client.IsNotFound(err)
	if err != nil && !absent {
		return failed(err, "look for volume %s", b.OriginRsc)
	}
	if _, err := s.cfg.Client.Backups.Restore(ctx, remote, in); err != nil {
		return failed(err, "fetch backup %s from %s", b.ID, remote)
	}
	if absent {
		// What was made for the snapshot alone goes with it.
		_, err := s.cfg.Client.ResourceDefinitions.Modify(ctx, b.OriginRsc, v1.ResourceDefinitionModify{OverrideProps: map[string]string{propDeleted: "true"},
			DeleteProps: []string{propDone, propBegun}})
		if err != nil {
			return failed(err, "note what volume %s is there for", b.OriginRsc)
		}
	}
	return status.Errorf(codes.Unavailable, "backup %s is being fetched from %s by node %s; Kubernetes tries again", b.ID, remote, on[0])
}

// deleteBackup removes what a handle means from its bucket.
func (s *Server) deleteBackup(ctx context.Context, h handle.SnapshotID) error {
	remote, b, err := s.find(ctx, h)
	if status.Code(err) == codes.NotFound {
		return nil
	}
	if err != nil {
		return err
	}
	if b.Shipping {
		if _, err := s.cfg.Client.Backups.Abort(ctx, remote, v1.BackupAbort{RscName: b.OriginRsc, Snapshot: b.OriginSnap, Create: true}); err != nil && !client.IsNotFound(err) {
			return failed(err, "end the backup of volume %s to %s", b.OriginRsc, remote)
		}
		return nil
	}
	if _, err := s.cfg.Client.Backups.Delete(ctx, remote, client.Query("id", b.ID)); err != nil && !client.IsNotFound(err) {
		return failed(err, "delete backup %s from %s", b.ID, remote)
	}
	return nil
}
