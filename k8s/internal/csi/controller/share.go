package controller

import (
	"context"
	"strings"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/share"
)

// propExportNode names the node whose pod exports a shared volume. It is set as long as the volume is
// attached there for the NFS server.
const propExportNode = "Aux/csi-nfs-served-on"

// ContextStateDevice is a key in the publish context of an NFS server. Its value is the device that holds the
// server's client recovery state.
const ContextStateDevice = "linstor.csi.linbit.com/state-device-path"

// isShared reports whether several nodes need to write to one file system, which requires an NFS server.
func isShared(caps ...*csi.VolumeCapability) bool {
	for _, c := range caps {
		if c.GetMount() != nil &&
			c.GetAccessMode().GetMode() == csi.VolumeCapability_AccessMode_MULTI_NODE_MULTI_WRITER {
			return true
		}
	}
	return false
}

// addShareContext adds the class settings that the NFS server and its clients need to a volume context.
func (s *Server) addShareContext(spec volumeSpec, volumeContext map[string]string) {
	volumeContext[share.ExportAttribute] = share.URL(s.cfg.NFSNamespace, spec.id)
	volumeContext[share.SquashAttribute] = spec.class.NFS.Squash
	if spec.class.NFS.ConfigTemplate != "" {
		volumeContext[share.ConfigTemplateAttribute] = spec.class.NFS.ConfigTemplate
	}
}

// ensureStateVolume defines the second volume of a resource, which holds the client recovery state of the NFS
// server. A volume that was created from another shared volume already has it.
func (s *Server) ensureStateVolume(ctx context.Context, spec volumeSpec) error {
	_, err := s.cfg.Client.VolumeDefinitions.Create(ctx, spec.id, v1.VolumeDefinitionCreate{
		VolumeDefinition: &v1.VolumeDefinition{
			VolumeNumber: new(int32(1)),
			SizeKiB:      spec.class.NFS.RecoveryVolumeKiB,
			Props:        map[string]string{propFS: DefaultFS},
		}})
	if err != nil && !client.HasCode(err, v1.FailExistsVolumeDefinition) {
		return rpcError(err, "volume %s: cannot create the additional volume for the NFS server's state", spec.id)
	}
	return nil
}

// publishToClient publishes a shared volume to a node that mounts it over NFS. It only has to check that the
// volume and the node exist.
func (s *Server) publishToClient(
	ctx context.Context, resource, node string,
) (*csi.ControllerPublishVolumeResponse, error) {
	if _, err := s.getVolume(ctx, resource); err != nil {
		return nil, err
	}
	if _, err := s.cfg.Client.Nodes.Get(ctx, node); err != nil {
		return nil, rpcError(err, "cannot get node %s", node)
	}
	return &csi.ControllerPublishVolumeResponse{}, nil
}

// publishToServer adds the state device to the publish context of an NFS server, and records which node
// exports the volume.
func (s *Server) publishToServer(ctx context.Context, resource, node string, publishContext map[string]string) error {
	v, err := s.cfg.Client.Resources.Volume(ctx, resource, node, 1)
	if err != nil {
		return rpcError(err, "cannot get the NFS state device of volume %s on node %s", resource, node)
	}
	if v.DevicePath == "" {
		return status.Errorf(codes.Unavailable, "the NFS state volume of volume %s has no device on node %s yet",
			resource, node)
	}
	publishContext[ContextStateDevice] = v.DevicePath
	_, err = s.cfg.Client.ResourceDefinitions.Modify(ctx, resource,
		v1.ResourceDefinitionModify{OverrideProps: map[string]string{propExportNode: node}})
	if err != nil {
		return rpcError(err, "cannot record the node that exports volume %s", resource)
	}
	return nil
}

// prepareDetach reports whether a node's replica may be removed when a volume is detached there. It may not
// if an NFS client is detached from the node that also runs the NFS server. When the server itself is
// detached, prepareDetach clears propExportNode.
func (s *Server) prepareDetach(ctx context.Context, resource, node string, isServer bool) (bool, error) {
	rd, err := s.cfg.Client.ResourceDefinitions.Get(ctx, resource)
	if client.IsNotFound(err) {
		return true, nil
	}
	if err != nil {
		return false, rpcError(err, "cannot get volume %s", resource)
	}
	if !strings.EqualFold(rd.Props[propExportNode], node) || node == "" {
		return true, nil
	}
	if !isServer {
		return false, nil
	}
	_, err = s.cfg.Client.ResourceDefinitions.Modify(ctx, resource,
		v1.ResourceDefinitionModify{DeleteProps: []string{propExportNode}})
	if err != nil {
		return false, rpcError(err, "cannot record that volume %s is no longer exported on node %s", resource, node)
	}
	return true, nil
}
