package controller

import (
	"context"
	"slices"
	"strings"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/share"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/topology"
)

// ControllerPublishVolume makes a volume usable on a node: where there is no replica it
// is reached over the network.
func (s *Server) ControllerPublishVolume(ctx context.Context, r *csi.ControllerPublishVolumeRequest) (*csi.ControllerPublishVolumeResponse, error) {
	id, node := r.GetVolumeId(), r.GetNodeId()
	switch {
	case id == "":
		return nil, status.Error(codes.InvalidArgument, "the volume's id is missing")
	case node == "":
		return nil, status.Error(codes.InvalidArgument, "the node's id is missing")
	case r.GetVolumeCapability() == nil:
		return nil, status.Error(codes.InvalidArgument, "the volume capability is missing")
	}
	if _, err := s.fileSystem([]*csi.VolumeCapability{r.GetVolumeCapability()}); err != nil {
		return nil, err
	}
	id, server := share.Server(id)
	id, number := handle.Split(id)
	release, err := s.busy.Take(id)
	if err != nil {
		return nil, err
	}
	defer release()
	if r.GetVolumeContext()[share.Export] != "" && !server {
		return s.client(ctx, id, node)
	}
	if err := s.reachable(ctx, id, node); err != nil {
		return nil, err
	}
	if r.GetVolumeCapability().GetBlock() != nil && r.GetVolumeCapability().GetAccessMode().GetMode() == csi.VolumeCapability_AccessMode_MULTI_NODE_MULTI_WRITER {
		if err := s.twoWriters(ctx, r.GetVolumeId(), node); err != nil {
			return nil, err
		}
	}
	if _, err := s.noteAttachment(ctx, id, number, node, true); err != nil {
		return nil, err
	}
	if _, err := s.cfg.Client.Resources.MakeAvailable(ctx, id, node, v1.ResourceMakeAvailable{}); err != nil {
		return nil, failed(err, "make volume %s available on node %s", id, node)
	}
	v, err := s.cfg.Client.Resources.Volume(ctx, id, node, number)
	if err != nil {
		return nil, failed(err, "look for the device of volume %s on node %s", id, node)
	}
	if v.DevicePath == "" {
		return nil, status.Errorf(codes.Unavailable, "volume %s has no device on node %s yet", id, node)
	}
	out := map[string]string{contextPublished: "true", ContextDevice: v.DevicePath}
	if server {
		err = s.server(ctx, id, node, out)
	}
	return &csi.ControllerPublishVolumeResponse{PublishContext: out}, err
}

// reachable tells whether the node can get at the volume's data. Without this a new and
// empty replica might be made in the place of one that is lost or elsewhere.
func (s *Server) reachable(ctx context.Context, id, node string) error {
	rd, err := s.cfg.Client.ResourceDefinitions.Get(ctx, id)
	if err != nil {
		return failed(err, "look for volume %s", id)
	}
	n, err := s.cfg.Client.Nodes.Get(ctx, node)
	if err != nil {
		return failed(err, "look for node %s", node)
	}
	if n.ConnectionStatus != "ONLINE" {
		return status.Errorf(codes.Unavailable, "the satellite of node %s is %s: %s", node, n.ConnectionStatus, n.ConnectionReason)
	}
	replicas, err := s.cfg.Client.Resources.List(ctx, id)
	if err != nil {
		return failed(err, "list the replicas of volume %s", id)
	}
	var on []string
	for _, r := range replicas {
		if topology.HasDisk(r) {
			on = append(on, r.NodeName)
		}
	}
	remote := slices.ContainsFunc(rd.LayerData, func(l v1.ResourceDefinitionLayer) bool {
		return l.Type == v1.LayerTypeDrbd || l.Type == v1.LayerTypeNvme
	})
	switch {
	case len(on) == 0:
		return status.Errorf(codes.FailedPrecondition, "volume %s has no replica with its data on any node", id)
	case !remote && !slices.ContainsFunc(on, func(s string) bool { return strings.EqualFold(s, node) }):
		return status.Errorf(codes.FailedPrecondition, "volume %s is not replicated and its data is on node %s, so it cannot be used on node %s", id, on[0], node)
	}
	return nil
}

// ControllerUnpublishVolume takes a volume away from a node that has no data of it.
func (s *Server) ControllerUnpublishVolume(ctx context.Context, r *csi.ControllerUnpublishVolumeRequest) (*csi.ControllerUnpublishVolumeResponse, error) {
	id, node := r.GetVolumeId(), r.GetNodeId()
	if id == "" {
		return nil, status.Error(codes.InvalidArgument, "the volume's id is missing")
	}
	id, server := share.Server(id)
	id, number := handle.Split(id)
	release, err := s.busy.Take(id)
	if err != nil {
		return nil, err
	}
	defer release()
	if needed, err := s.noteAttachment(ctx, id, number, node, false); err != nil || needed {
		return &csi.ControllerUnpublishVolumeResponse{}, err
	}
	if may, err := s.leaves(ctx, id, node, server); err != nil || !may {
		return &csi.ControllerUnpublishVolumeResponse{}, err
	}
	replicas, err := s.cfg.Client.Resources.List(ctx, id)
	if err != nil && !client.IsNotFound(err) {
		return nil, failed(err, "list the replicas of volume %s", id)
	}
	for _, res := range replicas {
		if node != "" && !strings.EqualFold(res.NodeName, node) || !justUses(res) {
			continue
		}
		_, err := s.cfg.Client.Resources.Delete(ctx, id, res.NodeName, client.KeepTieBreaker())
		// Whoever still uses it is told by the node; the next attachment elsewhere is refused
		// by the storage itself.
		if err != nil && !client.IsNotFound(err) && !client.HasCode(err, v1.FailInUse) {
			return nil, failed(err, "take volume %s away from node %s", id, res.NodeName)
		}
	}
	if err := s.oneWriter(ctx, id); err != nil {
		return nil, err
	}
	return &csi.ControllerUnpublishVolumeResponse{}, nil
}

// justUses tells whether a replica has no disk and is there only to be used.
func justUses(r v1.Resource) bool {
	return !topology.HasDisk(r) && !slices.Contains(r.Flags, "TIE_BREAKER") && !slices.Contains(r.Flags, "DELETE")
}
