// Command holdfast-csi is the CSI driver. The same binary serves the controller service, which provisions
// volumes, and the node service, which mounts them. Its sidecars determine which service is used.
package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"

	"github.com/holdfast-storage/holdfast/k8s/internal/connect"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/access"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/class"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/controller"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/kubeapi"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/mount"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/node"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/serve"
)

var version = "dev"

const (
	retryInterval  = 5 * time.Second
	resyncInterval = time.Minute
)

func main() {
	s, err := parseFlags(os.Args[1:], os.Stderr)
	if err != nil {
		os.Exit(2) // parse has printed the error
	}
	if s.showVersion {
		fmt.Println(version)
		return
	}
	log := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: s.level}))
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	if err := run(ctx, s, log); err != nil {
		log.Error("CSI driver failed", "error", err)
		stop()
		os.Exit(1) //nolint:gocritic // stop was called
	}
}

func run(ctx context.Context, s settings, log *slog.Logger) error {
	c, err := connect.Client(s.connect, os.Getenv)
	if err != nil {
		return err
	}
	l, err := serve.Listen(ctx, s.endpoint)
	if err != nil {
		return err
	}
	api, err := kubeapi.InCluster()
	if err != nil {
		return err
	}
	if api == nil && s.consistencyGroups {
		return errors.New("--enable-consistency-groups needs access to the labels of claims; " +
			"run the driver in a pod with a service account")
	}
	ctl := controller.New(controller.Config{
		Client:                 c,
		Kube:                   api,
		ConsistencyGroups:      s.consistencyGroups,
		Class:                  class.Config{TopologyPrefix: s.topologyPrefix, Access: access.Policy(s.access)},
		PoolLabels:             s.poolLabels,
		SkipRWXBlockValidation: s.skipRWXBlockValidation,
		NFSNamespace:           s.activeNFSNamespace(),
		Version:                version,
		Log:                    log,
	})
	nodeServer := node.New(node.Config{
		Client:         c,
		Mounter:        mount.Host{},
		Node:           s.node,
		TopologyPrefix: s.topologyPrefix,
		PoolLabels:     s.poolLabels,
	})
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		return serve.Run(ctx, l, log, func(srv *grpc.Server) {
			csi.RegisterIdentityServer(srv, serve.Identity{Version: version})
			csi.RegisterControllerServer(srv, ctl)
			csi.RegisterGroupControllerServer(srv, ctl)
			csi.RegisterSnapshotMetadataServer(srv, ctl)
			csi.RegisterNodeServer(srv, nodeServer)
		})
	})
	if s.registrationDir != "" {
		g.Go(func() error { return register(ctx, s, nodeServer, log) })
	}
	if api != nil && s.snapshotClasses {
		go runPeriodically(ctx, resyncInterval, func() {
			if err := ctl.EnsureRemotes(ctx); err != nil {
				log.Warn("failed to create the remotes of volume snapshot classes", "error", err)
			}
		})
	}
	if api != nil { // node pods have no service account
		go runPeriodically(ctx, resyncInterval, func() {
			if err := ctl.CleanUpDeleted(ctx); err != nil {
				log.Warn("failed to clean up the resource definitions of deleted volumes", "error", err)
			}
		})
	}
	return g.Wait()
}

// runPeriodically calls fn immediately and then after each interval, until ctx is done.
func runPeriodically(ctx context.Context, interval time.Duration, fn func()) {
	for ctx.Err() == nil {
		fn()
		select {
		case <-ctx.Done():
		case <-time.After(interval):
		}
	}
}

// register registers the driver with the kubelet once the node has joined the storage cluster. It registers
// again if the kubelet rejects the driver or if the node's topology keys change, because the kubelet reads
// them only once.
func register(ctx context.Context, s settings, nodeServer *node.Server, log *slog.Logger) error {
	topologyKeys := func(ctx context.Context) ([]string, error) {
		info, err := nodeServer.NodeGetInfo(ctx, nil)
		return slices.Sorted(maps.Keys(info.GetAccessibleTopology().GetSegments())), err
	}
	for ctx.Err() == nil {
		var registeredKeys []string
		err := connect.Retry(ctx, retryInterval, func(ctx context.Context) (err error) {
			registeredKeys, err = topologyKeys(ctx)
			return err
		},
			func(err error) {
				log.Warn("waiting for the node to join the storage cluster", "node", s.node, "error", err)
			})
		if err != nil {
			return nil //nolint:nilerr // the process is shutting down
		}
		runCtx, cancel := context.WithCancel(ctx)
		go runPeriodically(runCtx, resyncInterval, func() {
			if current, err := topologyKeys(runCtx); err == nil && !slices.Equal(current, registeredKeys) {
				cancel()
			}
		})
		registrar := &serve.Registrar{
			Dir:        s.registrationDir,
			Socket:     s.kubeletSocket,
			Log:        log,
			OnRejected: func() { time.AfterFunc(retryInterval, cancel) },
		}
		err = registrar.Run(runCtx)
		cancel()
		if err != nil {
			return err
		}
	}
	return nil
}
