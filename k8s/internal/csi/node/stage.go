package node

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-storage/holdfast/k8s/internal/csi/controller"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/mount"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/share"
)

// volumeRequest holds the methods that stage and publish requests have in common.
type volumeRequest interface {
	GetVolumeId() string
	GetStagingTargetPath() string
	GetVolumeCapability() *csi.VolumeCapability
	GetVolumeContext() map[string]string
	GetPublishContext() map[string]string
}

// NodeStageVolume mounts a file system once for all pods of the node, which get bind mounts of it. Raw
// volumes, NFS clients and NFS servers are not staged; they are mounted when they are published.
func (s *Server) NodeStageVolume(
	ctx context.Context, r *csi.NodeStageVolumeRequest,
) (*csi.NodeStageVolumeResponse, error) {
	if err := requireFields("volume ID", r.GetVolumeId(), "staging path", r.GetStagingTargetPath()); err != nil {
		return nil, err
	}
	if r.GetVolumeCapability().GetAccessType() == nil {
		return nil, status.Error(codes.InvalidArgument, "volume capability is missing")
	}
	_, isServer := share.ParseServerHandle(r.GetVolumeId())
	if isServer || r.GetVolumeContext()[share.ExportAttribute] != "" || r.GetVolumeCapability().GetMount() == nil {
		return &csi.NodeStageVolumeResponse{}, nil
	}
	release, err := s.busy.Acquire(r.GetVolumeId())
	if err != nil {
		return nil, err
	}
	defer release()
	device, err := s.devicePath(ctx, r)
	if err != nil {
		return nil, err
	}
	return &csi.NodeStageVolumeResponse{}, s.ensureStaged(ctx, r.GetVolumeId(), stagingMount(r, device))
}

// NodeUnstageVolume unmounts a file system after the last pod has stopped using it.
func (s *Server) NodeUnstageVolume(
	ctx context.Context, r *csi.NodeUnstageVolumeRequest,
) (*csi.NodeUnstageVolumeResponse, error) {
	if err := requireFields("volume ID", r.GetVolumeId(), "staging path", r.GetStagingTargetPath()); err != nil {
		return nil, err
	}
	// The directory belongs to the kubelet, which may keep files in it while nothing is mounted.
	source, err := s.cfg.Mounter.Source(r.GetStagingTargetPath())
	if err != nil {
		return nil, status.Errorf(codes.Internal, "volume %s: %v", r.GetVolumeId(), err)
	}
	if source == "" {
		return &csi.NodeUnstageVolumeResponse{}, nil
	}
	return &csi.NodeUnstageVolumeResponse{}, s.unmount(ctx, r.GetVolumeId(), r.GetStagingTargetPath())
}

// stagingMount returns the mount request for a volume's file system. The mount is read-only if the access
// mode allows no writers.
func stagingMount(r volumeRequest, device string) mount.Request {
	m := r.GetVolumeCapability().GetMount()
	out := mount.Request{
		Device:      device,
		Target:      r.GetStagingTargetPath(),
		ReadOnly:    isReaderOnly(r.GetVolumeCapability()),
		FS:          cmp.Or(m.GetFsType(), controller.DefaultFS),
		Options:     m.GetMountFlags(),
		XFSCommands: r.GetVolumeContext()[controller.ContextXFSCommands],
	}
	if o := r.GetVolumeContext()[controller.ContextMountOptions]; o != "" {
		out.Options = append(slices.Clone(out.Options), strings.Split(o, ",")...)
	}
	return out
}

func isReaderOnly(c *csi.VolumeCapability) bool {
	mode := c.GetAccessMode().GetMode()
	return mode == csi.VolumeCapability_AccessMode_SINGLE_NODE_READER_ONLY ||
		mode == csi.VolumeCapability_AccessMode_MULTI_NODE_READER_ONLY
}

// ensureStaged provides a working file system at the staging path. The kubelet does not unstage a volume between
// a pod and its replacement, so a file system that has failed is mounted again here, which replays its journal.
func (s *Server) ensureStaged(ctx context.Context, id string, m mount.Request) error {
	if err := s.ensureMounted(ctx, id, m); err != nil {
		return err
	}
	failure, err := s.cfg.Mounter.Failure(m.Target)
	if err != nil {
		return status.Errorf(codes.Internal, "volume %s: %v", id, err)
	}
	if failure == "" {
		return nil
	}
	targets, err := s.cfg.Mounter.Targets(m.Device)
	if err != nil {
		return status.Errorf(codes.Internal, "volume %s: %v", id, err)
	}
	// The kernel keeps the failed file system until its last mount is gone. Unmounting a pod's path would not
	// release the mounts of its containers, and a restarted container would write to the node's root disk.
	if pods := slices.DeleteFunc(targets, func(t string) bool { return t == m.Target }); len(pods) > 0 {
		return status.Errorf(codes.Unavailable,
			"volume %s: %s, and cannot be mounted again while it is mounted at %s; "+
				"delete the pods that still use it", id, failure, strings.Join(pods, ", "))
	}
	if err = s.cfg.Mounter.Unmount(ctx, m.Target); err == nil {
		err = s.cfg.Mounter.Mount(ctx, m)
	}
	if err == nil {
		var again string
		if again, err = s.cfg.Mounter.Failure(m.Target); again != "" {
			err = errors.New(again)
		}
	}
	if err != nil {
		return status.Errorf(codes.Unavailable, "volume %s: %s, and mounting it again failed: %v; check the node's "+
			"kernel log, and stop any process that still has the old mount", id, failure, err)
	}
	return nil
}

// ensureMounted mounts a device unless it is already mounted at the target.
func (s *Server) ensureMounted(ctx context.Context, id string, m mount.Request) error {
	targets, err := s.cfg.Mounter.Targets(m.Device)
	if err != nil {
		return status.Errorf(codes.Internal, "volume %s: %v", id, err)
	}
	if slices.Contains(targets, m.Target) {
		return nil
	}
	if other, err := s.cfg.Mounter.Source(m.Target); err != nil || other != "" {
		return status.Errorf(codes.Internal, "another device, %s, is mounted at %s (%v)", other, m.Target, err)
	}
	if err := s.cfg.Mounter.Mount(ctx, m); err != nil {
		return status.Errorf(codes.Internal, "cannot mount volume %s: %v", id, err)
	}
	return nil
}
