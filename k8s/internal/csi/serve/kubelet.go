package serve

import (
	"context"
	"log/slog"
	"path/filepath"

	"google.golang.org/grpc"
	registration "k8s.io/kubelet/pkg/apis/pluginregistration/v1"

	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

// Registrar registers the driver with the kubelet, which watches a directory for sockets and queries each for
// its plugin information.
type Registrar struct {
	registration.UnimplementedRegistrationServer
	// Dir is the kubelet's plugin registration directory, as seen by this process.
	Dir string
	// Socket is the path of the driver's socket, as seen by the kubelet.
	Socket string
	Log    *slog.Logger
	// OnRejected is called when the kubelet rejects the driver. The kubelet retries only when a new socket
	// appears.
	OnRejected func()
}

// GetInfo returns the plugin information to the kubelet.
func (k *Registrar) GetInfo(context.Context, *registration.InfoRequest) (*registration.PluginInfo, error) {
	return &registration.PluginInfo{
		Type:              registration.CSIPlugin,
		Name:              handle.Driver,
		Endpoint:          k.Socket,
		SupportedVersions: []string{"1.0.0"},
	}, nil
}

// NotifyRegistrationStatus receives the result of the registration from the kubelet.
func (k *Registrar) NotifyRegistrationStatus(
	_ context.Context, r *registration.RegistrationStatus,
) (*registration.RegistrationStatusResponse, error) {
	if !r.GetPluginRegistered() {
		k.Log.Warn("kubelet rejected the driver registration", "error", r.GetError())
		k.OnRejected()
		return &registration.RegistrationStatusResponse{}, nil
	}
	k.Log.Info("driver registered with the kubelet")
	return &registration.RegistrationStatusResponse{}, nil
}

// Run serves the registration socket until ctx is done.
func (k *Registrar) Run(ctx context.Context) error {
	l, err := Listen(ctx, filepath.Join(k.Dir, handle.Driver+"-reg.sock"))
	if err != nil {
		return err
	}
	return Run(ctx, l, k.Log, func(s *grpc.Server) { registration.RegisterRegistrationServer(s, k) })
}
