package controller

import (
	"cmp"
	"context"
	"errors"
	"slices"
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

// CreateSnapshot takes a snapshot of a volume.
func (s *Server) CreateSnapshot(
	ctx context.Context, r *csi.CreateSnapshotRequest,
) (*csi.CreateSnapshotResponse, error) {
	volume := r.GetSourceVolumeId()
	c, err := class.ParseSnapshotClass(r.GetParameters())
	switch {
	case r.GetName() == "":
		return nil, status.Error(codes.InvalidArgument, "snapshot name is missing")
	case volume == "":
		return nil, status.Error(codes.InvalidArgument, "source volume ID is missing")
	case isConsistencyGroup(handle.Resource(volume)):
		return nil, status.Errorf(codes.FailedPrecondition,
			"volume %s is in a consistency group; take a VolumeGroupSnapshot of the group", volume)
	case err != nil:
		return nil, status.Errorf(codes.InvalidArgument, "volume snapshot class: %v", err)
	}
	name := handle.SnapshotName(r.GetName())
	release, err := s.busy.Acquire("snapshot " + name)
	if err != nil {
		return nil, err
	}
	defer release()
	if c.Kind != handle.InCluster {
		return s.createBackup(ctx, r, name, c)
	}
	all, err := s.listSnapshots(ctx, "")
	if err != nil {
		return nil, err
	}
	for _, snap := range all {
		switch {
		case snap.Name != name: // another snapshot
		case !strings.EqualFold(snap.ResourceName, volume):
			return nil, status.Errorf(codes.AlreadyExists, "snapshot %s already exists for volume %s",
				name, snap.ResourceName)
		default:
			return s.snapshotResponse(snap)
		}
	}
	reply, err := s.cfg.Client.Snapshots.Create(ctx, volume, v1.Snapshot{Name: name, ResourceName: volume})
	if err != nil {
		return nil, snapshotError(err, "cannot take a snapshot of volume %s", volume)
	}
	s.logWarnings(name, reply)
	snap, err := s.cfg.Client.Snapshots.Get(ctx, volume, name)
	if err != nil {
		return nil, rpcError(err, "cannot get the snapshot of volume %s", volume)
	}
	return s.snapshotResponse(snap)
}

// logWarnings logs the controller's warnings about a new snapshot, such as a failed freeze.
// A successful CSI response has no field for them.
func (s *Server) logWarnings(snapshot string, reply *client.Reply) {
	for _, rc := range reply.RCs {
		if rc.RetCode.IsWarning() {
			s.cfg.Log.Warn("snapshot created with a warning", "snapshot", snapshot, "warning", rc.Message,
				"cause", rc.Cause)
		}
	}
}

// snapshotError is rpcError for a request that takes snapshots. If a satellite is offline, none remains, so the code is
// final: Kubernetes still retries, and the user can delete the VolumeSnapshot meanwhile.
func snapshotError(err error, format string, args ...any) error {
	out := rpcError(err, format, args...)
	refusal, isAPIError := errors.AsType[*client.APIError](err)
	if isAPIError && refusal.Has(v1.FailNotConnected) && status.Code(out) == codes.Internal {
		return status.Error(codes.FailedPrecondition, status.Convert(out).Message())
	}
	return out
}

// checkSettled fails while the controller is still taking or deleting the snapshot of an earlier attempt. One that is
// being taken must not get a final code, or Kubernetes could forget it.
func checkSettled(snap v1.Snapshot) error {
	switch {
	case slices.Contains(snap.Flags, "DELETE"):
		return status.Errorf(codes.FailedPrecondition,
			"snapshot %s of volume %s is left from an earlier attempt, and is taken again once it has been deleted",
			snap.Name, snap.ResourceName)
	case !slices.Contains(snap.Flags, "SUCCESSFUL") && !hasFailedFlag(snap):
		return status.Errorf(codes.Aborted, "snapshot %s of volume %s is still being taken",
			snap.Name, snap.ResourceName)
	}
	return nil
}

func hasFailedFlag(snap v1.Snapshot) bool {
	return slices.ContainsFunc(snap.Flags, func(f string) bool { return strings.HasPrefix(f, "FAILED") })
}

func (s *Server) snapshotResponse(snap v1.Snapshot) (*csi.CreateSnapshotResponse, error) {
	if err := checkSettled(snap); err != nil {
		return nil, err
	}
	out, ok := snapshotToCSI(snap)
	if !ok {
		return nil, failedSnapshotError(snap)
	}
	return &csi.CreateSnapshotResponse{Snapshot: out}, nil
}

func failedSnapshotError(snap v1.Snapshot) error {
	return status.Errorf(codes.Internal, "snapshot %s of volume %s failed (%v); delete it and create a new one",
		snap.Name, snap.ResourceName, snap.Flags)
}

// snapshotToCSI converts a snapshot to a CSI snapshot. It returns false if the snapshot failed.
func snapshotToCSI(snap v1.Snapshot) (*csi.Snapshot, bool) {
	if len(snap.VolumeDefinitions) == 0 || hasFailedFlag(snap) {
		return nil, false
	}
	out := &csi.Snapshot{SourceVolumeId: sourceVolumeID(snap), SizeBytes: snap.VolumeDefinitions[0].SizeKiB * 1024,
		SnapshotId: inClusterSnapshotID(snap),
		ReadyToUse: slices.Contains(snap.Flags, "SUCCESSFUL"), CreationTime: timestamppb.New(time.UnixMilli(0))}
	if len(snap.Snapshots) > 0 {
		out.CreationTime = timestamppb.New(time.UnixMilli(snap.Snapshots[0].CreateTimestamp))
	}
	return out, true
}

func inClusterSnapshotID(snap v1.Snapshot) string {
	resource, number := handle.Split(sourceVolumeID(snap))
	return handle.SnapshotID{Kind: handle.InCluster, Resource: resource, Number: number, Name: snap.Name}.String()
}

// DeleteSnapshot deletes a snapshot. If it was the last snapshot of a deleted volume, the resource definition
// is deleted too.
func (s *Server) DeleteSnapshot(
	ctx context.Context, r *csi.DeleteSnapshotRequest,
) (*csi.DeleteSnapshotResponse, error) {
	if r.GetSnapshotId() == "" {
		return nil, status.Error(codes.InvalidArgument, "snapshot ID is missing")
	}
	h, err := handle.ParseSnapshot(r.GetSnapshotId())
	if err != nil {
		return &csi.DeleteSnapshotResponse{}, nil //nolint:nilerr // CSI wants success for an unknown ID
	}
	if err := s.checkSnapshotDeletable(ctx, r.GetSnapshotId()); err != nil {
		return nil, err
	}
	// Only backups in buckets are deleted. A snapshot that was shipped to another cluster belongs to that
	// cluster.
	isBase, err := s.deleteBackup(ctx, h)
	if err == nil && !isBase {
		err = s.deleteLocalSnapshot(ctx, r.GetSnapshotId())
	}
	if err == nil && h.Kind == handle.S3 {
		err = s.deleteLocalSnapshot(ctx, spareOf(h).String())
	}
	if err != nil {
		return nil, err
	}
	return &csi.DeleteSnapshotResponse{}, nil
}

// checkSnapshotDeletable fails before the backup of a snapshot is released if its local part would remain.
func (s *Server) checkSnapshotDeletable(ctx context.Context, id string) error {
	snap, err := s.findSnapshot(ctx, id)
	switch {
	case status.Code(err) == codes.NotFound:
		return s.confirmAbsence(ctx, "snapshot "+id)
	case err != nil, snap.SnapshotDefinitionProps[propDeleteProtection] == "":
		return err
	}
	if _, err := s.cfg.Client.Snapshots.Delete(ctx, snap.ResourceName, snap.Name, client.DryRun()); err != nil {
		return rpcError(err, "cannot delete snapshot %s", snap.Name)
	}
	return nil
}

func (s *Server) deleteLocalSnapshot(ctx context.Context, id string) error {
	snap, err := s.findSnapshot(ctx, id)
	if status.Code(err) == codes.NotFound {
		return nil
	}
	if err != nil {
		return err
	}
	if isConsistencyGroup(snap.ResourceName) {
		return status.Errorf(codes.FailedPrecondition,
			"snapshot %s belongs to a consistency group; delete its VolumeGroupSnapshot", snap.Name)
	}
	release, err := s.busy.Acquire(snap.ResourceName)
	if err != nil {
		return err
	}
	defer release()
	if _, err := s.cfg.Client.Snapshots.Delete(ctx, snap.ResourceName, snap.Name); err != nil &&
		!client.IsNotFound(err) {
		return rpcError(err, "cannot delete snapshot %s", snap.Name)
	}
	return s.cleanUpDefinition(ctx, snap.ResourceName)
}

// cleanUpDefinition deletes the resource definition of a deleted volume once it has no snapshots or replicas
// left.
func (s *Server) cleanUpDefinition(ctx context.Context, id string) error {
	rd, err := s.cfg.Client.ResourceDefinitions.Get(ctx, id)
	if client.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return rpcError(err, "cannot get volume %s", id)
	}
	if rd.Props[propCompleted] != "" || rd.Props[propDeleted] == "" {
		return nil
	}
	snaps, err := s.cfg.Client.Snapshots.List(ctx, id)
	if err != nil {
		return rpcError(err, "cannot list the snapshots of volume %s", id)
	}
	replicas, err := s.cfg.Client.Resources.List(ctx, id)
	if err != nil {
		return rpcError(err, "cannot list the replicas of volume %s", id)
	}
	if len(snaps)+len(replicas) > 0 {
		return nil
	}
	return s.deleteDefinition(ctx, rd)
}

// ListSnapshots lists snapshots, optionally filtered by source volume or snapshot ID.
func (s *Server) ListSnapshots(ctx context.Context, r *csi.ListSnapshotsRequest) (*csi.ListSnapshotsResponse, error) {
	if r.GetSnapshotId() != "" {
		return s.listByID(ctx, r.GetSnapshotId())
	}
	all, err := s.listSnapshots(ctx, handle.Resource(r.GetSourceVolumeId()))
	if err != nil {
		return nil, err
	}
	var entries []*csi.ListSnapshotsResponse_Entry
	for _, snap := range all {
		out, ok := snapshotToCSI(snap)
		if ok && (r.GetSourceVolumeId() == "" || r.GetSourceVolumeId() == out.GetSourceVolumeId()) {
			entries = append(entries, &csi.ListSnapshotsResponse_Entry{Snapshot: out})
		}
	}
	page, next, err := paginate(entries, r.GetStartingToken(), r.GetMaxEntries())
	if err != nil {
		return nil, err
	}
	return &csi.ListSnapshotsResponse{Entries: page, NextToken: next}, nil
}

// listByID looks up a snapshot in the cluster, and in buckets if its handle can refer to a backup.
func (s *Server) listByID(ctx context.Context, id string) (*csi.ListSnapshotsResponse, error) {
	h, err := handle.ParseSnapshot(id)
	if err != nil {
		return &csi.ListSnapshotsResponse{}, nil //nolint:nilerr // CSI wants an empty list for an unknown id
	}
	snap, err := s.findSnapshot(ctx, id)
	if h.Kind == handle.S3 || status.Code(err) == codes.NotFound {
		return s.listBackup(ctx, h)
	}
	out, ok := snapshotToCSI(snap)
	if !ok {
		return &csi.ListSnapshotsResponse{}, err
	}
	out.SnapshotId = id
	return &csi.ListSnapshotsResponse{Entries: []*csi.ListSnapshotsResponse_Entry{{Snapshot: out}}}, nil
}

// listSnapshots returns the snapshots of a volume, or of all volumes if volume is empty, in a stable order.
func (s *Server) listSnapshots(ctx context.Context, volume string) ([]v1.Snapshot, error) {
	var filters []client.Option
	if volume != "" {
		filters = append(filters, client.Filter("resources", volume))
	}
	all, err := s.cfg.Client.Snapshots.View(ctx, filters...)
	if err != nil {
		return nil, rpcError(err, "cannot list the snapshots")
	}
	slices.SortStableFunc(all, func(a, b v1.Snapshot) int {
		return cmp.Or(cmp.Compare(a.ResourceName, b.ResourceName), cmp.Compare(a.Name, b.Name))
	})
	var out []v1.Snapshot
	for _, snap := range all {
		out = append(out, splitByVolume(snap)...)
	}
	return out, nil
}
