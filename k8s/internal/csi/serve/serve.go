// Package serve serves the driver's gRPC services on a socket and registers the driver with the kubelet.
package serve

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"strings"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

// Identity implements the CSI identity service.
type Identity struct {
	csi.UnimplementedIdentityServer
	Version string
}

// GetPluginInfo returns the name and version of the driver.
func (i Identity) GetPluginInfo(context.Context, *csi.GetPluginInfoRequest) (*csi.GetPluginInfoResponse, error) {
	return &csi.GetPluginInfoResponse{Name: handle.Driver, VendorVersion: i.Version}, nil
}

// GetPluginCapabilities returns the services that the driver provides.
func (i Identity) GetPluginCapabilities(
	context.Context, *csi.GetPluginCapabilitiesRequest,
) (*csi.GetPluginCapabilitiesResponse, error) {
	service := func(t csi.PluginCapability_Service_Type) *csi.PluginCapability {
		return &csi.PluginCapability{
			Type: &csi.PluginCapability_Service_{Service: &csi.PluginCapability_Service{Type: t}},
		}
	}
	return &csi.GetPluginCapabilitiesResponse{Capabilities: []*csi.PluginCapability{
		service(csi.PluginCapability_Service_CONTROLLER_SERVICE),
		service(csi.PluginCapability_Service_GROUP_CONTROLLER_SERVICE),
		service(csi.PluginCapability_Service_SNAPSHOT_METADATA_SERVICE),
		service(csi.PluginCapability_Service_VOLUME_ACCESSIBILITY_CONSTRAINTS),
		{
			Type: &csi.PluginCapability_VolumeExpansion_{
				VolumeExpansion: &csi.PluginCapability_VolumeExpansion{
					Type: csi.PluginCapability_VolumeExpansion_ONLINE,
				},
			},
		},
	}}, nil
}

// Probe reports that the driver is running.
func (i Identity) Probe(context.Context, *csi.ProbeRequest) (*csi.ProbeResponse, error) {
	return &csi.ProbeResponse{}, nil
}

// Listen listens on a Unix socket, given as unix:///path or as a path. It replaces a socket left by an
// earlier run.
func Listen(ctx context.Context, endpoint string) (net.Listener, error) {
	path := strings.TrimPrefix(strings.TrimPrefix(endpoint, "unix:"), "//")
	if !strings.HasPrefix(path, "/") {
		return nil, fmt.Errorf("endpoint %q is not the path of a socket, such as unix:///csi/csi.sock", endpoint)
	}
	if info, err := os.Lstat(path); err == nil && info.Mode()&fs.ModeSocket == 0 {
		return nil, fmt.Errorf("%s exists and is not a socket", path)
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("cannot remove the old socket: %w", err)
	}
	l, err := new(net.ListenConfig).Listen(ctx, "unix", path)
	if err != nil {
		return nil, fmt.Errorf("cannot open the socket: %w", err)
	}
	return l, nil
}

// Run serves gRPC requests on l until ctx is done.
func Run(ctx context.Context, l net.Listener, log *slog.Logger, register func(*grpc.Server)) error {
	srv := grpc.NewServer(grpc.ChainUnaryInterceptor(loggingInterceptor(log), codeInterceptor))
	register(srv)
	defer context.AfterFunc(ctx, srv.GracefulStop)()
	if err := srv.Serve(l); err != nil && !errors.Is(err, grpc.ErrServerStopped) {
		return fmt.Errorf("cannot serve on %s: %w", l.Addr(), err)
	}
	return nil
}

// loggingInterceptor logs failed requests. It never logs their content, which may include secrets.
func loggingInterceptor(log *slog.Logger) grpc.UnaryServerInterceptor {
	return func(ctx context.Context, req any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
		out, err := next(ctx, req)
		method := info.FullMethod[strings.LastIndex(info.FullMethod, "/")+1:]
		switch status.Code(err) {
		case codes.OK:
			log.Debug("request succeeded", "method", method)
		case codes.Unimplemented:
			log.Debug("request not implemented", "method", method, "error", err)
		default:
			log.Warn("request failed", "method", method, "error", err)
		}
		return out, err
	}
}
