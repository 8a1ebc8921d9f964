package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/server"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/dbconfig"
	"github.com/holdfast-storage/holdfast/internal/controller/store/etcd/embedded"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/platform/config"
)

// controlRequest asks the running controller, over its control socket, to move its database. The controller
// performs the move itself, so it knows which database is authoritative even if the command is killed. Its
// listeners stay open during the move, so clients wait instead of being rejected.
type controlRequest struct {
	// Verb is "move", "init" or "dissolve". It is empty if the store itself needs a restart.
	Verb string `json:"verb"`
	// To is the new database according to the command's settings or, for "init", the member's address.
	To    string `json:"to"`
	Force bool   `json:"force"`

	conn net.Conn
}

// controlResponse is the response to a controlRequest.
type controlResponse struct {
	Message string `json:"done"`
	Error   string `json:"error"`
}

// moveTimeout limits how long API requests wait during a move. The systemd watchdog allows no more.
const moveTimeout = 35 * time.Second

// socketPath returns the path of the control socket. It is in a dedicated directory that only the
// controller's user can access.
func socketPath(c *config.Controller) string {
	return filepath.Join(filepath.Dir(c.DB.Path), "control", "socket")
}

// supervisor runs a controller whose database can be moved at run time.
type supervisor struct {
	settings *config.Controller
	// reload reads the settings again.
	reload    func() (*config.Controller, error)
	configure Configure
	cfg       server.Config
	requests  chan controlRequest
}

// Configure builds the server's configuration from the settings.
type Configure func(*config.Controller, *slog.Logger, *slog.LevelVar) (server.Config, error)

// Supervise runs the controller until ctx is canceled, and restarts it on another database when 'db move' or
// a 'member' command asks for that. The daemon's arguments, args, are parsed again before a move.
func Supervise(
	ctx context.Context, args []string, settings *config.Controller, cfg server.Config, configure Configure,
) error {
	reload := func() (*config.Controller, error) { return Load(args) }
	return (&supervisor{settings: settings, reload: reload, configure: configure, cfg: cfg}).run(ctx)
}

func (s *supervisor) run(ctx context.Context) error {
	if s.settings.DB.InMemory {
		return server.Run(ctx, s.cfg)
	}
	if err := dbconfig.CheckLastUsed(ctx, s.settings); err != nil {
		return err
	}
	var ports server.Ports
	defer ports.Close()
	// During a shutdown, a client must be refused instead of queued, so that it turns to another controller.
	defer context.AfterFunc(ctx, ports.Close)()
	// Only a controller that has acquired the database may take over the socket.
	listen, ready := sync.OnceFunc(func() { s.listen(ctx) }), s.cfg.Ready
	s.requests = make(chan controlRequest)
	s.cfg.Ports = &ports
	s.cfg.Ready = func(addr string) {
		listen()
		ready(addr)
	}
	for {
		req, err := s.runUntilRequest(ctx)
		if req == nil || err != nil {
			return err
		}
		if req.conn == nil {
			s.cfg.Resumed = true
			continue
		}
		if err := s.handle(ctx, *req); err != nil {
			return err
		}
	}
}

// listen accepts control requests until ctx is canceled.
func (s *supervisor) listen(ctx context.Context) {
	path := socketPath(s.settings)
	err := errors.Join(dbconfig.RecordLastUsed(s.settings), os.MkdirAll(filepath.Dir(path), 0o700), os.RemoveAll(path))
	var l net.Listener
	if err == nil {
		l, err = net.Listen("unix", path)
	}
	if err != nil {
		s.cfg.Log.Info("cannot open the control socket; the database cannot be moved while this controller is running",
			"err", err)
		return
	}
	context.AfterFunc(ctx, func() { _ = l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go s.receive(ctx, conn)
		}
	}()
}

func (s *supervisor) receive(ctx context.Context, conn net.Conn) {
	req := controlRequest{conn: conn}
	if json.NewDecoder(conn).Decode(&req) == nil {
		select {
		case s.requests <- req:
			return
		case <-ctx.Done():
		}
	}
	_ = conn.Close() // nothing was written
}

// runUntilRequest runs the controller and returns the control request that stopped it, if any.
func (s *supervisor) runUntilRequest(ctx context.Context) (*controlRequest, error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	done := make(chan error)
	cfg := s.cfg
	cfg.OpenStore = s.restartOnRequest(ctx, cfg.OpenStore)
	go func() { done <- server.Run(ctx, cfg) }()
	select {
	case err := <-done:
		return nil, err
	case req := <-s.requests:
		stop()
		if err := <-done; err != nil && !errors.Is(err, context.Canceled) {
			s.cfg.Log.Warn("failed to close the database", "err", err)
		}
		return &req, nil
	}
}

// restartOnRequest wraps open, so that the controller restarts when the members' CA is rotated.
func (s *supervisor) restartOnRequest(
	run context.Context, open func(context.Context) (store.Store, error),
) func(context.Context) (store.Store, error) {
	return func(ctx context.Context) (store.Store, error) {
		db, err := open(ctx)
		if member, ok := db.(*embedded.Store); ok && err == nil {
			go func() {
				select {
				case <-member.RestartNeeded():
				case <-run.Done():
					return
				}
				select {
				case s.requests <- controlRequest{}:
				case <-run.Done():
				}
			}()
		}
		return db, err
	}
}

// handle executes a request, sends the response, and configures the next run for the database that is then
// authoritative.
func (s *supervisor) handle(ctx context.Context, req controlRequest) error {
	defer req.conn.Close()
	s.cfg.Log.Info("moving the database; API requests are paused", "op", req.Verb)
	moveCtx, cancel := context.WithTimeout(ctx, moveTimeout)
	defer cancel()
	var resp controlResponse
	var err error
	if resp.Message, err = s.execute(moveCtx, req); err != nil {
		s.cfg.Log.Error("database move failed", "err", err)
		resp.Error = err.Error()
		if f, ok := apierror.As(err); ok {
			resp.Error += "\n  " + f.Correction
		}
		if moveCtx.Err() != nil {
			resp.Error += "\n  API requests cannot be paused any longer. Stop the controller, " +
				"and use 'db export' and 'db import'."
		}
	}
	_ = json.NewEncoder(req.conn).Encode(resp) // the client may have exited
	cfg, err := s.configure(s.settings, s.cfg.Log, s.cfg.Level)
	cfg.RecentLog, cfg.Ready, cfg.Ports, cfg.Resumed = s.cfg.RecentLog, s.cfg.Ready, s.cfg.Ports, true
	s.cfg = cfg
	return errors.Join(ctx.Err(), err)
}

func (s *supervisor) execute(ctx context.Context, req controlRequest) (string, error) {
	switch req.Verb {
	case "init":
		return dbconfig.InitMembers(ctx, s.settings, req.To)
	case "dissolve":
		return dbconfig.DissolveMembers(ctx, s.settings)
	case "move":
		next, err := s.reload()
		if err != nil {
			return "", err
		}
		return dbconfig.Move(ctx, s.settings, next, req.To, req.Force)
	}
	return "", fmt.Errorf("the running controller does not support %q; restart it", req.Verb)
}

var errNotRunning = errors.New("no controller is running on this host")

// send sends the request to the controller on this host and prints the result. It returns errNotRunning if
// there is no controller.
func (req controlRequest) send(ctx context.Context, c *config.Controller, w io.Writer) error {
	conn, err := new(net.Dialer).DialContext(ctx, "unix", socketPath(c))
	if err != nil {
		return fmt.Errorf("%w (%w)", errNotRunning, err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	var resp controlResponse
	if err := errors.Join(json.NewEncoder(conn).Encode(req), json.NewDecoder(conn).Decode(&resp)); err != nil {
		return fmt.Errorf("cannot determine whether the database was moved; "+
			"run the command again once the controller is running: %w", err)
	}
	if resp.Error != "" {
		return fmt.Errorf("the controller continues to use its current database: %s", resp.Error)
	}
	_, err = fmt.Fprintln(w, resp.Message)
	return err
}
