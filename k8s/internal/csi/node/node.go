// Package node implements the CSI node service, which runs on every node and mounts volumes for pods.
package node

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/busy"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/controller"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/mount"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/share"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/topology"
)

// maxVolumes is the maximum number of DRBD volumes on a node.
const maxVolumes = 1 << 20

// Config holds the dependencies and settings of a Server.
type Config struct {
	Client  *client.Client
	Mounter mount.Mounter
	// Node is the name of this node.
	Node string
	// TopologyPrefix is the key prefix of the storage node properties that form the topology.
	TopologyPrefix string
	PoolLabels     bool
}

// Server implements the CSI node service.
type Server struct {
	csi.UnimplementedNodeServer
	cfg  Config
	busy busy.Set
}

// New returns a Server.
func New(cfg Config) *Server { return &Server{cfg: cfg} }

// NodeGetCapabilities returns the capabilities of the node service.
func (s *Server) NodeGetCapabilities(
	context.Context, *csi.NodeGetCapabilitiesRequest,
) (*csi.NodeGetCapabilitiesResponse, error) {
	out := &csi.NodeGetCapabilitiesResponse{}
	for _, c := range []csi.NodeServiceCapability_RPC_Type{
		csi.NodeServiceCapability_RPC_STAGE_UNSTAGE_VOLUME,
		csi.NodeServiceCapability_RPC_GET_VOLUME_STATS,
		csi.NodeServiceCapability_RPC_EXPAND_VOLUME,
		csi.NodeServiceCapability_RPC_GET_VOLUME_HEALTH,
		csi.NodeServiceCapability_RPC_GET_STORAGE_HEALTH,
		csi.NodeServiceCapability_RPC_SINGLE_NODE_MULTI_WRITER,
	} {
		out.Capabilities = append(out.Capabilities, &csi.NodeServiceCapability{
			Type: &csi.NodeServiceCapability_Rpc{Rpc: &csi.NodeServiceCapability_RPC{Type: c}}})
	}
	return out, nil
}

// NodeGetInfo returns the name and topology of the node.
func (s *Server) NodeGetInfo(ctx context.Context, _ *csi.NodeGetInfoRequest) (*csi.NodeGetInfoResponse, error) {
	n, err := s.cfg.Client.Nodes.Get(ctx, s.cfg.Node)
	if client.IsNotFound(err) {
		return nil, status.Errorf(codes.NotFound,
			"node %s is not in the storage cluster; add it with 'holdfast node create'", s.cfg.Node)
	}
	if err != nil {
		return nil, status.Errorf(codes.Unavailable, "cannot get node %s: %v", s.cfg.Node, err)
	}
	var pools []string
	if s.cfg.PoolLabels {
		all, err := s.cfg.Client.StoragePools.List(ctx, s.cfg.Node)
		if err != nil {
			return nil, status.Errorf(codes.Unavailable, "cannot list the storage pools of node %s: %v",
				s.cfg.Node, err)
		}
		pools = topology.PoolsByNode(all)[strings.ToLower(n.Name)]
	}
	return &csi.NodeGetInfoResponse{NodeId: n.Name, MaxVolumesPerNode: maxVolumes,
		AccessibleTopology: &csi.Topology{Segments: topology.Of(n, s.cfg.TopologyPrefix, pools)}}, nil
}

// NodePublishVolume mounts a volume at the target path of a pod.
func (s *Server) NodePublishVolume(
	ctx context.Context, r *csi.NodePublishVolumeRequest,
) (*csi.NodePublishVolumeResponse, error) {
	capability := r.GetVolumeCapability()
	if err := requireFields("volume ID", r.GetVolumeId(), "target path", r.GetTargetPath()); err != nil {
		return nil, err
	}
	if capability.GetBlock() == nil && capability.GetMount() == nil {
		return nil, status.Error(codes.InvalidArgument, "volume capability is missing")
	}
	release, err := s.busy.Acquire(r.GetVolumeId())
	if err != nil {
		return nil, err
	}
	defer release()
	if resource, ok := share.ParseServerHandle(r.GetVolumeId()); ok {
		return s.publishServer(ctx, r, resource)
	}
	if r.GetVolumeContext()[share.ExportAttribute] != "" {
		return s.publishClient(ctx, r)
	}
	return &csi.NodePublishVolumeResponse{}, s.publishDevice(ctx, r)
}

// publishDevice provides a pod with a raw device, or with a bind mount of the staged file system.
func (s *Server) publishDevice(ctx context.Context, r *csi.NodePublishVolumeRequest) error {
	id, capability := r.GetVolumeId(), r.GetVolumeCapability()
	device, err := s.devicePath(ctx, r)
	if err != nil {
		return err
	}
	targets, err := s.cfg.Mounter.Targets(device)
	if err != nil {
		return status.Errorf(codes.Internal, "volume %s: %v", id, err)
	}
	others := slices.DeleteFunc(targets, func(t string) bool {
		return t == r.GetTargetPath() || t == r.GetStagingTargetPath()
	})
	if capability.GetAccessMode().GetMode() == csi.VolumeCapability_AccessMode_SINGLE_NODE_SINGLE_WRITER &&
		len(others) > 0 {
		return status.Errorf(codes.FailedPrecondition,
			"volume %s allows only one pod at a time and is still mounted at %s", id, others[0])
	}
	m := mount.Request{Device: device, Target: r.GetTargetPath(), ReadOnly: isReadOnly(r)}
	if capability.GetMount() != nil {
		if err := requireFields("staging path", r.GetStagingTargetPath()); err != nil {
			return err
		}
		// The kubelet does not stage a volume that was in use before the driver supported staging, so it is
		// staged here if necessary. Otherwise the empty staging directory would be bind-mounted, and the
		// pod's data would end up on the node's root disk.
		staged := stagingMount(r, device)
		if err := s.ensureStaged(ctx, id, staged); err != nil {
			return err
		}
		m.FS, m.StagingPath = staged.FS, staged.Target
	}
	return s.ensureMounted(ctx, id, m)
}

func isReadOnly(r *csi.NodePublishVolumeRequest) bool {
	return r.GetReadonly() || isReaderOnly(r.GetVolumeCapability())
}

// devicePath returns the device of a volume from the publish context, or else from the storage controller.
func (s *Server) devicePath(ctx context.Context, r volumeRequest) (string, error) {
	if d := r.GetPublishContext()[controller.ContextDevice]; d != "" {
		return d, nil
	}
	resource, number := handle.Split(r.GetVolumeId())
	v, err := s.cfg.Client.Resources.Volume(ctx, resource, s.cfg.Node, number)
	if client.IsNotFound(err) {
		return "", status.Errorf(codes.NotFound, "volume %s is not attached to node %s", r.GetVolumeId(), s.cfg.Node)
	}
	if err != nil {
		return "", status.Errorf(codes.Unavailable, "cannot get the device of volume %s: %v", r.GetVolumeId(), err)
	}
	return v.DevicePath, nil
}

// NodeUnpublishVolume unmounts a volume from the target path of a pod.
func (s *Server) NodeUnpublishVolume(
	ctx context.Context, r *csi.NodeUnpublishVolumeRequest,
) (*csi.NodeUnpublishVolumeResponse, error) {
	if err := requireFields("volume ID", r.GetVolumeId(), "target path", r.GetTargetPath()); err != nil {
		return nil, err
	}
	return &csi.NodeUnpublishVolumeResponse{}, s.unmount(ctx, r.GetVolumeId(), r.GetTargetPath())
}

func (s *Server) unmount(ctx context.Context, id, path string) error {
	release, err := s.busy.Acquire(id)
	if err != nil {
		return err
	}
	defer release()
	if err := s.cfg.Mounter.Unmount(ctx, path); err != nil {
		return status.Errorf(codes.Internal, "cannot unmount volume %s: %v", id, err)
	}
	return nil
}

// NodeGetVolumeStats returns the space and inode usage of a volume.
func (s *Server) NodeGetVolumeStats(
	_ context.Context, r *csi.NodeGetVolumeStatsRequest,
) (*csi.NodeGetVolumeStatsResponse, error) {
	if err := s.checkMounted(r.GetVolumeId(), r.GetVolumePath()); err != nil {
		return nil, err
	}
	u, err := s.cfg.Mounter.Usage(r.GetVolumePath())
	if err != nil {
		return nil, status.Errorf(codes.Internal, "volume %s: %v", r.GetVolumeId(), err)
	}
	out := &csi.NodeGetVolumeStatsResponse{Usage: []*csi.VolumeUsage{{
		Unit:      csi.VolumeUsage_BYTES,
		Total:     u.Bytes,
		Used:      u.BytesUsed,
		Available: u.BytesFree,
	}}}
	if !u.Raw {
		out.Usage = append(out.Usage, &csi.VolumeUsage{
			Unit:      csi.VolumeUsage_INODES,
			Total:     u.Inodes,
			Used:      u.InodesUsed,
			Available: u.InodesFree,
		})
	}
	return out, nil
}

// NodeExpandVolume grows the file system after its volume was expanded.
func (s *Server) NodeExpandVolume(
	ctx context.Context, r *csi.NodeExpandVolumeRequest,
) (*csi.NodeExpandVolumeResponse, error) {
	if err := s.checkMounted(r.GetVolumeId(), r.GetVolumePath()); err != nil {
		return nil, err
	}
	release, err := s.busy.Acquire(r.GetVolumeId())
	if err != nil {
		return nil, err
	}
	defer release()
	path := r.GetVolumePath()
	if staged, err := s.cfg.Mounter.Source(r.GetStagingTargetPath()); err == nil && staged != "" {
		path = r.GetStagingTargetPath() // the pod's mount may be read-only
	}
	if _, ok := share.ParseServerHandle(r.GetVolumeId()); ok {
		path = filepath.Join(r.GetVolumePath(), share.DataDir)
	}
	if err := s.cfg.Mounter.Grow(ctx, path); err != nil {
		return nil, status.Errorf(codes.Internal, "cannot grow the file system of volume %s: %v", r.GetVolumeId(), err)
	}
	return &csi.NodeExpandVolumeResponse{CapacityBytes: r.GetCapacityRange().GetRequiredBytes()}, nil
}

// checkMounted returns an error unless a volume is mounted at path.
func (s *Server) checkMounted(id, path string) error {
	if err := requireFields("volume ID", id, "volume path", path); err != nil {
		return err
	}
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return status.Errorf(codes.NotFound, "volume %s not found at %s", id, path)
	}
	source, err := s.cfg.Mounter.Source(path)
	if err != nil {
		return status.Errorf(codes.Internal, "volume %s: %v", id, err)
	}
	if source == "" {
		return status.Errorf(codes.NotFound, "volume %s is not mounted at %s", id, path)
	}
	return nil
}

// requireFields takes pairs of a field name and its value, and returns an error for the first empty value.
func requireFields(pairs ...string) error {
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] == "" {
			return status.Errorf(codes.InvalidArgument, "%s is missing", pairs[i])
		}
	}
	return nil
}
