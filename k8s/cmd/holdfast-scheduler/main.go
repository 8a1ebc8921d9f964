// Command holdfast-scheduler tells the scheduler of Kubernetes where a pod's volumes are: it
// is an extender of the default one, or of one beside it.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-storage/holdfast/k8s/internal/connect"
	"github.com/holdfast-storage/holdfast/k8s/internal/kube"
	"github.com/holdfast-storage/holdfast/k8s/internal/scheduler/extender"
)

var version = "dev"

func main() {
	var level slog.Level
	s := &extender.Server{}
	access := connect.Settings{Agent: "holdfast-scheduler/" + version}
	flag.StringVar(&access.Controllers, "linstor-endpoint", "", "controllers, separated by commas (LS_CONTROLLERS)")
	flag.StringVar(&access.Token, "bearer-token", "", "file with the token for the controller")
	flag.StringVar(&s.Namespace, "property-namespace", "Aux/topology", "node properties below it are topology keys, as for the CSI driver")
	keys := flag.String("near", "rack,topology.kubernetes.io/zone,topology.kubernetes.io/region", "topology keys by which nodes are near to each other, the nearest first")
	address := flag.String("address", ":8099", "address of /filter, /prioritize and /healthz")
	flag.TextVar(&level, "log-level", slog.LevelInfo, "debug, info, warn or error")
	flag.Parse()
	s.Keys = strings.Split(*keys, ",")
	s.Log = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: level}))
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	if err := run(ctx, s, access, *address); err != nil {
		s.Log.Error("the extender ends", "error", err)
		stop()
		os.Exit(1) //nolint:gocritic // stop was called
	}
}

func run(ctx context.Context, s *extender.Server, access connect.Settings, address string) (err error) {
	if s.Storage, err = connect.Client(access, os.Getenv); err != nil {
		return err
	}
	if s.Kube, err = kube.Client(access.Agent); err != nil {
		return err
	}
	srv := &http.Server{Addr: address, Handler: s.Handler(), ReadHeaderTimeout: 5 * time.Second}
	defer context.AfterFunc(ctx, func() { _ = srv.Close() })()
	if err := srv.ListenAndServe(); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve the scheduler: %w", err)
	}
	return nil
}
