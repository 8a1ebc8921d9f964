package node

import (
	"context"
	"path/filepath"
	"slices"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-storage/holdfast/k8s/internal/csi/controller"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/mount"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/share"
)

// publishClient mounts a shared volume from its NFS server.
func (s *Server) publishClient(
	ctx context.Context, r *csi.NodePublishVolumeRequest,
) (*csi.NodePublishVolumeResponse, error) {
	if r.GetVolumeCapability().GetMount() == nil {
		return nil, status.Errorf(codes.InvalidArgument,
			"volume %s is exported over NFS and cannot be used as a raw device", r.GetVolumeId())
	}
	server, err := share.Address(r.GetVolumeContext()[share.ExportAttribute], r.GetVolumeId())
	if err != nil {
		return nil, status.Errorf(codes.InvalidArgument, "volume %s: %v", r.GetVolumeId(), err)
	}
	source, err := s.cfg.Mounter.Source(r.GetTargetPath())
	if err != nil {
		return nil, status.Errorf(codes.Internal, "volume %s: %v", r.GetVolumeId(), err)
	}
	if source != "" {
		return &csi.NodePublishVolumeResponse{}, nil
	}
	err = s.cfg.Mounter.MountNFS(ctx, mount.NFS{
		Server:   server,
		Path:     "/" + r.GetVolumeId(),
		Target:   r.GetTargetPath(),
		ReadOnly: isReadOnly(r),
		Options:  r.GetVolumeCapability().GetMount().GetMountFlags(),
	})
	if err != nil {
		return nil, status.Errorf(codes.Unavailable,
			"cannot mount volume %s (see 'kubectl describe pvc' for details): %v", r.GetVolumeId(), err)
	}
	return &csi.NodePublishVolumeResponse{}, nil
}

// publishServer mounts the state volume of an NFS server, and the data volume inside it.
func (s *Server) publishServer(
	ctx context.Context, r *csi.NodePublishVolumeRequest, resource string,
) (*csi.NodePublishVolumeResponse, error) {
	data, state := r.GetPublishContext()[controller.ContextDevice], r.GetPublishContext()[controller.ContextStateDevice]
	if data == "" || state == "" {
		return nil, status.Errorf(codes.InvalidArgument,
			"volume %s: the publish context is missing the data or state device", r.GetVolumeId())
	}
	outer := mount.Request{Device: state, Target: r.GetTargetPath(), FS: controller.DefaultFS}
	inner := stagingMount(r, data)
	inner.Target = filepath.Join(r.GetTargetPath(), share.DataDir)
	for _, m := range []mount.Request{outer, inner} {
		targets, err := s.cfg.Mounter.Targets(m.Device)
		if err == nil && !slices.Contains(targets, m.Target) {
			if len(targets) > 0 {
				// The state volume may be mounted already, and after a final code the kubelet would not unmount it.
				return nil, status.Errorf(codes.Unavailable,
					"volume %s is still mounted at %s and allows only one NFS server at a time", resource, targets[0])
			}
			err = s.cfg.Mounter.Mount(ctx, m)
		}
		if err != nil {
			return nil, status.Errorf(codes.Internal, "cannot mount volume %s: %v", r.GetVolumeId(), err)
		}
	}
	return &csi.NodePublishVolumeResponse{}, nil
}
