// Package controller implements the CSI controller service, which creates, deletes and attaches volumes. One
// instance runs per cluster.
//
// Every request is idempotent: it inspects the current state and continues from there. Nothing is cached
// between requests, so a new node or pool is visible immediately.
package controller

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/busy"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/class"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/kubeapi"
)

// Config holds the dependencies and settings of a Server.
type Config struct {
	Client *client.Client
	Class  class.Config
	// Kube reads claims, pods and classes. It is nil outside Kubernetes.
	Kube *kubeapi.Client
	// ConsistencyGroups provisions claims with the same consistency group label as volumes of one resource.
	// It requires Kube.
	ConsistencyGroups bool
	// PoolLabels adds a topology key for every storage pool of a node.
	PoolLabels bool
	// SkipRWXBlockValidation allows any pods on two nodes to write to a raw block volume, not only the pods
	// of a migrating virtual machine.
	SkipRWXBlockValidation bool
	// NFSNamespace is the namespace of the NFS servers for ReadWriteMany file systems. It is empty if they
	// are disabled.
	NFSNamespace string
	// ReplicaTimeout is how long a request waits for the replicas of a new volume. Zero selects the default.
	ReplicaTimeout time.Duration
	// Version is the driver version, which is recorded on new volumes.
	Version string
	Log     *slog.Logger
}

// Server implements the CSI controller, group controller and snapshot metadata services.
type Server struct {
	csi.UnimplementedControllerServer
	csi.UnimplementedGroupControllerServer
	csi.UnimplementedSnapshotMetadataServer
	cfg  Config
	busy busy.Set
	// groupMu prevents a resource group from being deleted between its lookup and its use.
	groupMu sync.Mutex
	// credentialHashes holds a hash of the credentials last sent for each remote, because the API does not return
	// them.
	credentialHashes sync.Map
}

// New returns a Server.
func New(cfg Config) *Server { return &Server{cfg: cfg} }

// ControllerGetCapabilities returns the capabilities of the controller service.
func (s *Server) ControllerGetCapabilities(
	context.Context, *csi.ControllerGetCapabilitiesRequest,
) (*csi.ControllerGetCapabilitiesResponse, error) {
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

// rpcError converts an error from the storage controller to a gRPC error with the code for its cause.
// The formatted message is put before the cause. An error that already has a gRPC status is returned
// unchanged.
func rpcError(err error, format string, args ...any) error {
	if _, ok := status.FromError(err); ok {
		return err
	}
	msg := fmt.Sprintf(format, args...)
	var (
		connectErr *client.ConnectError
		timeoutErr *client.TimeoutError
		apiErr     *client.APIError
	)
	switch {
	case errors.As(err, &apiErr):
		return status.Errorf(rpcCode(apiErr), "%s: %s", msg, firstErrorText(apiErr))
	case errors.As(err, &timeoutErr), errors.Is(err, context.DeadlineExceeded):
		return status.Errorf(codes.DeadlineExceeded, "%s: %v", msg, err)
	case errors.Is(err, context.Canceled):
		return status.Errorf(codes.Canceled, "%s: %v", msg, err)
	case errors.As(err, &connectErr):
		return status.Errorf(codes.Unavailable, "%s: %v", msg, err)
	}
	return status.Errorf(codes.Internal, "%s: %v", msg, err)
}

func rpcCode(e *client.APIError) codes.Code {
	switch {
	case e.Has(v1.FailNotEnoughNodes), e.Has(v1.FailNotEnoughFreeSpace), e.Has(v1.FailNotFoundStoragePool),
		e.Has(v1.FailSatelliteDoesNotSupportLayer):
		return codes.ResourceExhausted
	case e.Has(v1.FailInvalidProp), e.Has(v1.FailInvalidResourceGroupName), e.Has(v1.FailInvalidLayerStack):
		return codes.InvalidArgument
	case e.Has(v1.FailInvalidVolumeSize):
		return codes.OutOfRange
	case e.Status == http.StatusBadGateway, e.Status == http.StatusServiceUnavailable,
		e.Status == http.StatusGatewayTimeout: // as during a failover, in which the request may have been committed
		return codes.Unavailable
	case e.IsNotFound():
		return codes.NotFound
	case e.Has(v1.FailInUse):
		return codes.FailedPrecondition
	case e.Status == 401 || e.Status == 403:
		return codes.PermissionDenied
	}
	return codes.Internal
}

// firstErrorText returns the first error with its cause and correction on one line, for display in Kubernetes
// events.
func firstErrorText(e *client.APIError) string {
	for _, rc := range e.RCs {
		if !rc.RetCode.IsError() {
			continue
		}
		text := []string{rc.Message}
		if rc.Cause != "" {
			text = append(text, "Cause: "+strings.TrimSuffix(rc.Cause, ".")+".")
		}
		if rc.Correction != "" {
			text = append(text, "Correction: "+rc.Correction)
		}
		return strings.Join(text, " ")
	}
	return e.Error()
}
