// Command holdfast-scheduler is a Kubernetes scheduler extender that prefers nodes close to the replicas of a
// pod's volumes. It can extend the default scheduler or a secondary scheduler.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-storage/holdfast/internal/platform/httplimit"
	"github.com/holdfast-storage/holdfast/k8s/internal/connect"
	"github.com/holdfast-storage/holdfast/k8s/internal/kube"
	"github.com/holdfast-storage/holdfast/k8s/internal/scheduler/extender"
)

var version = "dev"

func main() {
	var level slog.Level
	s := &extender.Server{}
	conn := connect.Settings{UserAgent: "holdfast-scheduler/" + version}
	flag.StringVar(&conn.Controllers, "linstor-endpoint", "", "comma-separated list of controllers (LS_CONTROLLERS)")
	flag.StringVar(&conn.TokenFile, "bearer-token", "", "file that contains the bearer token for the controller")
	flag.StringVar(&s.TopologyPrefix, "property-namespace", "Aux/topology",
		"key prefix of the storage node properties that form the Kubernetes topology; must match the CSI driver's")
	keys := flag.String("near", "rack,topology.kubernetes.io/zone,topology.kubernetes.io/region",
		"topology keys that define the distance between nodes, narrowest first")
	address := flag.String("address", ":8099", "listen address for /filter, /prioritize and /healthz")
	flag.TextVar(&level, "log-level", slog.LevelInfo, "debug, info, warn or error")
	flag.Parse()
	s.DistanceKeys = strings.Split(*keys, ",")
	s.Log = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: level}))
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	if err := run(ctx, s, conn, *address); err != nil {
		s.Log.Error("scheduler extender failed", "error", err)
		stop()
		os.Exit(1) //nolint:gocritic // stop was called
	}
}

func run(ctx context.Context, s *extender.Server, conn connect.Settings, address string) (err error) {
	if s.Storage, err = connect.Client(conn, os.Getenv); err != nil {
		return err
	}
	if s.Kube, err = kube.Client(conn.UserAgent); err != nil {
		return err
	}
	l, err := net.Listen("tcp", address)
	if err != nil {
		return fmt.Errorf("cannot listen for scheduler requests: %w", err)
	}
	srv, limited := httplimit.NewServer(l, s.Handler(), 2*time.Minute, slog.Default())
	defer context.AfterFunc(ctx, func() { _ = srv.Close() })()
	if err := srv.Serve(limited); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("cannot serve scheduler requests: %w", err)
	}
	return nil
}
