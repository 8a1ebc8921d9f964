package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"time"

	"github.com/holdfast-storage/holdfast/internal/conf"
	"github.com/holdfast-storage/holdfast/internal/serve/controller"
)

// A command that moves the database connects to the running controller's socket. The controller closes
// its database and sends a pausedState. When the connection ends, also by the command's death, the
// controller goes on: with the section [db] as it is in the file by then if the command has said moved,
// else as before. Its ports stay open, so that clients wait and are not refused.
const moved = "moved"

// pausedState is the content of a database that nobody changes any more, or why there is none.
type pausedState struct {
	From   string `json:"from"`
	Export []byte `json:"export"`
	Error  string `json:"error,omitempty"`
}

// socketOf is in a folder of its own, which only the controller's user can enter.
func socketOf(c *conf.Controller) string {
	return filepath.Join(filepath.Dir(c.DB.Path), "control", "socket")
}

// pausable is a controller whose database can be moved while it runs.
type pausable struct {
	settings *conf.Controller
	// reload reads the settings anew.
	reload func() (*conf.Controller, error)
	cfg    controller.Config
}

func (p *pausable) run(ctx context.Context) error {
	var ports controller.Ports
	defer ports.Close()
	p.cfg.Ports = &ports
	for {
		command, err := p.untilPaused(ctx)
		if command == nil {
			return err
		}
		if err == nil {
			err = p.handOver(ctx, command)
		}
		_ = command.Close() // the command has said all
		if err != nil {
			return err
		}
	}
}

// untilPaused runs the controller; the connection is that of the command which has ended it, if any.
func (p *pausable) untilPaused(ctx context.Context) (net.Conn, error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	cfg, ready, command := p.cfg, make(chan struct{}, 1), make(chan net.Conn)
	cfg.Ready = func(addr string) {
		p.cfg.Ready(addr)
		select {
		case ready <- struct{}{}:
		default: // a second port
		}
	}
	go func() {
		// Only a controller that has got the database takes the socket.
		conn := awaitCommand(ctx, ready, p.settings, cfg.Log)
		if conn != nil {
			stop()
		}
		command <- conn
	}()
	err := controller.Run(ctx, cfg)
	stop()
	conn := <-command
	if conn != nil && errors.Is(err, context.Canceled) {
		err = nil
	}
	return conn, err
}

func awaitCommand(ctx context.Context, ready <-chan struct{}, c *conf.Controller, log *slog.Logger) net.Conn {
	select {
	case <-ctx.Done():
		return nil
	case <-ready:
	}
	if c.DB.InMemory {
		return nil
	}
	path := socketOf(c)
	err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.RemoveAll(path))
	var l net.Listener
	if err == nil {
		l, err = net.Listen("unix", path)
	}
	if err != nil {
		log.Info("the database cannot be moved while this controller runs", "why", err)
		return nil
	}
	defer l.Close()
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	conn, _ := l.Accept() // it fails when the controller ends
	return conn
}

// handOver gives the command the database's content, waits for its end and chooses the database anew.
func (p *pausable) handOver(ctx context.Context, command net.Conn) error {
	defer context.AfterFunc(ctx, func() { _ = command.Close() })()
	p.cfg.Log.Info("calls wait while a command moves the database")
	state, err := finalState(ctx, p.settings)
	if err != nil {
		state.Error = err.Error()
	}
	var word string
	if json.NewEncoder(command).Encode(state) == nil && json.NewDecoder(command).Decode(&word) == nil && word == moved {
		now, err := p.reload()
		if err != nil {
			return fmt.Errorf("read the settings of the new database: %w", err)
		}
		p.settings.DB = now.DB
	}
	cfg, err := configure(p.settings, p.cfg.Log, p.cfg.Level)
	cfg.Recent, cfg.Ready, cfg.Ports, cfg.Resumed = p.cfg.Recent, p.cfg.Ready, p.cfg.Ports, true
	p.cfg = cfg
	return errors.Join(ctx.Err(), err)
}

// finalState exports a database that no controller uses.
func finalState(ctx context.Context, c *conf.Controller) (pausedState, error) {
	ctx, cancel := context.WithTimeout(ctx, exportPatience)
	defer cancel()
	place, done, err := placeOf(ctx, c)
	if err != nil {
		return pausedState{}, err
	}
	defer done()
	if err := unused(ctx, place); err != nil {
		return pausedState{}, err
	}
	var export bytes.Buffer
	r, err := place.Export(ctx, &export)
	if err == nil && !r.OK {
		err = fmt.Errorf("%w: %v; see 'holdfast-controller db check'", errUnsound, r.Unsolved)
	}
	return pausedState{From: r.Path, Export: export.Bytes()}, err
}

// exportPatience ends the wait for a database that does not answer, within the unit's watchdog.
const exportPatience = 30 * time.Second

var errNotRunning = errors.New("no controller runs on this host")

// whilePaused calls move with the last content of the database of this host's controller, which goes
// on afterwards. It is errNotRunning where there is no controller.
func whilePaused(ctx context.Context, c *conf.Controller, move func(pausedState) error) error {
	conn, err := new(net.Dialer).DialContext(ctx, "unix", socketOf(c))
	if err != nil {
		return fmt.Errorf("%w (%v)", errNotRunning, err)
	}
	defer conn.Close()
	var state pausedState
	if err := json.NewDecoder(conn).Decode(&state); err != nil {
		return fmt.Errorf("get the database from the controller, whose log says more: %w", err)
	}
	if state.Error != "" {
		return fmt.Errorf("nothing was moved: %s", state.Error)
	}
	if err := move(state); err != nil {
		return err
	}
	if err := json.NewEncoder(conn).Encode(moved); err != nil {
		return fmt.Errorf("the database was moved, and the controller has ended meanwhile; start it: %w", err)
	}
	return nil
}
