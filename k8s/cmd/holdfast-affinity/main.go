// Command holdfast-affinity updates the node affinity of persistent volumes when their replicas move. One
// instance runs per cluster.
package main

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/holdfast-storage/holdfast/k8s/internal/affinity/updater"
	"github.com/holdfast-storage/holdfast/k8s/internal/connect"
	"github.com/holdfast-storage/holdfast/k8s/internal/kube"
)

var version = "dev"

func main() {
	var (
		level slog.Level
		cfg   updater.Config
		conn  = connect.Settings{UserAgent: "holdfast-affinity/" + version}
	)
	flag.StringVar(&conn.Controllers, "linstor-endpoint", "", "comma-separated list of controllers (LS_CONTROLLERS)")
	flag.StringVar(&conn.TokenFile, "bearer-token", "", "file that contains the bearer token for the controller")
	flag.StringVar(&cfg.TopologyPrefix, "property-namespace", "Aux/topology",
		"key prefix of the storage node properties that form the Kubernetes topology; must match the CSI driver's")
	flag.DurationVar(&cfg.Interval, "reconcile-rate", 15*time.Second, "interval between polls of the storage cluster")
	flag.DurationVar(&cfg.Resync, "resync-rate", 15*time.Minute,
		"interval at which volumes are checked even if no replica has moved")
	flag.TextVar(&level, "log-level", slog.LevelInfo, "debug, info, warn or error")
	for _, name := range []string{"timeout", "workers", "metrics-address", "leader-election",
		"leader-election-lease-name", "leader-election-namespace", "v"} {
		flag.Func(name, "ignored; accepted for compatibility with existing manifests", func(string) error {
			return nil
		})
	}
	flag.Parse()
	cfg.Log = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: level}))
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	if err := run(ctx, cfg, conn); err != nil {
		cfg.Log.Error("affinity controller failed", "error", err)
		stop()
		os.Exit(1) //nolint:gocritic // stop was called
	}
}

func run(ctx context.Context, cfg updater.Config, conn connect.Settings) (err error) {
	if cfg.Interval <= 0 {
		return fmt.Errorf("--reconcile-rate must be greater than 0")
	}
	if cfg.Storage, err = connect.Client(conn, os.Getenv); err != nil {
		return err
	}
	if cfg.Kube, err = kube.Client(conn.UserAgent); err != nil {
		return err
	}
	updater.New(cfg).Run(ctx)
	return nil
}
