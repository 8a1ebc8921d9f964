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

// publishClient mounts a shared volume from the server that has it.
func (s *Server) publishClient(ctx context.Context, r *csi.NodePublishVolumeRequest) (*csi.NodePublishVolumeResponse, error) {
	if r.GetVolumeCapability().GetMount() == nil {
		return nil, status.Errorf(codes.InvalidArgument, "volume %s is served by NFS, which has no raw devices", r.GetVolumeId())
	}
	at, err := share.Address(r.GetVolumeContext()[share.Export], r.GetVolumeId())
	if err != nil {
		return nil, status.Errorf(codes.InvalidArgument, "volume %s: %v", r.GetVolumeId(), err)
	}
	there, err := s.cfg.Mounter.Source(r.GetTargetPath())
	if err != nil {
		return nil, status.Errorf(codes.Internal, "volume %s: %v", r.GetVolumeId(), err)
	}
	if there != "" {
		return &csi.NodePublishVolumeResponse{}, nil
	}
	err = s.cfg.Mounter.MountNFS(ctx, mount.NFS{Server: at, Path: "/" + r.GetVolumeId(), Target: r.GetTargetPath(), ReadOnly: readOnly(r),
		Options: r.GetVolumeCapability().GetMount().GetMountFlags()})
	if err != nil {
		return nil, status.Errorf(codes.Unavailable, "mount volume %s, which 'kubectl describe pvc' says more of: %v", r.GetVolumeId(), err)
	}
	return &csi.NodePublishVolumeResponse{}, nil
}

// publishServer mounts the volume with the server's state, and within it the users' data.
func (s *Server) publishServer(ctx context.Context, r *csi.NodePublishVolumeRequest, resource string) (*csi.NodePublishVolumeResponse, error) {
	data, state := r.GetPublishContext()[controller.ContextDevice], r.GetPublishContext()[controller.ContextState]
	if data == "" || state == "" {
		return nil, status.Errorf(codes.InvalidArgument, "volume %s: its attachment names no devices for data and state", r.GetVolumeId())
	}
	outer := mount.Request{Device: state, Target: r.GetTargetPath(), FS: controller.DefaultFS}
	inner := stagingMount(r, data)
	inner.Target = filepath.Join(r.GetTargetPath(), share.Data)
	for _, m := range []mount.Request{outer, inner} {
		at, err := s.cfg.Mounter.Targets(m.Device)
		if err == nil && !slices.Contains(at, m.Target) {
			if len(at) > 0 {
				return nil, status.Errorf(codes.FailedPrecondition, "volume %s is still mounted at %s, and has one server at a time", resource, at[0])
			}
			err = s.cfg.Mounter.Mount(ctx, m)
		}
		if err != nil {
			return nil, status.Errorf(codes.Internal, "mount volume %s: %v", r.GetVolumeId(), err)
		}
	}
	return &csi.NodePublishVolumeResponse{}, nil
}
