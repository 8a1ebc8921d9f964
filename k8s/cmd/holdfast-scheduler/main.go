// Command holdfast-scheduler is a Kubernetes scheduler extender that prefers nodes close to the replicas of a
// pod's volumes. It can extend the default scheduler or a secondary scheduler.
package main

import (
	"context"
	"crypto/tls"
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

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-storage/holdfast/internal/platform/httplimit"
	"github.com/holdfast-storage/holdfast/k8s/internal/connect"
	"github.com/holdfast-storage/holdfast/k8s/internal/kube"
	"github.com/holdfast-storage/holdfast/k8s/internal/scheduler/admission"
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
	namespace := flag.String("admission-namespace", "",
		"namespace of this pod; if set, the webhook that assigns the scheduler to pods is served on "+admissionAddress)
	flag.TextVar(&level, "log-level", slog.LevelInfo, "debug, info, warn or error")
	flag.Parse()
	s.DistanceKeys = strings.Split(*keys, ",")
	s.Log = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: level}))
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	if err := run(ctx, s, conn, *address, *namespace); err != nil {
		s.Log.Error("scheduler extender failed", "error", err)
		stop()
		os.Exit(1) //nolint:gocritic // stop was called
	}
}

func run(ctx context.Context, s *extender.Server, conn connect.Settings, address, namespace string) (err error) {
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
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return serve(ctx, l, s.Handler(), nil) })
	if namespace != "" {
		g.Go(func() error {
			return serveAdmission(ctx, &admission.Webhook{Kube: s.Kube, Log: s.Log, Namespace: namespace})
		})
	}
	return g.Wait()
}

// serve serves requests until ctx is done, with TLS unless config is nil.
func serve(ctx context.Context, l net.Listener, h http.Handler, config *tls.Config) error {
	srv, limited := httplimit.NewServer(l, h, 2*time.Minute, slog.Default())
	if config != nil {
		limited = tls.NewListener(limited, config)
	}
	defer context.AfterFunc(ctx, func() { _ = srv.Close() })()
	if err := srv.Serve(limited); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("cannot serve on %s: %w", l.Addr(), err)
	}
	return nil
}
