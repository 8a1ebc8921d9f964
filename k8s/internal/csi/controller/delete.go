package controller

import (
	"context"
	"errors"
	"slices"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/topology"
)

// DeleteVolume removes a volume with its data. Its snapshots stay, and its definition
// with them.
func (s *Server) DeleteVolume(ctx context.Context, r *csi.DeleteVolumeRequest) (*csi.DeleteVolumeResponse, error) {
	id, number := handle.Split(r.GetVolumeId())
	if id == "" {
		return nil, status.Error(codes.InvalidArgument, "the volume's id is missing")
	}
	release, err := s.busy.Take(id)
	if err != nil {
		return nil, err
	}
	defer release()
	rd, err := s.cfg.Client.ResourceDefinitions.Get(ctx, id)
	if client.IsNotFound(err) {
		return &csi.DeleteVolumeResponse{}, nil
	}
	if err != nil {
		return nil, failed(err, "look for volume %s", id)
	}
	if isGroup(id) || number != 0 {
		if last, err := s.deleteMember(ctx, id, number); !last {
			return &csi.DeleteVolumeResponse{}, err
		}
	}
	replicas, err := s.cfg.Client.Resources.List(ctx, id)
	if err != nil {
		return nil, failed(err, "list the replicas of volume %s", id)
	}
	if on := rd.Props[propServed]; on != "" {
		return nil, status.Errorf(codes.FailedPrecondition, "volume %s is still served by NFS on node %s; its server is being stopped", id, on)
	}
	for _, r := range replicas {
		if r.State != nil && r.State.InUse != nil && *r.State.InUse {
			return nil, status.Errorf(codes.FailedPrecondition, "volume %s is still in use on node %s", id, r.NodeName)
		}
	}
	snaps, err := s.cfg.Client.Snapshots.List(ctx, id)
	if err != nil {
		return nil, failed(err, "list the snapshots of volume %s", id)
	}
	if len(snaps) > 0 {
		err = s.leaveSnapshots(ctx, id, replicas)
	} else {
		err = s.deleteDefinition(ctx, rd)
	}
	if err != nil {
		return nil, err
	}
	return &csi.DeleteVolumeResponse{}, nil
}

// ForgetDeleted removes the definitions of deleted volumes whose last snapshot or replica has gone without a
// call of Kubernetes: its node was away then, or somebody else has deleted it.
func (s *Server) ForgetDeleted(ctx context.Context) error {
	all, err := s.cfg.Client.ResourceDefinitions.List(ctx)
	if err != nil {
		return failed(err, "list the volumes")
	}
	for _, rd := range all {
		if rd.Props[propDeleted] == "" {
			continue
		}
		if release, busy := s.busy.Take(rd.Name); busy == nil {
			err = errors.Join(err, s.forget(ctx, rd.Name))
			release()
		}
	}
	return err
}

func (s *Server) deleteDefinition(ctx context.Context, rd v1.ResourceDefinition) error {
	if _, err := s.cfg.Client.ResourceDefinitions.Delete(ctx, rd.Name); err != nil && !client.IsNotFound(err) {
		return failed(err, "delete volume %s", rd.Name)
	}
	s.dropGroup(ctx, rd.ResourceGroupName)
	return nil
}

// leaveSnapshots deletes the replicas only, those without a disk first: they use the
// others.
func (s *Server) leaveSnapshots(ctx context.Context, id string, replicas []v1.Resource) error {
	// From now on this is no volume any more, also if the rest has to be tried again.
	_, err := s.cfg.Client.ResourceDefinitions.Modify(ctx, id, v1.ResourceDefinitionModify{
		OverrideProps: map[string]string{propDeleted: "true"}, DeleteProps: []string{propDone, propBegun}})
	if err != nil {
		return failed(err, "mark volume %s as deleted", id)
	}
	slices.SortStableFunc(replicas, func(a, b v1.Resource) int {
		switch {
		case topology.HasDisk(a) == topology.HasDisk(b):
			return 0
		case topology.HasDisk(b):
			return -1
		}
		return 1
	})
	for _, r := range replicas {
		if _, err := s.cfg.Client.Resources.Delete(ctx, id, r.NodeName); err != nil && !client.IsNotFound(err) {
			return failed(err, "delete volume %s on node %s", id, r.NodeName)
		}
	}
	return nil
}
