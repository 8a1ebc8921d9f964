// Command holdfast-ha evicts pods from nodes that have failed or lost their storage. It runs on every node.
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
	"syscall"
	"time"

	"github.com/holdfast-storage/holdfast/internal/platform/httplimit"
	"github.com/holdfast-storage/holdfast/k8s/internal/connect"
	"github.com/holdfast-storage/holdfast/k8s/internal/ha/agent"
	"github.com/holdfast-storage/holdfast/k8s/internal/ha/evict"
	"github.com/holdfast-storage/holdfast/k8s/internal/kube"
)

var version = "dev"

type settings struct {
	connect                 connect.Settings
	agent                   agent.Config
	graceSeconds            int64
	healthAddr, explainNode string
	level                   slog.Level
	showVersion             bool
}

func main() {
	s, err := parseFlags(os.Args[1:])
	if errors.Is(err, flag.ErrHelp) {
		return
	}
	if err != nil {
		os.Exit(2) // the flag package has printed the error
	}
	if s.showVersion {
		fmt.Println(version)
		return
	}
	s.agent.Log = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: s.level}))
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	if err := run(ctx, s); err != nil {
		s.agent.Log.Error("HA agent failed", "error", err)
		stop()
		os.Exit(1) //nolint:gocritic // stop was called
	}
}

func run(ctx context.Context, s settings) error {
	if s.agent.Node == "" {
		return fmt.Errorf("node name is missing: set --node-name or NODE_NAME")
	}
	var err error
	if s.agent.Storage, err = connect.Client(s.connect, os.Getenv); err != nil {
		return err
	}
	if s.explainNode != "" {
		return agent.New(s.agent).Explain(ctx, s.explainNode, os.Stdout)
	}
	if s.agent.Kube, err = kube.Client(s.connect.UserAgent); err != nil {
		return err
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", func(http.ResponseWriter, *http.Request) {})
	l, err := net.Listen("tcp", s.healthAddr)
	if err != nil {
		return fmt.Errorf("cannot listen for health checks: %w", err)
	}
	srv, limited := httplimit.NewServer(l, mux, 2*time.Minute, slog.Default())
	serveErr := make(chan error, 1)
	go func() { serveErr <- srv.Serve(limited) }()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		agent.New(s.agent).Run(ctx)
		_ = srv.Close()
	}()
	if err := <-serveErr; !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("cannot serve /healthz: %w", err)
	}
	return nil
}

func parseFlags(args []string) (settings, error) {
	s := settings{connect: connect.Settings{UserAgent: "holdfast-ha/" + version}}
	f := flag.NewFlagSet("holdfast-ha", flag.ContinueOnError)
	f.StringVar(&s.agent.Node, "node-name", os.Getenv("NODE_NAME"), "name of this node")
	f.StringVar(&s.connect.Controllers, "linstor-endpoint", "", "comma-separated list of controllers (LS_CONTROLLERS)")
	f.StringVar(&s.connect.TokenFile, "bearer-token", "", "file that contains the bearer token for the controller")
	f.DurationVar(&s.agent.FailoverTimeout, "fail-over-timeout", 5*time.Second,
		"how long a node must be unreachable before its pods are evicted")
	f.Int64Var(&s.graceSeconds, "grace-period-seconds", 10,
		"termination grace period for pods on a node that is still reachable")
	f.DurationVar(&s.agent.Resync, "resync-interval", 15*time.Second,
		"interval between checks when there are no events")
	f.BoolVar(&s.agent.NoTaints, "disable-node-taints", false,
		"do not taint nodes; detaching volumes then takes up to a minute longer")
	f.BoolVar(&s.agent.Pods.Unsafe, "fail-over-unsafe-pods", false,
		"also evict pods that have no owner or that use other storage")
	f.StringVar(&s.healthAddr, "health-bind-address", ":8000", "listen address for /healthz")
	f.StringVar(&s.explainNode, "explain", "",
		"print which volumes would fail over from this `node`, or why not, and exit")
	f.TextVar(&s.level, "log-level", slog.LevelInfo, "debug, info, warn or error")
	f.BoolVar(&s.showVersion, "version", false, "print the version")
	for _, name := range []string{"drbd-status-interval", "operations-timeout", "reconcile-interval", "request-timeout",
		"satellite-pod-label", "v"} {
		f.Func(name, "ignored; accepted for compatibility with existing manifests", func(string) error { return nil })
	}
	err := f.Parse(args)
	s.agent.Pods = evict.Options{Unsafe: s.agent.Pods.Unsafe, Grace: time.Duration(s.graceSeconds) * time.Second}
	return s, err
}
