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

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/class"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

// GroupControllerGetCapabilities says that snapshots of several volumes can be taken at
// the same moment.
func (s *Server) GroupControllerGetCapabilities(context.Context, *csi.GroupControllerGetCapabilitiesRequest) (*csi.GroupControllerGetCapabilitiesResponse, error) {
	return &csi.GroupControllerGetCapabilitiesResponse{Capabilities: []*csi.GroupControllerServiceCapability{{
		Type: &csi.GroupControllerServiceCapability_Rpc{Rpc: &csi.GroupControllerServiceCapability_RPC{
			Type: csi.GroupControllerServiceCapability_RPC_CREATE_DELETE_GET_VOLUME_GROUP_SNAPSHOT}}}}}, nil
}

// CreateVolumeGroupSnapshot takes snapshots of several volumes at one moment. They all
// have the name of the group.
func (s *Server) CreateVolumeGroupSnapshot(ctx context.Context, r *csi.CreateVolumeGroupSnapshotRequest) (*csi.CreateVolumeGroupSnapshotResponse, error) {
	if r.GetName() == "" || len(r.GetSourceVolumeIds()) == 0 {
		return nil, status.Error(codes.InvalidArgument, "the group's name or the ids of its volumes are missing")
	}
	if c, err := class.ParseSnapshots(r.GetParameters()); err != nil || c.Kind != handle.InCluster {
		return nil, status.Errorf(codes.InvalidArgument, "volume group snapshot class: %v", cmp.Or(err, errors.New("group snapshots are not sent to remotes; use the type InCluster")))
	}
	var resources []string
	for _, id := range r.GetSourceVolumeIds() {
		resources = append(resources, handle.Resource(id))
	}
	resources = slices.Compact(slices.Sorted(slices.Values(resources)))
	name := handle.Snapshot(r.GetName())
	release, err := s.busy.Take("snapshot " + name)
	if err != nil {
		return nil, err
	}
	defer release()
	have, err := s.group(ctx, name)
	if err != nil {
		return nil, err
	}
	if len(have) == 0 {
		in := v1.CreateMultiSnapshotRequest{}
		for _, v := range resources {
			in.Snapshots = append(in.Snapshots, v1.Snapshot{Name: name, ResourceName: v})
		}
		reply, err := s.cfg.Client.Snapshots.CreateMulti(ctx, in)
		if err != nil {
			return nil, failed(err, "take snapshots of %d volumes at once", len(in.Snapshots))
		}
		s.logWarnings(name, reply)
		if have, err = s.group(ctx, name); err != nil {
			return nil, err
		}
	}
	var of []string
	for _, snap := range have {
		of = append(of, snap.ResourceName)
	}
	if of = slices.Compact(of); !slices.Equal(of, resources) {
		return nil, status.Errorf(codes.AlreadyExists, "the snapshots %s are there, of the volumes %v", name, of)
	}
	have = slices.DeleteFunc(have, func(snap v1.Snapshot) bool { return !slices.Contains(r.GetSourceVolumeIds(), sourceOf(snap)) })
	out, err := grouped(name, have)
	if err != nil {
		return nil, err
	}
	return &csi.CreateVolumeGroupSnapshotResponse{GroupSnapshot: out}, nil
}

// group lists the snapshots of a name, sorted by volume.
func (s *Server) group(ctx context.Context, name string) ([]v1.Snapshot, error) {
	all, err := s.snapshots(ctx, "")
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(all, func(snap v1.Snapshot) bool { return snap.Name != name }), nil
}

func grouped(name string, members []v1.Snapshot) (*csi.VolumeGroupSnapshot, error) {
	out := &csi.VolumeGroupSnapshot{GroupSnapshotId: name, ReadyToUse: true}
	for _, m := range members {
		d, ok := described(m)
		if !ok {
			return nil, status.Errorf(codes.Internal, "snapshot %s of volume %s has failed (%v); delete the group and take another one", m.Name, m.ResourceName, m.Flags)
		}
		d.GroupSnapshotId = name
		out.Snapshots = append(out.Snapshots, d)
		out.ReadyToUse = out.GetReadyToUse() && d.GetReadyToUse()
		out.CreationTime = timestamppb.New(d.GetCreationTime().AsTime())
	}
	return out, nil
}

// GetVolumeGroupSnapshot tells what is known of a group.
func (s *Server) GetVolumeGroupSnapshot(ctx context.Context, r *csi.GetVolumeGroupSnapshotRequest) (*csi.GetVolumeGroupSnapshotResponse, error) {
	have, err := s.members(ctx, r.GetGroupSnapshotId(), r.GetSnapshotIds())
	if err != nil {
		return nil, err
	}
	if len(have) == 0 {
		return nil, status.Errorf(codes.NotFound, "there is no group snapshot %s", r.GetGroupSnapshotId())
	}
	out, err := grouped(r.GetGroupSnapshotId(), have)
	if err != nil {
		return nil, err
	}
	return &csi.GetVolumeGroupSnapshotResponse{GroupSnapshot: out}, nil
}

// members finds the snapshots of a group; ids that are given must be all of them.
func (s *Server) members(ctx context.Context, group string, ids []string) ([]v1.Snapshot, error) {
	if group == "" {
		return nil, status.Error(codes.InvalidArgument, "the group's id is missing")
	}
	have, err := s.group(ctx, group)
	if err != nil {
		return nil, err
	}
	for _, snap := range have {
		id := localID(snap)
		if len(ids) > 0 && !isGroup(snap.ResourceName) && !slices.Contains(ids, id) {
			return nil, status.Errorf(codes.InvalidArgument, "snapshot %s is one of the group %s and is not named", id, group)
		}
	}
	return have, nil
}

// DeleteVolumeGroupSnapshot removes the snapshots of a group.
func (s *Server) DeleteVolumeGroupSnapshot(ctx context.Context, r *csi.DeleteVolumeGroupSnapshotRequest) (*csi.DeleteVolumeGroupSnapshotResponse, error) {
	have, err := s.members(ctx, r.GetGroupSnapshotId(), r.GetSnapshotIds())
	if err != nil {
		return nil, err
	}
	for _, snap := range have {
		if _, err := s.cfg.Client.Snapshots.Delete(ctx, snap.ResourceName, snap.Name); err != nil && !client.IsNotFound(err) {
			return nil, failed(err, "delete snapshot %s of volume %s", snap.Name, snap.ResourceName)
		}
		if err := s.forget(ctx, snap.ResourceName); err != nil {
			return nil, err
		}
	}
	return &csi.DeleteVolumeGroupSnapshotResponse{}, nil
}
