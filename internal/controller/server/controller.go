// Package server assembles and runs the controller: state, rules, link and
// API. It is the only place where they meet.
package server

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"os"
	"runtime/debug"
	"strings"
	"time"

	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/authn"
	"github.com/holdfast-storage/holdfast/internal/controller/api/rest"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/all"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/gateway"
	"github.com/holdfast-storage/holdfast/internal/controller/api/webui"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/errorreport"
	"github.com/holdfast-storage/holdfast/internal/controller/metrics"
	"github.com/holdfast-storage/holdfast/internal/controller/rules"
	"github.com/holdfast-storage/holdfast/internal/controller/runner/backuprunner"
	"github.com/holdfast-storage/holdfast/internal/controller/runner/filerunner"
	"github.com/holdfast-storage/holdfast/internal/controller/runner/gatewayrunner"
	"github.com/holdfast-storage/holdfast/internal/controller/runner/snapshotrunner"
	"github.com/holdfast-storage/holdfast/internal/controller/satlink"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/pitr"
	"github.com/holdfast-storage/holdfast/internal/platform/entropy"
	"github.com/holdfast-storage/holdfast/internal/platform/httplimit"
	"github.com/holdfast-storage/holdfast/internal/platform/logging"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping/s3"
)

// How long a controller that was killed keeps the next one waiting, where the database is not
// on this host. Where others stand by it matters more than what a slow database costs.
const (
	leaseTTL        = 15 * time.Second
	leaseTTLSeveral = 3 * time.Second
	// An API server may pause for seconds, and each renewal is a write to its etcd. DRBD takes
	// longer than this to notice a dead node.
	leaseTTLKubernetes = 9 * time.Second
)

func (cfg Config) leaseTTL() time.Duration {
	if cfg.InKubernetes {
		return leaseTTLKubernetes
	}
	if cfg.Several {
		return leaseTTLSeveral
	}
	return leaseTTL
}

// idle is how long a connection may wait for its next call.
const idle = 5 * time.Minute

// Config is what a controller needs to know.
type Config struct {
	// HTTP and HTTPS are listen addresses; empty is off.
	HTTP  string
	HTTPS string
	TLS   *tls.Config
	// Gateway is a second address for HTTP, where clients of LINSTOR Gateway look; empty is off.
	Gateway string
	// OfferHTTPS is where HTTPS is offered with a certificate of this host's own; empty offers
	// none. It does not matter if that fails.
	OfferHTTPS string
	// Ports keeps these addresses open beyond the end of Run; it may be nil.
	Ports *Ports
	// Resumed tells that calls have been waiting at the ports; satellites are asked before these are answered.
	Resumed bool
	// Open opens the store, once the addresses are known to be free.
	Open func(context.Context) (store.Store, error)
	// Several lets other controllers use the store too, where it can be shared.
	Several bool
	// InKubernetes tells that the store is the API server of Kubernetes.
	InKubernetes bool
	// InPod reports that Kubernetes supervises this controller and replaces it under another name.
	InPod bool
	// LogDir is where error reports are kept; empty keeps them in memory.
	LogDir string
	// CopyDir is where copies of the database go; empty makes none.
	CopyDir string
	// Archives receive the automatic backups of the database.
	Archives []pitr.Archive
	// CopyEvery is the time between two copies that the controller makes by itself, and CopyKeep
	// how many of them stay; 0 makes none.
	CopyEvery time.Duration
	CopyKeep  int
	// Export writes all that an open store holds, secrets included; nil where nobody may ask.
	Export func(ctx context.Context, db store.Store, epoch uint64, w io.Writer) error
	// Wait is how long a call waits for satellites.
	Wait time.Duration
	Log  *slog.Logger
	// Recent has the newest lines of Log; nil for none.
	Recent *logging.Recent
	Level  *slog.LevelVar
	// MasterPassphrase is entered at the start, or set where none is; empty leaves
	// encrypted volumes locked until somebody enters it.
	MasterPassphrase string
	// Access says who may use the API; zero takes tokens only.
	Access authn.Config
	// TokenFile is where root of this host has its token; empty makes none.
	TokenFile string
	// SatelliteTLS has the user's own certificates, for satellite connections of type SSL.
	SatelliteTLS *tls.Config
	// GUI is the folder of LINBIT's GUI, served below /ui/ while it is there; empty serves none.
	GUI string
	// JoinToken asks new satellites for a join token.
	JoinToken bool
	Settings  v1.ControllerConfig
	Version   v1.ControllerVersion
	// Ready is called with the HTTP address once the API answers.
	Ready func(addr string)
	// Special starts the satellite of a special node; see ctrl.Dialer.
	Special func(node string) (link.Peer, error)
	// Dial replaces the network, for tests.
	Dial func(*model.Node) (link.Peer, error)
	// Remote opens a place for backups; nil means S3.
	Remote func(wire.Remote) (shipping.Store, error)
	// Clusters replaces the network on the way to other clusters, for tests.
	Clusters http.RoundTripper
}

// Controller is a controller that is put together but does not run yet.
type Controller struct {
	cfg     Config
	db      store.Store
	eng     *engine.Engine
	links   *satlink.Manager
	taker   *snapshotrunner.Taker
	targets *gatewayrunner.Keeper
	files   *filerunner.Keeper
	backups *backuprunner.Shipper
	// diary has what is changed in the database; nil where no copies are made.
	diary   *pitr.Diary
	api     http.Handler
	calls   []string
	cluster string
	// listeners are served by Run; there are none where a test calls API itself.
	listeners map[net.Listener]*tls.Config
	offer     *offer
}

// exporter is nil where the database is not to be copied.
func exporter(cfg Config, db store.Store, eng *engine.Engine) rest.Exporter {
	if cfg.Export == nil {
		return nil
	}
	return func(ctx context.Context, w io.Writer) error { return cfg.Export(ctx, db, eng.Epoch(), w) }
}

// Run runs a controller until the context ends.
func Run(ctx context.Context, cfg Config) error {
	// Clients come as soon as there is a port, and look for the token then.
	dropToken := prepareToken(cfg.TokenFile)
	// A port that is taken is found out before the database is touched.
	listeners, err := listen(cfg)
	if err != nil {
		dropToken()
		return err
	}
	offer := offerHTTPS(cfg)
	db, err := cfg.Open(ctx)
	if err != nil {
		return errors.Join(err, closeAll(listeners), offer.close())
	}
	if shared, ok := db.(store.Shared); ok && cfg.Several {
		return errors.Join(runMember(ctx, cfg, shared, listeners, offer), db.Close())
	}
	c, err := assemble(ctx, cfg, db, uuid.NewString())
	if err != nil {
		return errors.Join(err, db.Close(), closeAll(listeners), offer.close())
	}
	c.listeners, c.offer = listeners, offer
	go debug.FreeOSMemory() // the records as they were stored are not needed any more
	return c.Run(ctx)
}

func closeAll(listeners map[net.Listener]*tls.Config) (err error) {
	for l := range listeners {
		err = errors.Join(err, l.Close())
	}
	return err
}

// New opens the state and puts the parts together.
func New(ctx context.Context, cfg Config) (*Controller, error) {
	db, err := cfg.Open(ctx)
	if err != nil {
		return nil, err
	}
	c, err := assemble(ctx, cfg, db, uuid.NewString())
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return c, nil
}

// assemble takes the lease under the name holder and puts the parts together.
func assemble(ctx context.Context, cfg Config, db store.Store, holder string) (*Controller, error) {
	diary := diaryOf(cfg)
	eng, err := openEngine(ctx, cfg, db, holder, diary)
	if err != nil {
		return nil, err
	}
	host, _ := os.Hostname()
	book, err := errorreport.Open(cfg.LogDir, host, "Controller", cfg.Version.Version, time.Now)
	if err != nil {
		return nil, err
	}
	reportBad(book, eng.Bad())
	network := &satlink.Dialer{Engine: eng, Special: cfg.Special, UserTLS: cfg.SatelliteTLS, JoinToken: cfg.JoinToken, Now: time.Now, Log: cfg.Log}
	dial := cfg.Dial
	if dial == nil {
		dial = network.Dial
	}
	id := clusterID(eng)
	collector := metrics.New(eng, book, cfg.Version)
	links := satlink.New(satlink.Config{Engine: eng, Dial: dial, Log: cfg.Log, Now: time.Now,
		Cluster: id, Controller: holder, Program: cfg.Version.Version, Observe: collector.ObserveLink, Failed: book.Take})
	entrance, err := authn.New(cfg.Access, eng.World, time.Now)
	if err != nil {
		return nil, err
	}
	note, err := auditTo(cfg)
	if err != nil {
		return nil, err
	}
	targets := gatewayrunner.New(gatewayrunner.Config{Engine: eng, Peer: links.Peer, Fence: links.Fence, Log: cfg.Log})
	files := filerunner.New(filerunner.Config{Engine: eng, Peer: links.Peer, Fence: links.Fence, Log: cfg.Log})
	taker := snapshotrunner.New(snapshotrunner.Config{Engine: eng, Peer: links.Peer, Fence: links.Fence, Log: cfg.Log})
	if cfg.Remote == nil {
		cfg.Remote = func(r wire.Remote) (shipping.Store, error) { return s3.New(r) }
	}
	backups := backuprunner.New(backuprunner.Config{Engine: eng, Peer: links.Peer, Fence: links.Fence, Snapshots: taker, Open: cfg.Remote, Cluster: clusters{cfg.Clusters}.open, Log: cfg.Log})
	api := rest.New(rest.Config{Engine: eng, Door: entrance, Audit: note, Satellites: links, Routes: all.Routes(), Reports: book, Log: cfg.Log, Now: time.Now,
		Version: cfg.Version, Settings: cfg.Settings, SetLogLevel: func(l v1.LogLevel) { setLevel(cfg.Level, l) }, LogLevel: levelOf(cfg.Level),
		Invite: network.Invite, Compare: links.Compare, JoinToken: cfg.JoinToken, Wait: cfg.Wait, Snapshots: taker, Reach: reachWith(cfg.Remote), Meet: clusters{cfg.Clusters}.meet, Catalogue: backups.Catalogue,
		Files: files, Export: exporter(cfg, db, eng),
		CopyDir: cfg.CopyDir, LogDir: cfg.LogDir, RecentLog: recent(cfg.Recent), Targets: targets, TargetRoutes: gateway.Routes(), Metrics: collector.Handler(), Observe: collector.Observe})
	site, err := webui.New(webui.Config{GUI: guiIn(cfg.GUI), State: eng, API: api, Progress: backups.Progress, Passwords: cfg.Access.Directory != nil, Reader: readersOf(entrance), Version: cfg.Version, Log: cfg.Log, Now: time.Now})
	if err != nil {
		return nil, err
	}
	eng.Listen(site.Notice)
	return &Controller{cfg: cfg, db: db, eng: eng, links: links, api: site, taker: taker, targets: targets, files: files, backups: backups, diary: diary, calls: api.Calls(), cluster: id}, nil
}

// guiIn opens the folder of LINBIT's GUI, which may be installed later.
func guiIn(folder string) fs.FS {
	if folder == "" {
		return nil
	}
	return os.DirFS(folder)
}

// reportBad makes an error report of what could not be read from the database.
func reportBad(book *errorreport.Book, bad []store.Bad) {
	if len(bad) == 0 {
		return
	}
	var lines []string
	for _, b := range bad {
		// What concerns the database as a whole has no name.
		lines = append(lines, strings.TrimPrefix(strings.TrimSpace(b.Kind+" "+b.Key)+": "+b.Why, ": "))
	}
	book.Add("open the database", "", fmt.Errorf("the database was not whole; what can be read is served, the rest is kept aside "+
		"(see 'holdfast-controller db check'): %s", lines[0]), strings.Join(lines, "\n"))
}

// API is the controller's HTTP handler; it answers while Run runs.
func (c *Controller) API() http.Handler { return c.api }

// Calls lists the routes of the API, such as "GET /v1/nodes".
func (c *Controller) Calls() []string { return c.calls }

// Engine is the controller's state.
func (c *Controller) Engine() *engine.Engine { return c.eng }

// diaryOf is where changes of the database are written down; nil where it is not copied either.
func diaryOf(cfg Config) *pitr.Diary {
	if cfg.CopyDir == "" || cfg.CopyEvery <= 0 || cfg.Export == nil {
		return nil
	}
	return &pitr.Diary{Dir: cfg.CopyDir, Log: cfg.Log}
}

func openEngine(ctx context.Context, cfg Config, db store.Store, holder string, diary *pitr.Diary) (*engine.Engine, error) {
	ecfg := engine.Config{Store: db, Holder: holder, Rules: rules.All(), Log: cfg.Log, Now: time.Now,
		NewUUID: uuid.NewString, Secret: secret, Random: entropy.Bytes, LeaseTTL: cfg.leaseTTL()}
	if diary != nil {
		ecfg.Stored = func(rev uint64, changes []store.Change) { diary.Note(rev, time.Now(), changes) }
	}
	for {
		eng, err := engine.Open(ctx, ecfg)
		if !errors.Is(err, store.ErrHeld) {
			return eng, err
		}
		if freed, ferr := resignDead(ctx, db); freed || ferr != nil {
			if ferr != nil {
				return nil, ferr
			}
			continue
		}
		// A controller that was killed on another host leaves a lease that runs out.
		cfg.Log.Warn("another controller holds the database; waiting for its lease to run out", "err", err)
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(leaseTTL / 3):
		}
	}
}

// resignDead gives back the lease of a controller that was killed on this host, if
// the store can tell.
func resignDead(ctx context.Context, db store.Store) (bool, error) {
	if s, ok := db.(interface {
		ResignDead(context.Context) (bool, error)
	}); ok {
		return s.ResignDead(ctx)
	}
	return false, nil
}

// secret makes a DRBD shared secret: 15 random bytes, 20 characters.
func secret() string {
	var b [15]byte
	// crypto/rand never fails on Linux.
	_, _ = rand.Read(b[:])
	return base64.StdEncoding.EncodeToString(b[:])
}

func listen(cfg Config) (map[net.Listener]*tls.Config, error) {
	out := map[net.Listener]*tls.Config{}
	open := func(addr string, t *tls.Config) error {
		if addr == "" {
			return nil
		}
		l, err := cfg.Ports.listen(addr)
		if err != nil {
			return fmt.Errorf("listen on %s: %w", addr, err)
		}
		out[l] = t
		return nil
	}
	for _, addr := range []string{cfg.HTTP, cfg.Gateway} {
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

// Run serves until the context ends, and closes the database.
func (c *Controller) Run(ctx context.Context) error {
	defer c.db.Close()
	return c.lead(ctx, func(ctx context.Context, g *errgroup.Group) {
		if c.cfg.Resumed {
			meet(ctx, c.eng)
		}
		for l, t := range c.listeners {
			serve(ctx, g, c.cfg, l, t, c.offer.beside(c.entrance(t != nil)), c.endStreams)
		}
		c.offer.serve(ctx, g, c.cfg, c.api, c.endStreams)
	})
}

// lead does the controller's work until the context ends or another controller takes over.
// begin is called once the API can answer.
func (c *Controller) lead(ctx context.Context, begin func(context.Context, *errgroup.Group)) error {
	// Requests that are being served may still change the state while the API stops.
	engCtx, stopEngine := context.WithCancel(context.WithoutCancel(ctx))
	defer stopEngine()
	g, gctx := errgroup.WithContext(ctx)
	done := make(chan error, 1)
	go func() { done <- c.eng.Run(engCtx) }()
	if err := initialise(gctx, c.eng, c.cluster); err != nil {
		stopEngine()
		return errors.Join(err, <-done)
	}
	if err := c.taker.Recover(gctx); err != nil {
		c.cfg.Log.Error("give up the snapshots that were being taken when the controller ended", "err", err)
	}
	c.backups.Recover(gctx)
	c.noteOpen(gctx)
	c.rootToken(gctx)
	c.unlock(gctx)
	g.Go(func() error { c.links.Run(gctx); return nil })
	if c.diary != nil {
		// Until the engine has ended, changes come.
		g.Go(func() error { c.diary.Run(gctx); return nil })
	}
	for _, work := range []func(context.Context){c.balance, c.targets.Run, c.files.Run, c.taker.Run, c.backups.Run, c.doctor, c.tend} {
		g.Go(func() error {
			// By definitions that may be too old, nothing is done that nobody has asked for.
			if c.eng.Await(gctx, func(w *model.World) bool { return w.Guard().HeldBack == "" }) == nil {
				work(gctx)
			}
			return nil
		})
	}
	begin(gctx, g)
	w := c.eng.World()
	cluster := ""
	if a := w.Authority(); a != nil {
		cluster = a.Cluster
	}
	c.cfg.Log.Info("controller is ready", "cluster", cluster, "rev", w.Rev, "nodes", w.Nodes.Len(), "resources", w.Resources.Len())
	err := g.Wait()
	stopEngine()
	return errors.Join(err, <-done)
}

// entrance is the API as a listener shows it.
func (c *Controller) entrance(secure bool) http.Handler {
	if port := c.securePort(); !secure && port != "" {
		return c.toHTTPS(port)
	}
	return c.api
}

// endStreams ends the streams of events, which would keep a server from stopping.
func (c *Controller) endStreams() {
	if e, ok := c.api.(interface{ EndStreams() }); ok {
		e.EndStreams()
	}
}

// serve answers on one listener until the context ends.
func serve(ctx context.Context, g *errgroup.Group, cfg Config, l net.Listener, t *tls.Config, handler http.Handler, endStreams func()) {
	srv := httplimit.Server(handler, idle, cfg.Log)
	srv.TLSConfig = t
	limited := httplimit.Limit(l, cfg.Log)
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
		return fmt.Errorf("serve the API: %w", err)
	})
	srv.RegisterOnShutdown(endStreams)
	g.Go(func() error {
		<-ctx.Done()
		stop, cancel := context.WithTimeout(context.WithoutCancel(ctx), 3*time.Second)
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
	if l, err := logging.Level(string(name)); v != nil && err == nil {
		v.Set(l)
	}
}

func levelOf(v *slog.LevelVar) func() v1.LogLevel {
	if v == nil {
		return nil
	}
	return func() v1.LogLevel { return v1.LogLevel(logging.LevelName(v.Level())) }
}

func recent(r *logging.Recent) func() []byte {
	if r == nil {
		return nil
	}
	return r.Text
}
