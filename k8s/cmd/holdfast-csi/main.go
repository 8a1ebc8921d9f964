// Command holdfast-csi is the CSI driver: Kubernetes makes volumes with it, and nodes
// mount them. The same program serves both roles; its sidecars decide which is used.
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
	retry  = 5 * time.Second
	resync = time.Minute
)

func main() {
	s, err := parse(os.Args[1:], os.Stderr)
	if err != nil {
		os.Exit(2) // parse has said why
	}
	if s.showVersion {
		fmt.Println(version)
		return
	}
	log := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: s.level}))
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	if err := run(ctx, s, log); err != nil {
		log.Error("the driver ends", "error", err)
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
	api := kubeapi.InCluster(os.Getenv)
	if api == nil && s.consistencyGroups {
		return errors.New("--enable-consistency-groups reads the labels of claims; run the driver in a pod with a service account")
	}
	ctl := controller.New(controller.Config{Client: c, Kube: api, ConsistencyGroups: s.consistencyGroups, Class: class.Config{Namespace: s.namespace, Access: access.Policy(s.access)},
		PoolLabels: s.poolLabels, SharedBlocks: s.sharedBlocks, NFSNamespace: s.served(), Version: version, Log: log})
	nod := node.New(node.Config{Client: c, Mounter: mount.Host{}, Node: s.node, Namespace: s.namespace, PoolLabels: s.poolLabels})
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		return serve.Run(ctx, l, log, func(srv *grpc.Server) {
			csi.RegisterIdentityServer(srv, serve.Identity{Version: version})
			csi.RegisterControllerServer(srv, ctl)
			csi.RegisterGroupControllerServer(srv, ctl)
			csi.RegisterSnapshotMetadataServer(srv, ctl)
			csi.RegisterNodeServer(srv, nod)
		})
	})
	if s.registration != "" {
		g.Go(func() error { return register(ctx, s, nod, log) })
	}
	if api != nil && s.snapshotClasses {
		go every(ctx, resync, func() {
			if err := ctl.MakeRemotes(ctx); err != nil {
				log.Warn("not all volume snapshot classes have their remotes", "error", err)
			}
		})
	}
	if api != nil { // the nodes' pods have no service account
		go every(ctx, resync, func() {
			if err := ctl.ForgetDeleted(ctx); err != nil {
				log.Warn("the definitions of some deleted volumes are left", "error", err)
			}
		})
	}
	return g.Wait()
}

// every calls a function now and after each pause, until the context ends.
func every(ctx context.Context, pause time.Duration, do func()) {
	for ctx.Err() == nil {
		do()
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

// register makes the driver known to the kubelet when the node is one of the storage cluster. It does so
// again when the kubelet refuses it, and when the node has new topology keys: the kubelet asks only once.
func register(ctx context.Context, s settings, nod *node.Server, log *slog.Logger) error {
	keys := func(ctx context.Context) ([]string, error) {
		info, err := nod.NodeGetInfo(ctx, nil)
		return slices.Sorted(maps.Keys(info.GetAccessibleTopology().GetSegments())), err
	}
	for ctx.Err() == nil {
		var known []string
		err := connect.Await(ctx, retry, func(ctx context.Context) (err error) { known, err = keys(ctx); return err },
			func(err error) { log.Warn("waiting for the node in the storage cluster", "node", s.node, "error", err) })
		if err != nil {
			return nil //nolint:nilerr // the program ends
		}
		once, end := context.WithCancel(ctx)
		go every(once, resync, func() {
			if now, err := keys(once); err == nil && !slices.Equal(now, known) {
				end()
			}
		})
		k := &serve.Kubelet{Folder: s.registration, Socket: s.kubeletSocket, Log: log, Refused: func() { time.AfterFunc(retry, end) }}
		err = k.Run(once)
		end()
		if err != nil {
			return err
		}
	}
	return nil
}
