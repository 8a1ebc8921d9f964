package controller

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/timestamppb"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/class"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

// GroupControllerGetCapabilities reports support for volume group snapshots.
func (s *Server) GroupControllerGetCapabilities(
	context.Context, *csi.GroupControllerGetCapabilitiesRequest,
) (*csi.GroupControllerGetCapabilitiesResponse, error) {
	return &csi.GroupControllerGetCapabilitiesResponse{Capabilities: []*csi.GroupControllerServiceCapability{{
		Type: &csi.GroupControllerServiceCapability_Rpc{Rpc: &csi.GroupControllerServiceCapability_RPC{
			Type: csi.GroupControllerServiceCapability_RPC_CREATE_DELETE_GET_VOLUME_GROUP_SNAPSHOT}}}}}, nil
}

// CreateVolumeGroupSnapshot takes snapshots of several volumes at the same instant. All of them get the name
// of the group snapshot.
func (s *Server) CreateVolumeGroupSnapshot(
	ctx context.Context, r *csi.CreateVolumeGroupSnapshotRequest,
) (*csi.CreateVolumeGroupSnapshotResponse, error) {
	if r.GetName() == "" || len(r.GetSourceVolumeIds()) == 0 {
		return nil, status.Error(codes.InvalidArgument, "group snapshot name or source volume IDs are missing")
	}
	if c, err := class.ParseSnapshotClass(r.GetParameters()); err != nil || c.Kind != handle.InCluster {
		return nil, status.Errorf(codes.InvalidArgument, "volume group snapshot class: %v",
			cmp.Or(err, errors.New("group snapshots cannot be sent to remotes; use the type InCluster")))
	}
	var resources []string
	for _, id := range r.GetSourceVolumeIds() {
		resources = append(resources, handle.Resource(id))
	}
	resources = slices.Compact(slices.Sorted(slices.Values(resources)))
	name := handle.SnapshotName(r.GetName())
	release, err := s.busy.Acquire("snapshot " + name)
	if err != nil {
		return nil, err
	}
	defer release()
	snaps, err := s.snapshotsNamed(ctx, name)
	if err != nil {
		return nil, err
	}
	if len(snaps) == 0 {
		in := v1.CreateMultiSnapshotRequest{}
		for _, v := range resources {
			in.Snapshots = append(in.Snapshots, v1.Snapshot{Name: name, ResourceName: v})
		}
		reply, err := s.cfg.Client.Snapshots.CreateMulti(ctx, in)
		if err != nil {
			return nil, snapshotError(err, "cannot take a group snapshot of %d volumes", len(in.Snapshots))
		}
		s.logWarnings(name, reply)
		if snaps, err = s.snapshotsNamed(ctx, name); err != nil {
			return nil, err
		}
	}
	var sources []string
	for _, snap := range snaps {
		if err := checkSettled(snap); err != nil {
			return nil, err
		}
		sources = append(sources, snap.ResourceName)
	}
	if sources = slices.Compact(sources); !slices.Equal(sources, resources) {
		return nil, status.Errorf(codes.AlreadyExists, "group snapshot %s already exists for the volumes %v",
			name, sources)
	}
	snaps = slices.DeleteFunc(snaps, func(snap v1.Snapshot) bool {
		return !slices.Contains(r.GetSourceVolumeIds(), sourceVolumeID(snap))
	})
	out, err := groupSnapshotToCSI(name, snaps)
	if err != nil {
		return nil, err
	}
	return &csi.CreateVolumeGroupSnapshotResponse{GroupSnapshot: out}, nil
}

// snapshotsNamed returns the snapshots with the given name, sorted by volume.
func (s *Server) snapshotsNamed(ctx context.Context, name string) ([]v1.Snapshot, error) {
	all, err := s.listSnapshots(ctx, "")
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(all, func(snap v1.Snapshot) bool { return snap.Name != name }), nil
}

func groupSnapshotToCSI(name string, members []v1.Snapshot) (*csi.VolumeGroupSnapshot, error) {
	out := &csi.VolumeGroupSnapshot{GroupSnapshotId: name, ReadyToUse: true}
	for _, m := range members {
		d, ok := snapshotToCSI(m)
		if !ok {
			return nil, status.Errorf(codes.Internal,
				"snapshot %s of volume %s failed (%v); delete the group snapshot and create a new one",
				m.Name, m.ResourceName, m.Flags)
		}
		d.GroupSnapshotId = name
		out.Snapshots = append(out.Snapshots, d)
		out.ReadyToUse = out.GetReadyToUse() && d.GetReadyToUse()
		out.CreationTime = timestamppb.New(d.GetCreationTime().AsTime())
	}
	return out, nil
}

// GetVolumeGroupSnapshot returns the state of a group snapshot.
func (s *Server) GetVolumeGroupSnapshot(
	ctx context.Context, r *csi.GetVolumeGroupSnapshotRequest,
) (*csi.GetVolumeGroupSnapshotResponse, error) {
	snaps, err := s.groupMembers(ctx, r.GetGroupSnapshotId(), r.GetSnapshotIds())
	if err != nil {
		return nil, err
	}
	if len(snaps) == 0 {
		return nil, status.Errorf(codes.NotFound, "group snapshot %s not found", r.GetGroupSnapshotId())
	}
	out, err := groupSnapshotToCSI(r.GetGroupSnapshotId(), snaps)
	if err != nil {
		return nil, err
	}
	return &csi.GetVolumeGroupSnapshotResponse{GroupSnapshot: out}, nil
}

// groupMembers returns the snapshots of a group snapshot. If ids is not empty, it must list all of them.
func (s *Server) groupMembers(ctx context.Context, group string, ids []string) ([]v1.Snapshot, error) {
	if group == "" {
		return nil, status.Error(codes.InvalidArgument, "group snapshot ID is missing")
	}
	snaps, err := s.snapshotsNamed(ctx, group)
	if err != nil {
		return nil, err
	}
	for _, snap := range snaps {
		id := inClusterSnapshotID(snap)
		if len(ids) > 0 && !isConsistencyGroup(snap.ResourceName) && !slices.Contains(ids, id) {
			return nil, status.Errorf(codes.InvalidArgument,
				"snapshot %s belongs to group snapshot %s but is not listed in the request", id, group)
		}
	}
	return snaps, nil
}

// DeleteVolumeGroupSnapshot deletes all snapshots of a group snapshot.
func (s *Server) DeleteVolumeGroupSnapshot(
	ctx context.Context, r *csi.DeleteVolumeGroupSnapshotRequest,
) (*csi.DeleteVolumeGroupSnapshotResponse, error) {
	snaps, err := s.groupMembers(ctx, r.GetGroupSnapshotId(), r.GetSnapshotIds())
	if err != nil {
		return nil, err
	}
	for _, snap := range snaps {
		if _, err := s.cfg.Client.Snapshots.Delete(ctx, snap.ResourceName, snap.Name); err != nil &&
			!client.IsNotFound(err) {
			return nil, rpcError(err, "cannot delete snapshot %s of volume %s", snap.Name, snap.ResourceName)
		}
		if err := s.cleanUpDefinition(ctx, snap.ResourceName); err != nil {
			return nil, err
		}
	}
	return &csi.DeleteVolumeGroupSnapshotResponse{}, nil
}
