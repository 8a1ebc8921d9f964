// Package csitest tests the CSI driver against a complete simulated storage cluster, including with the CSI
// conformance suite.
package csitest

import (
	"cmp"
	"context"
	"log/slog"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"github.com/kubernetes-csi/csi-test/v5/pkg/sanity"
	"google.golang.org/grpc"

	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/class"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/controller"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/kubeapi"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/mount"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/node"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/serve"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const gib = 1 << 20 // in KiB

// startCluster starts a cluster of three nodes and returns it with a client for its API.
func startCluster(t *testing.T) (*cluster.Cluster, *client.Client) {
	t.Helper()
	c := cluster.New(t, nil)
	c.Network = simhost.NewNetwork()
	c.StartController()
	t.Cleanup(c.Close)
	for _, n := range []string{"n1", "n2", "n3"} {
		c.AddNode(n, 200*gib)
		c.Register(n)
	}
	api := httptest.NewServer(c.Controller().API())
	t.Cleanup(api.Close)
	cl, err := client.New(client.Config{Controllers: []string{api.URL}})
	if err != nil {
		t.Fatal(err)
	}
	return c, cl
}

// startDriver serves the driver of node n1 and returns its endpoint.
func startDriver(t *testing.T, c *client.Client, kube ...*kubeapi.Client) string {
	t.Helper()
	socket := filepath.Join(t.TempDir(), "csi.sock")
	l, err := serve.Listen(t.Context(), socket)
	if err != nil {
		t.Fatal(err)
	}
	log := slog.New(slog.DiscardHandler)
	if testing.Verbose() {
		log = slog.New(slog.NewTextHandler(os.Stderr, nil))
	}
	ctl := controller.New(controller.Config{
		Client:            c,
		Kube:              cmp.Or(kube...),
		ConsistencyGroups: len(kube) > 0,
		Class:             class.Config{TopologyPrefix: "Aux/topology"},
		NFSNamespace:      "storage",
		Version:           "test",
		Log:               log,
	})
	nodeServer := node.New(node.Config{Client: c, Mounter: &fakeMounter{}, Node: "n1", TopologyPrefix: "Aux/topology"})
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() {
		done <- serve.Run(ctx, l, log, func(s *grpc.Server) {
			csi.RegisterIdentityServer(s, serve.Identity{Version: "test"})
			csi.RegisterControllerServer(s, ctl)
			csi.RegisterGroupControllerServer(s, ctl)
			csi.RegisterSnapshotMetadataServer(s, ctl)
			csi.RegisterNodeServer(s, nodeServer)
		})
	}()
	t.Cleanup(func() {
		stop()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return "unix://" + socket
}

// TestSanity runs csi-sanity, the conformance suite for CSI drivers.
func TestSanity(t *testing.T) {
	_, c := startCluster(t)
	cfg := sanity.NewTestConfig()
	dir := t.TempDir()
	cfg.TargetPath, cfg.StagingPath, cfg.Address = filepath.Join(dir, "mount"), filepath.Join(dir, "stage"),
		startDriver(t, c)
	cfg.TestVolumeSize, cfg.TestVolumeExpandSize = gib<<10, 2*gib<<10
	// The suite has a single node service, and does not request its topology for every volume.
	cfg.TestVolumeParameters = map[string]string{"storagePool": "pool", "layerList": "storage", "nodeList": "n1"}
	cfg.TestVolumeMutableParameters = map[string]string{"property.linstor.csi.linbit.com/Aux/tier": "gold"}
	cfg.IdempotentCount = 2
	sanity.Test(t, cfg)
}

// fakeMounter is a mount.Mounter that records mounts in memory.
type fakeMounter struct {
	mu  sync.Mutex
	all []mount.Request
}

// Targets implements mount.Mounter.
func (m *fakeMounter) Targets(device string) (out []string, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, r := range m.all {
		if r.Device == device {
			out = append(out, r.Target)
		}
	}
	return out, nil
}

// Source implements mount.Mounter.
func (m *fakeMounter) Source(target string) (string, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, r := range m.all {
		if r.Target == target {
			return r.Device, nil
		}
	}
	return "", nil
}

// Failure implements mount.Mounter.
func (m *fakeMounter) Failure(string) (string, error) { return "", nil }

// Mount implements mount.Mounter.
func (m *fakeMounter) Mount(_ context.Context, r mount.Request) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.all = append(m.all, r)
	return os.MkdirAll(r.Target, 0o750)
}

// MountNFS implements mount.Mounter.
func (m *fakeMounter) MountNFS(ctx context.Context, n mount.NFS) error {
	return m.Mount(ctx, mount.Request{Device: n.Server + ":" + n.Path, Target: n.Target})
}

// Unmount implements mount.Mounter.
func (m *fakeMounter) Unmount(_ context.Context, target string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.all = slices.DeleteFunc(m.all, func(r mount.Request) bool { return r.Target == target })
	return os.RemoveAll(target)
}

// Grow implements mount.Mounter.
func (m *fakeMounter) Grow(context.Context, string) error { return nil }

// Usage implements mount.Mounter.
func (m *fakeMounter) Usage(string) (mount.Usage, error) {
	return mount.Usage{Bytes: 100, BytesFree: 100}, nil
}
