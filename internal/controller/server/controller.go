// Package server assembles and runs the controller: the engine and its rules, the link to the satellites, the
// API and the background workers. It also implements high availability, in which one controller leads and
// standbys forward requests to it.
package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"runtime/debug"
	"time"

	"golang.org/x/sync/errgroup"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/authn"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/monitoring/effects/monitor"
	"github.com/holdfast-storage/holdfast/internal/controller/operation/runtime"
	"github.com/holdfast-storage/holdfast/internal/controller/satlink"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/pitr"
	"github.com/holdfast-storage/holdfast/internal/platform/httplimit"
	"github.com/holdfast-storage/holdfast/internal/platform/logging"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// The lease TTL determines how long a killed controller blocks its successor if the database is on another
// host. With standbys, fast failover matters more than tolerating a slow database.
const (
	leaseTTL = 15 * time.Second
	// leaseTTLHA corresponds to a Config.Lease of one second.
	leaseTTLHA = 1500 * time.Millisecond
	// A Kubernetes API server may pause for seconds, and each renewal is a write to its etcd. This TTL is
	// still shorter than the time that DRBD needs to detect a dead node.
	leaseTTLKubernetes = 9 * time.Second
)

func (cfg Config) leaseTTL() time.Duration {
	if cfg.Lease > 0 {
		// A stall may begin just before a renewal is due, and the renewal after it takes time, too.
		return cfg.Lease * 3 / 2
	}
	if cfg.InKubernetes {
		return leaseTTLKubernetes
	}
	if cfg.HA {
		return leaseTTLHA
	}
	return leaseTTL
}

// idleTimeout is how long an HTTP connection may stay idle between requests.
const idleTimeout = 5 * time.Minute

// drainTimeout is how long a controller that shuts down waits for the requests in flight.
const drainTimeout = 3 * time.Second

// Config configures a controller.
type Config struct {
	// HTTP and HTTPS are the listen addresses. An empty address disables the listener.
	HTTP  string
	HTTPS string
	TLS   *tls.Config
	// GatewayHTTP is a second HTTP address, for clients of LINSTOR Gateway. Empty disables it.
	GatewayHTTP string
	// SelfSignedHTTPS is the address for HTTPS with a self-signed certificate. Empty disables it. A failure to
	// listen there is not fatal.
	SelfSignedHTTPS string
	// httpsError is why SelfSignedHTTPS could not be opened. Run sets it.
	httpsError string
	// Ports, if not nil, keeps the listening sockets open after Run returns.
	Ports *Ports
	// Resumed means that requests have been queuing on the sockets during a restart. The controller contacts
	// the satellites before it serves those requests.
	Resumed bool
	// OpenStore opens the store. It is called after the listen addresses were bound.
	OpenStore func(context.Context) (store.Store, error)
	// HA allows other controllers to use the same store, if the store supports that.
	HA bool
	// InKubernetes means that the store is the Kubernetes API server.
	InKubernetes bool
	// Lease is how long the leader may stall without being replaced. Zero selects the default.
	Lease time.Duration
	// InPod means that Kubernetes supervises this controller and replaces it under another name.
	InPod bool
	// LogDir is the directory for error reports and the audit log. If empty, reports are kept in memory.
	LogDir string
	// BackupDir is the directory for database backups, the change log and the I/O history. Empty disables them.
	BackupDir string
	// Archives receive the automatic backups of the database.
	Archives []pitr.Archive
	// BackupRemote names an S3 remote that also receives them, or is empty.
	BackupRemote string
	// BackupInterval is the time between automatic database backups; 0 disables them. BackupKeep is the
	// number of backups to retain.
	BackupInterval time.Duration
	BackupKeep     int
	// Export writes the entire content of an open store, including secrets. Nil disables exports.
	Export func(ctx context.Context, db store.Store, epoch uint64, w io.Writer) error
	// DefaultWait is how long a request waits for the satellites.
	DefaultWait time.Duration
	Log         *slog.Logger
	// RecentLog, if not nil, holds the most recent lines of Log.
	RecentLog *logging.RecentLines
	Level     *slog.LevelVar
	// MasterPassphrase is entered at startup, or set if the cluster has none. If it is empty, encrypted
	// volumes stay locked until a user enters the passphrase.
	MasterPassphrase string
	// FetchPassphrase, if not nil, supplies MasterPassphrase in the background, and is retried until the master key
	// is unlocked. Its errors are shown to all users, so they must not contain a secret.
	FetchPassphrase func(context.Context) (string, error)
	// Access configures authentication. The zero value accepts only tokens.
	Access authn.Config
	// TokenFile is the file with the token for root on this host. If empty, no token is created.
	TokenFile string
	// SatelliteTLS holds the user's certificates for satellite connections of type SSL.
	SatelliteTLS *tls.Config
	// GUIDir is the directory of LINBIT's GUI, which is served at /ui/ if it exists. Empty disables it.
	GUIDir string
	// RequireJoinToken requires new satellites to present a join token.
	RequireJoinToken bool
	Settings         v1.ControllerConfig
	Version          v1.ControllerVersion
	// Ready is called with the HTTP address when the API starts serving.
	Ready func(addr string)
	// StartSpecialNode starts the satellite of a special node; see satlink.Dialer.
	StartSpecialNode func(node string) (link.Peer, error)
	// Dial replaces the network, for tests.
	Dial func(*model.Node) (link.Peer, error)
	// OpenRemote opens a backup store. Nil means S3.
	OpenRemote func(wire.Remote) (shipping.Store, error)
	// ClusterTransport replaces the network transport to other clusters and to webhooks, for tests.
	ClusterTransport http.RoundTripper
}

// Controller is an assembled controller. Run starts it.
type Controller struct {
	cfg      Config
	db       store.Store
	eng      *engine.Engine
	links    *satlink.Manager
	env      *runtime.Env
	services *services
	monitor  *monitor.Monitor
	// workers run while the controller leads and is not in safe mode.
	workers []func(context.Context)
	// changeLog records the changes to the database. It is nil if automatic backups are disabled.
	changeLog *pitr.ChangeLog
	api       http.Handler
	cluster   string
	// listeners are served by Run. There are none if a test uses API directly.
	listeners  map[net.Listener]*tls.Config
	selfSigned *autoHTTPS
}

// Run runs a controller until ctx is canceled.
func Run(ctx context.Context, cfg Config) error {
	// Clients look for the token as soon as the port is open, so it is written first.
	removeToken := prepareToken(cfg.TokenFile)
	// Listen first, so that a port conflict is detected before the database is touched.
	listeners, err := listen(cfg)
	if err != nil {
		removeToken()
		return err
	}
	selfSigned, err := listenAutoHTTPS(cfg)
	if err != nil { // the API remains available over HTTP
		cfg.Log.Warn("cannot listen for HTTPS; the Python client sends its token only over HTTPS", "err", err)
	}
	if err != nil && !cfg.InPod { // a pod cannot store a certificate, and its clients do not need one
		cfg.httpsError = err.Error()
	}
	db, err := cfg.OpenStore(ctx)
	if err != nil {
		return errors.Join(err, closeAll(listeners), selfSigned.close())
	}
	if shared, ok := db.(store.Shared); ok && cfg.HA {
		return errors.Join(runMember(ctx, cfg, shared, listeners, selfSigned), db.Close())
	}
	c, err := assembleSingle(ctx, cfg, db)
	if err != nil {
		return errors.Join(err, db.Close(), closeAll(listeners), selfSigned.close())
	}
	c.listeners, c.selfSigned = listeners, selfSigned
	go debug.FreeOSMemory() // the raw records are no longer needed
	return c.Run(ctx)
}

func closeAll(listeners map[net.Listener]*tls.Config) (err error) {
	for l := range listeners {
		err = errors.Join(err, l.Close())
	}
	return err
}

// New opens the store and assembles a controller without listeners.
func New(ctx context.Context, cfg Config) (*Controller, error) {
	db, err := cfg.OpenStore(ctx)
	if err != nil {
		return nil, err
	}
	c, err := assembleSingle(ctx, cfg, db)
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return c, nil
}

// API returns the controller's HTTP handler, which works while Run is running.
func (c *Controller) API() http.Handler { return c.api }

// Engine returns the engine, which holds the cluster state.
func (c *Controller) Engine() *engine.Engine { return c.eng }

func listen(cfg Config) (map[net.Listener]*tls.Config, error) {
	out := map[net.Listener]*tls.Config{}
	open := func(addr string, t *tls.Config) error {
		if addr == "" {
			return nil
		}
		l, err := cfg.Ports.listen(addr)
		if err != nil {
			return fmt.Errorf("cannot listen on %s: %w", addr, err)
		}
		out[l] = t
		return nil
	}
	for _, addr := range []string{cfg.HTTP, cfg.GatewayHTTP} {
		if err := open(addr, nil); err != nil {
			return nil, err
		}
	}
	if cfg.TLS != nil {
		if err := open(cfg.HTTPS, cfg.TLS); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// Run serves until ctx is canceled, and then closes the database.
func (c *Controller) Run(ctx context.Context) error {
	defer c.db.Close()
	return c.lead(ctx, func(ctx context.Context, g *errgroup.Group) {
		if c.cfg.Resumed {
			awaitSatellites(ctx, c.eng, time.Second)
		}
		for l, t := range c.listeners {
			serve(ctx, g, c.cfg, l, t, c.selfSigned.redirectPythonClient(c.handler(t != nil)), c.closeStreams)
		}
		c.selfSigned.serveIfOpen(ctx, g, c.cfg, c.api, c.closeStreams)
	})
}

// lead runs the engine and the background workers until ctx is canceled or another controller takes over. It
// calls startServing as soon as the API can be used.
func (c *Controller) lead(ctx context.Context, startServing func(context.Context, *errgroup.Group)) error {
	// The engine outlives ctx, because requests in flight may still change the state during shutdown.
	engCtx, stopEngine := context.WithCancel(context.WithoutCancel(ctx))
	defer stopEngine()
	g, gctx := errgroup.WithContext(ctx)
	done := make(chan error, 1)
	go func() { done <- c.eng.Run(engCtx) }()
	if err := initialize(gctx, c.eng, c.cluster); err != nil {
		stopEngine()
		return errors.Join(err, <-done)
	}
	c.recordAccessMode(gctx)
	c.ensureRootToken(gctx)
	c.unlock(gctx, g)
	g.Go(func() error { c.links.Run(gctx); return nil })
	if c.changeLog != nil {
		g.Go(func() error { c.changeLog.Run(gctx); return nil })
	}
	g.Go(func() error { c.monitor.Run(gctx); return nil })
	defer c.monitor.Save() // after the lease has been released
	for _, work := range c.workers {
		g.Go(func() error {
			// Background workers do not start while the database may be stale (safe mode).
			if c.eng.Await(gctx, func(w *model.World) bool {
				return w.ControllerStatus().SafeModeReason == ""
			}) == nil {
				work(gctx)
			}
			return nil
		})
	}
	startServing(gctx, g)
	w := c.eng.World()
	cluster := ""
	if a := w.ClusterCA(); a != nil {
		cluster = a.Cluster
	}
	c.cfg.Log.Info("controller is ready", "cluster", cluster, "rev", w.Rev, "nodes", w.Nodes.Len(), "resources",
		w.Resources.Len())
	err := g.Wait()
	stopEngine()
	return errors.Join(err, <-done)
}

// handler returns the API handler for a listener. Plain HTTP redirects if HTTPS is enabled.
func (c *Controller) handler(secure bool) http.Handler {
	if port := c.securePort(); !secure && port != "" {
		return c.redirectToHTTPS(port)
	}
	return c.api
}

// closeStreams closes the event streams, which would otherwise block a server's shutdown.
func (c *Controller) closeStreams() {
	if e, ok := c.api.(interface{ CloseEventStreams() }); ok {
		e.CloseEventStreams()
	}
}

// serve serves one listener until ctx is canceled.
func serve(
	ctx context.Context, g *errgroup.Group, cfg Config, l net.Listener, t *tls.Config, handler http.Handler,
	closeStreams func(),
) {
	srv, limited := httplimit.NewServer(l, handler, idleTimeout, cfg.Log)
	srv.TLSConfig = t
	g.Go(func() error {
		var err error
		if t != nil {
			err = srv.ServeTLS(limited, "", "")
		} else {
			err = srv.Serve(limited)
		}
		if errors.Is(err, http.ErrServerClosed) {
			return nil
		}
		return fmt.Errorf("cannot serve the API: %w", err)
	})
	srv.RegisterOnShutdown(closeStreams)
	g.Go(func() error {
		<-ctx.Done()
		stop, cancel := context.WithTimeout(context.WithoutCancel(ctx), drainTimeout)
		defer cancel()
		if srv.Shutdown(stop) != nil {
			return srv.Close()
		}
		return nil
	})
	if cfg.Ready != nil && (t == nil || cfg.HTTP == "") {
		cfg.Ready(l.Addr().String())
	}
}

func setLevel(v *slog.LevelVar, name v1.LogLevel) {
	if l, err := logging.ParseLevel(string(name)); v != nil && err == nil {
		v.Set(l)
	}
}

func logLevelReader(v *slog.LevelVar) func() v1.LogLevel {
	if v == nil {
		return nil
	}
	return func() v1.LogLevel { return v1.LogLevel(logging.LevelName(v.Level())) }
}

func recentLogReader(r *logging.RecentLines) func() []byte {
	if r == nil {
		return nil
	}
	return r.Text
}
