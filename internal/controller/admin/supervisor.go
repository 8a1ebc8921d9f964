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
	"github.com/holdfast-storage/holdfast/internal/controller/store/dbconfig"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/platform/config"
)

// order asks the running controller, by its socket, to move its database. The controller does the work
// itself, so that it knows which database counts whatever becomes of the command. Its ports stay open
// meanwhile: clients wait and are not refused.
type order struct {
	// Verb is move, init or dissolve.
	Verb string `json:"verb"`
	// To is the new database as the command's settings name it; for init the member's address.
	To    string `json:"to"`
	Force bool   `json:"force"`

	from net.Conn
}

// outcome answers an order.
type outcome struct {
	Done  string `json:"done"`
	Error string `json:"error"`
}

// movePatience bounds the time in which calls wait; the unit's watchdog allows no more.
const movePatience = 35 * time.Second

// socketOf is in a folder of its own, which only the controller's user can enter.
func socketOf(c *config.Controller) string {
	return filepath.Join(filepath.Dir(c.DB.Path), "control", "socket")
}

// pausable is a controller whose database can be moved while it runs.
type pausable struct {
	settings *config.Controller
	// reload reads the settings anew.
	reload    func() (*config.Controller, error)
	configure Configure
	cfg       server.Config
	orders    chan order
}

// Configure builds the server's configuration from the settings.
type Configure func(*config.Controller, *slog.Logger, *slog.LevelVar) (server.Config, error)

// Supervise runs the controller until ctx is canceled, and restarts it on another database when
// 'db move' or a 'member' command asks for that. args are the daemon's arguments, which are read again
// before a move.
func Supervise(ctx context.Context, args []string, settings *config.Controller, cfg server.Config, configure Configure) error {
	reload := func() (*config.Controller, error) { return Load(args) }
	return (&pausable{settings: settings, reload: reload, configure: configure, cfg: cfg}).run(ctx)
}

func (p *pausable) run(ctx context.Context) error {
	if p.settings.DB.InMemory {
		return server.Run(ctx, p.cfg)
	}
	if err := dbconfig.CheckLastUsed(ctx, p.settings); err != nil {
		return err
	}
	var ports server.Ports
	defer ports.Close()
	// Only a controller that has got the database takes the socket.
	listen, ready := sync.OnceFunc(func() { p.listen(ctx) }), p.cfg.Ready
	p.cfg.Ports, p.cfg.Ready, p.orders = &ports, func(addr string) { listen(); ready(addr) }, make(chan order)
	for {
		o, err := p.untilOrdered(ctx)
		if o == nil || err != nil {
			return err
		}
		if err := p.carryOut(ctx, *o); err != nil {
			return err
		}
	}
}

// listen takes orders until the context ends.
func (p *pausable) listen(ctx context.Context) {
	path := socketOf(p.settings)
	err := errors.Join(dbconfig.RecordLastUsed(p.settings), os.MkdirAll(filepath.Dir(path), 0o700), os.RemoveAll(path))
	var l net.Listener
	if err == nil {
		l, err = net.Listen("unix", path)
	}
	if err != nil {
		p.cfg.Log.Info("the database cannot be moved while this controller runs", "why", err)
		return
	}
	context.AfterFunc(ctx, func() { _ = l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go p.receive(ctx, conn)
		}
	}()
}

func (p *pausable) receive(ctx context.Context, conn net.Conn) {
	o := order{from: conn}
	if json.NewDecoder(conn).Decode(&o) == nil {
		select {
		case p.orders <- o:
			return
		case <-ctx.Done():
		}
	}
	_ = conn.Close() // nothing was written
}

// untilOrdered runs the controller, and gives the order that has ended it, if any.
func (p *pausable) untilOrdered(ctx context.Context) (*order, error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	ended := make(chan error)
	go func() { ended <- server.Run(ctx, p.cfg) }()
	select {
	case err := <-ended:
		return nil, err
	case o := <-p.orders:
		stop()
		if err := <-ended; err != nil && !errors.Is(err, context.Canceled) {
			p.cfg.Log.Warn("close the database for its move", "err", err)
		}
		return &o, nil
	}
}

// carryOut answers an order, and prepares the next run with the database that counts then.
func (p *pausable) carryOut(ctx context.Context, o order) error {
	defer o.from.Close()
	p.cfg.Log.Info("calls wait while the database is moved", "op", o.Verb)
	work, cancel := context.WithTimeout(ctx, movePatience)
	defer cancel()
	var out outcome
	var err error
	if out.Done, err = p.obey(work, o); err != nil {
		p.cfg.Log.Error("the database was not moved", "err", err)
		out.Error = err.Error()
		if f, ok := apierror.As(err); ok {
			out.Error += "\n  " + f.Correction
		}
		if work.Err() != nil {
			out.Error += "\n  Calls cannot wait any longer. Stop the controller, and use 'db export' and 'db import'."
		}
	}
	_ = json.NewEncoder(o.from).Encode(out) // the command may be gone
	cfg, err := p.configure(p.settings, p.cfg.Log, p.cfg.Level)
	cfg.Recent, cfg.Ready, cfg.Ports, cfg.Resumed = p.cfg.Recent, p.cfg.Ready, p.cfg.Ports, true
	p.cfg = cfg
	return errors.Join(ctx.Err(), err)
}

func (p *pausable) obey(ctx context.Context, o order) (string, error) {
	switch o.Verb {
	case "init":
		return dbconfig.InitMembers(ctx, p.settings, o.To)
	case "dissolve":
		return dbconfig.DissolveMembers(ctx, p.settings)
	case "move":
		next, err := p.reload()
		if err != nil {
			return "", err
		}
		return dbconfig.Move(ctx, p.settings, next, o.To, o.Force)
	}
	return "", fmt.Errorf("the running controller cannot %q; restart it", o.Verb)
}

var errNotRunning = errors.New("no controller runs on this host")

// give has this host's controller carry an order out, and prints what it has done. It is errNotRunning
// where there is no controller.
func (o order) give(ctx context.Context, c *config.Controller, w io.Writer) error {
	conn, err := new(net.Dialer).DialContext(ctx, "unix", socketOf(c))
	if err != nil {
		return fmt.Errorf("%w (%v)", errNotRunning, err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	var out outcome
	if err := errors.Join(json.NewEncoder(conn).Encode(o), json.NewDecoder(conn).Decode(&out)); err != nil {
		return fmt.Errorf("it is not known whether the database was moved; repeat the command once the controller runs: %w", err)
	}
	if out.Error != "" {
		return fmt.Errorf("the controller goes on with the database that it had: %s", out.Error)
	}
	_, err = fmt.Fprintln(w, out.Done)
	return err
}
