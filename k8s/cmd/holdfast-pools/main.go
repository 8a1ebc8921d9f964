// Command holdfast-pools creates storage pools from the volume groups and thin pools that have an LVM tag
// linstor-NAME. It runs on every node.
package main

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-storage/holdfast/k8s/internal/connect"
	"github.com/holdfast-storage/holdfast/k8s/internal/kube"
	"github.com/holdfast-storage/holdfast/k8s/internal/tags/discovery"
)

var version = "dev"

func main() {
	var level slog.Level
	cfg := discovery.Config{Run: runCommand}
	conn := connect.Settings{UserAgent: "holdfast-pools/" + version}
	flag.StringVar(&cfg.Node, "node-name", os.Getenv("NODE_NAME"), "name of this node")
	flag.StringVar(&conn.Controllers, "linstor-endpoint", "", "comma-separated list of controllers (LS_CONTROLLERS)")
	flag.StringVar(&conn.TokenFile, "bearer-token", "", "file that contains the bearer token for the controller")
	interval := flag.Duration("interval", 30*time.Second, "interval between scans")
	flag.TextVar(&level, "log-level", slog.LevelInfo, "debug, info, warn or error")
	flag.Parse()
	cfg.Log = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: level}))
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	if err := watch(ctx, cfg, conn, *interval); err != nil {
		cfg.Log.Error("pool discovery failed", "error", err)
		stop()
		os.Exit(1) //nolint:gocritic // stop was called
	}
}

func watch(ctx context.Context, cfg discovery.Config, conn connect.Settings, interval time.Duration) (err error) {
	if cfg.Node == "" || interval <= 0 {
		return fmt.Errorf("--node-name (or NODE_NAME) must be set, and --interval must be greater than 0")
	}
	if cfg.Storage, err = connect.Client(conn, os.Getenv); err != nil {
		return err
	}
	if cfg.Kube, err = kube.Client(conn.UserAgent); err != nil {
		return err
	}
	w := discovery.New(cfg)
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for ctx.Err() == nil {
		if err := w.Reconcile(ctx); err != nil && ctx.Err() == nil {
			cfg.Log.Warn("failed to process some LVM tags", "error", err)
		}
		select {
		case <-ctx.Done():
		case <-tick.C:
		}
	}
	return nil
}

// runCommand runs an LVM command and returns its output. No argument comes from user input.
func runCommand(ctx context.Context, argv ...string) ([]byte, error) {
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %s", argv[0], err, strings.TrimSpace(stderr.String()))
	}
	return out, nil
}
