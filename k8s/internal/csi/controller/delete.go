package controller

import (
	"context"
	"errors"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
	"github.com/holdfast-storage/holdfast/k8s/internal/recovery"
)

// DeleteVolume deletes a volume and its data. If the volume has snapshots, they are kept, and so is its
// resource definition.
func (s *Server) DeleteVolume(ctx context.Context, r *csi.DeleteVolumeRequest) (*csi.DeleteVolumeResponse, error) {
	id, number := handle.Split(r.GetVolumeId())
	if id == "" {
		return nil, status.Error(codes.InvalidArgument, "volume ID is missing")
	}
	release, err := s.busy.Acquire(id)
	if err != nil {
		return nil, err
	}
	defer release()
	rd, err := s.cfg.Client.ResourceDefinitions.Get(ctx, id)
	if client.IsNotFound(err) {
		return &csi.DeleteVolumeResponse{}, s.confirmAbsence(ctx, "volume "+id)
	}
	if err != nil {
		return nil, rpcError(err, "cannot get volume %s", id)
	}
	if isConsistencyGroup(id) || number != 0 {
		if last, err := s.deleteMember(ctx, id, number); !last {
			return &csi.DeleteVolumeResponse{}, err
		}
	}
	if node := rd.Props[propExportNode]; node != "" {
		return nil, status.Errorf(codes.FailedPrecondition,
			"volume %s is still exported over NFS on node %s; its server is being stopped", id, node)
	}
	snaps, err := s.cfg.Client.Snapshots.List(ctx, id)
	if err != nil {
		return nil, rpcError(err, "cannot list the snapshots of volume %s", id)
	}
	s.recordVolume(ctx, id)
	if len(snaps) > 0 {
		err = s.deleteKeepingSnapshots(ctx, rd)
	} else {
		err = s.deleteDefinition(ctx, rd)
	}
	if err != nil {
		return nil, err
	}
	return &csi.DeleteVolumeResponse{}, nil
}

// confirmAbsence decides whether the deletion of an object that the controller does not know has succeeded. Kubernetes
// would otherwise forget an object that the recovery of a lost database brings back.
func (s *Server) confirmAbsence(ctx context.Context, object string) error {
	if err := recovery.CheckComplete(ctx, s.cfg.Client); err != nil {
		return status.Errorf(codes.Unavailable, "it is unknown whether %s still exists: %v", object, err)
	}
	return nil
}

// CleanUpDeleted removes the resource definitions of deleted volumes whose last snapshot or replica
// disappeared without a CSI request. This happens if a node was offline when the volume was deleted, or if
// another client deleted the snapshot.
func (s *Server) CleanUpDeleted(ctx context.Context) error {
	all, err := s.cfg.Client.ResourceDefinitions.List(ctx)
	if err != nil {
		return rpcError(err, "cannot list the volumes")
	}
	for _, rd := range all {
		if rd.Props[propDeleted] == "" {
			continue
		}
		if release, busyErr := s.busy.Acquire(rd.Name); busyErr == nil {
			err = errors.Join(err, s.cleanUpDefinition(ctx, rd.Name))
			release()
		}
	}
	return errors.Join(err, s.cleanUpGroups(ctx, all))
}

func (s *Server) deleteDefinition(ctx context.Context, rd v1.ResourceDefinition) error {
	if _, err := s.cfg.Client.ResourceDefinitions.Delete(ctx, rd.Name); err != nil && !client.IsNotFound(err) {
		return rpcError(err, "cannot delete volume %s", rd.Name)
	}
	s.deleteGroupIfUnused(ctx, rd.ResourceGroupName)
	return nil
}

// deleteKeepingSnapshots deletes only the replicas of a volume. It uses one request, so that all of them remain if
// the device is opened meanwhile.
func (s *Server) deleteKeepingSnapshots(ctx context.Context, rd v1.ResourceDefinition) error {
	id := rd.Name
	// From here on the resource no longer counts as a volume, even if the remaining steps have to be retried.
	_, err := s.cfg.Client.ResourceDefinitions.Modify(ctx, id, v1.ResourceDefinitionModify{
		OverrideProps: map[string]string{propDeleted: "true"}, DeleteProps: []string{propCompleted, propStarted}})
	if err != nil {
		return rpcError(err, "cannot mark volume %s as deleted", id)
	}
	_, err = s.cfg.Client.ResourceDefinitions.Truncate(ctx, id)
	if err == nil || client.IsNotFound(err) {
		return nil
	}
	if client.HasCode(err, v1.FailInUse) && rd.Props[propDeleted] == "" {
		s.unmarkDeleted(ctx, rd)
	}
	return rpcError(err, "cannot delete the replicas of volume %s", id)
}

// unmarkDeleted keeps a volume usable whose deletion the controller has refused, for example because it is protected.
// rd is its definition before the attempt.
func (s *Server) unmarkDeleted(ctx context.Context, rd v1.ResourceDefinition) {
	change := v1.ResourceDefinitionModify{OverrideProps: map[string]string{}, DeleteProps: []string{propDeleted}}
	for _, key := range []string{propCompleted, propStarted} {
		if value := rd.Props[key]; value != "" {
			change.OverrideProps[key] = value
		}
	}
	if _, err := s.cfg.Client.ResourceDefinitions.Modify(ctx, rd.Name, change); err != nil {
		s.cfg.Log.Warn("a volume that was not deleted is still marked as deleted", "volume", rd.Name, "error", err)
	}
}
