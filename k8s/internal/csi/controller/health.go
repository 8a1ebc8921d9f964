package controller

import (
	"context"

	"github.com/container-storage-interface/spec/lib/go/csi"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/health"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/share"
)

// ControllerGetVolumeHealth reports whether all replicas of a volume are usable.
func (s *Server) ControllerGetVolumeHealth(
	ctx context.Context, r *csi.ControllerGetVolumeHealthRequest,
) (*csi.ControllerGetVolumeHealthResponse, error) {
	id, _ := share.ParseServerHandle(r.GetVolumeId())
	rd, err := s.getVolume(ctx, id)
	if err != nil {
		return nil, err
	}
	replicas, err := s.cfg.Client.Resources.View(ctx, client.Filter("resources", rd.Name))
	if err != nil {
		return nil, rpcError(err, "cannot list the replicas of volume %s", id)
	}
	return &csi.ControllerGetVolumeHealthResponse{VolumeHealth: health.Volume(r.GetVolumeId(), replicas)}, nil
}

// ControllerListVolumeHealth reports the health of all volumes.
func (s *Server) ControllerListVolumeHealth(
	ctx context.Context, r *csi.ControllerListVolumeHealthRequest,
) (*csi.ControllerListVolumeHealthResponse, error) {
	page, err := s.ListVolumes(ctx, &csi.ListVolumesRequest{
		MaxEntries:    r.GetMaxEntries(),
		StartingToken: r.GetStartingToken(),
	})
	if err != nil {
		return nil, err
	}
	all, err := s.cfg.Client.Resources.View(ctx)
	if err != nil {
		return nil, rpcError(err, "cannot list the replicas")
	}
	replicas := map[string][]v1.ResourceWithVolumes{}
	for _, replica := range all {
		replicas[replica.Name] = append(replicas[replica.Name], replica)
	}
	out := &csi.ControllerListVolumeHealthResponse{NextToken: page.GetNextToken()}
	for _, e := range page.GetEntries() {
		id := e.GetVolume().GetVolumeId()
		out.Entries = append(out.Entries, health.Volume(id, replicas[handle.Resource(id)]))
	}
	return out, nil
}
