package controller

import (
	"context"
	"slices"
	"strings"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/share"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/topology"
)

// ControllerPublishVolume makes a volume available on a node. A node without a diskful replica accesses the
// volume over the network.
func (s *Server) ControllerPublishVolume(
	ctx context.Context, r *csi.ControllerPublishVolumeRequest,
) (*csi.ControllerPublishVolumeResponse, error) {
	id, node := r.GetVolumeId(), r.GetNodeId()
	switch {
	case id == "":
		return nil, status.Error(codes.InvalidArgument, "volume ID is missing")
	case node == "":
		return nil, status.Error(codes.InvalidArgument, "node ID is missing")
	case r.GetVolumeCapability() == nil:
		return nil, status.Error(codes.InvalidArgument, "volume capability is missing")
	}
	if _, err := s.fileSystem([]*csi.VolumeCapability{r.GetVolumeCapability()}); err != nil {
		return nil, err
	}
	id, isServer := share.ParseServerHandle(id)
	id, number := handle.Split(id)
	release, err := s.busy.Acquire(id)
	if err != nil {
		return nil, err
	}
	defer release()
	if r.GetVolumeContext()[share.ExportAttribute] != "" && !isServer {
		return s.publishToClient(ctx, id, node)
	}
	if err := s.checkReachable(ctx, id, node); err != nil {
		return nil, err
	}
	if err := s.admitConsumer(ctx, id, node, r.GetVolumeContext()[contextAccess]); err != nil {
		return nil, err
	}
	if r.GetVolumeCapability().GetBlock() != nil && r.GetVolumeCapability().GetAccessMode().
		GetMode() == csi.VolumeCapability_AccessMode_MULTI_NODE_MULTI_WRITER {
		if err := s.allowTwoPrimaries(ctx, r.GetVolumeId(), node); err != nil {
			return nil, err
		}
	}
	if _, err := s.recordAttachment(ctx, id, number, node, true); err != nil {
		return nil, err
	}
	if _, err := s.cfg.Client.Resources.MakeAvailable(ctx, id, node, v1.ResourceMakeAvailable{}); err != nil {
		return nil, rpcError(err, "cannot make volume %s available on node %s", id, node)
	}
	v, err := s.cfg.Client.Resources.Volume(ctx, id, node, number)
	if err != nil {
		return nil, rpcError(err, "cannot get the device of volume %s on node %s", id, node)
	}
	if v.DevicePath == "" {
		return nil, status.Errorf(codes.Unavailable, "volume %s has no device on node %s yet", id, node)
	}
	out := map[string]string{contextPublished: "true", ContextDevice: v.DevicePath}
	if isServer {
		err = s.publishToServer(ctx, id, node, out)
	}
	return &csi.ControllerPublishVolumeResponse{PublishContext: out}, err
}

// checkReachable returns an error if the node cannot reach the volume's data. Without this check, a new,
// empty replica might be created in place of a replica that is lost or on another node.
func (s *Server) checkReachable(ctx context.Context, id, node string) error {
	rd, err := s.cfg.Client.ResourceDefinitions.Get(ctx, id)
	if err != nil {
		return rpcError(err, "cannot get volume %s", id)
	}
	n, err := s.cfg.Client.Nodes.Get(ctx, node)
	if err != nil {
		return rpcError(err, "cannot get node %s", node)
	}
	if n.ConnectionStatus != "ONLINE" {
		return status.Errorf(codes.Unavailable, "the satellite of node %s is %s: %s",
			node, n.ConnectionStatus, n.ConnectionReason)
	}
	replicas, err := s.cfg.Client.Resources.List(ctx, id)
	if err != nil {
		return rpcError(err, "cannot list the replicas of volume %s", id)
	}
	var diskfulNodes []string
	for _, r := range replicas {
		if topology.HasDisk(r) {
			diskfulNodes = append(diskfulNodes, r.NodeName)
		}
	}
	remoteAccess := slices.ContainsFunc(rd.LayerData, func(l v1.ResourceDefinitionLayer) bool {
		return l.Type == v1.LayerTypeDrbd || l.Type == v1.LayerTypeNvme
	})
	switch {
	case len(diskfulNodes) == 0:
		return status.Errorf(codes.FailedPrecondition, "volume %s has no diskful replica on any node", id)
	case !remoteAccess && !slices.ContainsFunc(diskfulNodes, func(s string) bool { return strings.EqualFold(s, node) }):
		return status.Errorf(codes.FailedPrecondition,
			"volume %s is not replicated and its data is on node %s, so it cannot be used on node %s",
			id, diskfulNodes[0], node)
	}
	return nil
}

// ControllerUnpublishVolume detaches a volume from a node by deleting the node's diskless replica.
func (s *Server) ControllerUnpublishVolume(
	ctx context.Context, r *csi.ControllerUnpublishVolumeRequest,
) (*csi.ControllerUnpublishVolumeResponse, error) {
	id, node := r.GetVolumeId(), r.GetNodeId()
	if id == "" {
		return nil, status.Error(codes.InvalidArgument, "volume ID is missing")
	}
	id, isServer := share.ParseServerHandle(id)
	id, number := handle.Split(id)
	release, err := s.busy.Acquire(id)
	if err != nil {
		return nil, err
	}
	defer release()
	if stillAttached, err := s.recordAttachment(ctx, id, number, node, false); err != nil || stillAttached {
		return &csi.ControllerUnpublishVolumeResponse{}, err
	}
	if allowed, err := s.prepareDetach(ctx, id, node, isServer); err != nil || !allowed {
		return &csi.ControllerUnpublishVolumeResponse{}, err
	}
	replicas, err := s.cfg.Client.Resources.List(ctx, id)
	if err != nil && !client.IsNotFound(err) {
		return nil, rpcError(err, "cannot list the replicas of volume %s", id)
	}
	for _, res := range replicas {
		if (node != "" && !strings.EqualFold(res.NodeName, node)) || !isDisklessClient(res) {
			continue
		}
		_, err := s.cfg.Client.Resources.Delete(ctx, id, res.NodeName, client.KeepTieBreaker())
		// A replica that is still in use is not an error here. The node reports the problem to the user, and
		// the storage controller rejects the next attachment on another node.
		if err != nil && !client.IsNotFound(err) && !client.HasCode(err, v1.FailInUse) {
			return nil, rpcError(err, "cannot detach volume %s from node %s", id, res.NodeName)
		}
	}
	if err := s.disallowTwoPrimaries(ctx, id); err != nil {
		return nil, err
	}
	return &csi.ControllerUnpublishVolumeResponse{}, nil
}

// isDisklessClient reports whether a replica is diskless and exists only to give its node access to the
// volume.
func isDisklessClient(r v1.Resource) bool {
	return !topology.HasDisk(r) && !slices.Contains(r.Flags, "TIE_BREAKER") && !slices.Contains(r.Flags, "DELETE")
}
