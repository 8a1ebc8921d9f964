package node

import (
	"context"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/health"
)

// NodeGetVolumeHealth reports whether the pods on this node can use a volume.
func (s *Server) NodeGetVolumeHealth(
	ctx context.Context, r *csi.NodeGetVolumeHealthRequest,
) (*csi.NodeGetVolumeHealthResponse, error) {
	id := r.GetVolumeId()
	if err := requireFields("volume ID", handle.Resource(id)); err != nil {
		return nil, err
	}
	for _, path := range []string{r.GetStagingTargetPath(), r.GetVolumePublishPath()} {
		failure, err := s.cfg.Mounter.Failure(path)
		if err != nil {
			return nil, status.Errorf(codes.Internal, "volume %s: %v", id, err)
		}
		if failure != "" {
			return &csi.NodeGetVolumeHealthResponse{VolumeHealth: health.FailedFileSystem(id, s.cfg.Node, failure)}, nil
		}
	}
	replicas, err := s.cfg.Client.Resources.View(ctx, client.Filter("resources", handle.Resource(id)))
	if err != nil {
		return nil, status.Errorf(codes.Unavailable, "cannot list the replicas of volume %s: %v", id, err)
	}
	if len(replicas) == 0 {
		return nil, status.Errorf(codes.NotFound, "volume %s has no replicas", id)
	}
	return &csi.NodeGetVolumeHealthResponse{VolumeHealth: health.OnNode(id, s.cfg.Node, replicas)}, nil
}

// NodeGetStorageHealth reports the health of this node's satellite and storage pools.
func (s *Server) NodeGetStorageHealth(
	ctx context.Context, _ *csi.NodeGetStorageHealthRequest,
) (*csi.NodeGetStorageHealthResponse, error) {
	n, err := s.cfg.Client.Nodes.Get(ctx, s.cfg.Node)
	if err != nil {
		return nil, status.Errorf(codes.Unavailable, "cannot get node %s: %v", s.cfg.Node, err)
	}
	pools, err := s.cfg.Client.StoragePools.List(ctx, s.cfg.Node, client.Cached())
	if err != nil {
		return nil, status.Errorf(codes.Unavailable, "cannot list the storage pools of node %s: %v", s.cfg.Node, err)
	}
	return &csi.NodeGetStorageHealthResponse{BackendHealth: health.Node(n, pools)}, nil
}
