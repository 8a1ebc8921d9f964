// Package controller is the part of the CSI driver that makes, deletes and attaches
// volumes. It runs once in a cluster.
//
// Every call may be repeated at any time: it looks at what is there and goes on from
// there. Nothing is remembered between calls, so that a new node or pool is seen at
// once.
package controller

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/busy"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/class"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/kubeapi"
)

// Config is what the server works with.
type Config struct {
	Client *client.Client
	Class  class.Config
	// Kube reads claims, pods and classes; nil outside Kubernetes.
	Kube *kubeapi.Client
	// ConsistencyGroups makes claims with the same label volumes of one resource. It needs Kube.
	ConsistencyGroups bool
	// PoolLabels adds a topology key for every storage pool of a node.
	PoolLabels bool
	// SharedBlocks lets any pods on two nodes write to a raw volume, not only the pods of a
	// virtual machine that migrates.
	SharedBlocks bool
	// NFSNamespace is where volumes are served by NFS that several nodes use at once; empty if
	// nobody does that.
	NFSNamespace string
	// Version is noted on the volumes that are made.
	Version string
	Log     *slog.Logger
}

// Server answers the calls.
type Server struct {
	csi.UnimplementedControllerServer
	csi.UnimplementedGroupControllerServer
	csi.UnimplementedSnapshotMetadataServer
	cfg  Config
	busy busy.Names
	// groups keeps a resource group from being deleted between its lookup and its use.
	groups sync.Mutex
	// credentials has a hash of the credentials last sent for each remote, which the API does not reveal.
	credentials sync.Map
}

// New makes a server.
func New(cfg Config) *Server { return &Server{cfg: cfg} }

// ControllerGetCapabilities lists what the server can do.
func (s *Server) ControllerGetCapabilities(context.Context, *csi.ControllerGetCapabilitiesRequest) (*csi.ControllerGetCapabilitiesResponse, error) {
	out := &csi.ControllerGetCapabilitiesResponse{}
	for _, c := range []csi.ControllerServiceCapability_RPC_Type{
		csi.ControllerServiceCapability_RPC_CREATE_DELETE_VOLUME,
		csi.ControllerServiceCapability_RPC_PUBLISH_UNPUBLISH_VOLUME,
		csi.ControllerServiceCapability_RPC_LIST_VOLUMES,
		csi.ControllerServiceCapability_RPC_GET_CAPACITY,
		csi.ControllerServiceCapability_RPC_CREATE_DELETE_SNAPSHOT,
		csi.ControllerServiceCapability_RPC_LIST_SNAPSHOTS,
		csi.ControllerServiceCapability_RPC_CLONE_VOLUME,
		csi.ControllerServiceCapability_RPC_EXPAND_VOLUME,
		csi.ControllerServiceCapability_RPC_GET_VOLUME,
		csi.ControllerServiceCapability_RPC_SINGLE_NODE_MULTI_WRITER,
		csi.ControllerServiceCapability_RPC_MODIFY_VOLUME,
		csi.ControllerServiceCapability_RPC_GET_VOLUME_HEALTH,
		csi.ControllerServiceCapability_RPC_LIST_VOLUME_HEALTH,
	} {
		out.Capabilities = append(out.Capabilities, &csi.ControllerServiceCapability{
			Type: &csi.ControllerServiceCapability_Rpc{Rpc: &csi.ControllerServiceCapability_RPC{Type: c}}})
	}
	return out, nil
}

// failed gives an error of the storage controller the code that Kubernetes acts on. What
// was being done stands first.
func failed(err error, doing string, args ...any) error {
	if _, ok := status.FromError(err); ok {
		return err
	}
	doing = fmt.Sprintf(doing, args...)
	var (
		connect *client.ConnectError
		late    *client.TimeoutError
		api     *client.APIError
	)
	switch {
	case errors.As(err, &api):
		return status.Errorf(code(api), "%s: %s", doing, explained(api))
	case errors.As(err, &late), errors.Is(err, context.DeadlineExceeded):
		return status.Errorf(codes.DeadlineExceeded, "%s: %v", doing, err)
	case errors.Is(err, context.Canceled):
		return status.Errorf(codes.Canceled, "%s: %v", doing, err)
	case errors.As(err, &connect):
		return status.Errorf(codes.Unavailable, "%s: %v", doing, err)
	}
	return status.Errorf(codes.Internal, "%s: %v", doing, err)
}

func code(e *client.APIError) codes.Code {
	switch {
	case e.Has(v1.FailNotEnoughNodes), e.Has(v1.FailNotEnoughFreeSpace), e.Has(v1.FailNotFoundStoragePool), e.Has(v1.FailSatelliteDoesNotSupportLayer):
		return codes.ResourceExhausted
	case e.Has(v1.FailInvalidProp), e.Has(v1.FailInvalidResourceGroupName), e.Has(v1.FailInvalidLayerStack):
		return codes.InvalidArgument
	case e.IsNotFound():
		return codes.NotFound
	case e.Has(v1.FailInUse):
		return codes.FailedPrecondition
	case e.Status == 401 || e.Status == 403:
		return codes.PermissionDenied
	}
	return codes.Internal
}

// explained is the first error with its cause and what to do, in a line: events show it.
func explained(e *client.APIError) string {
	for _, rc := range e.RCs {
		if !rc.RetCode.IsError() {
			continue
		}
		text := []string{rc.Message}
		if rc.Cause != "" {
			text = append(text, "Cause: "+rc.Cause)
		}
		if rc.Correction != "" {
			text = append(text, "Correction: "+rc.Correction)
		}
		return strings.Join(text, " ")
	}
	return e.Error()
}
