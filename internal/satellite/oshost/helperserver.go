//go:build linux

package oshost

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

// The client sends a helperRequest as a line of JSON, and waits for the acknowledgment. The connection is then the
// helper's standard input and output. After the exit, the server sends exitMarker and the error, if any.
const (
	acknowledgment = "+"
	exitMarker     = "\x00"
	requestTimeout = 5 * time.Second
)

type helperRequest struct {
	Owner string
	Args  []string
}

type helperServer struct {
	// mu guards owner, to whom all running watchdogs belong.
	mu        sync.Mutex
	owner     string
	watchdogs sync.WaitGroup
}

// ServeHelpers starts helpers for the clients of a Unix socket. It runs beside a satellite in a container, whose own
// children are killed together with it. When ctx ends, it waits for the running helpers.
func ServeHelpers(ctx context.Context, socket string, log *slog.Logger, onReady func(socket string)) error {
	lock, err := claimSocket(socket)
	if err != nil {
		return fmt.Errorf("cannot use %s; is another watchdog running? %w", socket, err)
	}
	defer lock.Close()
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: socket})
	if err != nil {
		return fmt.Errorf("cannot listen: %w", err)
	}
	listener.SetUnlinkOnClose(false) // so that the satellite warns
	defer listener.Close()
	defer context.AfterFunc(ctx, func() { _ = listener.Close() })()
	onReady(socket)
	var server helperServer
	var running sync.WaitGroup
	defer running.Wait()
	for {
		conn, err := listener.AcceptUnix()
		if errors.Is(err, net.ErrClosed) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("cannot accept a connection on %s: %w", socket, err)
		}
		running.Go(func() {
			defer conn.Close()
			result, failure := exitMarker, server.serve(conn)
			if failure != nil {
				result += failure.Error()
			}
			if _, err := io.WriteString(conn, result); err != nil {
				log.Warn("a snapshot helper has ended without its satellite", "err", failure)
			}
		})
	}
}

// claimSocket removes a stale socket. It restricts the directory to its owner, because a client can run any command.
func claimSocket(socket string) (lock *os.File, err error) {
	dir := filepath.Dir(socket)
	if err := errors.Join(os.MkdirAll(dir, 0o700), os.Chmod(dir, 0o700)); err != nil {
		return nil, err
	}
	if lock, err = lockRecord(socket + ".lock"); err != nil {
		return nil, err
	}
	if err := os.RemoveAll(socket); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return lock, nil
}

func (s *helperServer) serve(conn *net.UnixConn) error {
	line, err := bufio.NewReader(conn).ReadBytes('\n')
	if err != nil {
		return fmt.Errorf("cannot read the request: %w", err)
	}
	var request helperRequest
	if err := json.Unmarshal(line, &request); err != nil || len(request.Args) == 0 {
		return errors.Join(errors.New("invalid request"), err)
	}
	if request.Args[0] == WatchdogCommand {
		s.admitWatchdog(request.Owner)
		defer s.watchdogs.Done()
	}
	if _, err := io.WriteString(conn, acknowledgment); err != nil {
		return err
	}
	if !slices.Contains([]string{WatchdogCommand, FreezeCommand}, request.Args[0]) {
		return fmt.Errorf("unknown helper %q", request.Args[0])
	}
	return runHelperOn(conn, request.Args)
}

// admitWatchdog waits for the watchdogs of an earlier satellite, which would resume I/O during the new snapshot.
func (s *helperServer) admitWatchdog(owner string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if owner != s.owner {
		s.watchdogs.Wait()
		s.owner = owner
	}
	s.watchdogs.Add(1)
}

// runHelperOn passes the connection itself. With a pipe, the helper would take the server's death for the satellite's,
// and resume I/O too early.
func runHelperOn(conn *net.UnixConn, args []string) error {
	file, err := conn.File()
	if err != nil {
		return err
	}
	defer file.Close()
	var stderr bytes.Buffer
	cmd := exec.Command("/proc/self/exe", args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = file, file, &stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%w: %s", err, bytes.TrimSpace(stderr.Bytes()))
	}
	return nil
}

// startServedHelper fails if the server hangs, because its earlier watchdogs may still act.
func startServedHelper(conn *net.UnixConn, request helperRequest) (helperProcess, error) {
	if err := requestHelper(conn, request); err != nil {
		return helperProcess{}, fmt.Errorf("the watchdog service hangs, or is still ending an earlier snapshot: %w",
			errors.Join(err, conn.Close()))
	}
	var received bytes.Buffer
	wait := func() error {
		defer conn.Close()
		_, err := received.ReadFrom(conn)
		_, failure, hasExited := bytes.Cut(received.Bytes(), []byte(exitMarker))
		switch {
		case !hasExited:
			return errors.Join(errors.New("the watchdog service has stopped"), err)
		case len(failure) > 0:
			return errors.New(string(failure))
		}
		return nil
	}
	return helperProcess{stdin: writeHalf{conn}, stdout: io.TeeReader(conn, &received), wait: wait}, nil
}

func requestHelper(conn net.Conn, request helperRequest) error {
	if err := conn.SetDeadline(time.Now().Add(requestTimeout)); err != nil {
		return err
	}
	if err := json.NewEncoder(conn).Encode(request); err != nil {
		return err
	}
	if _, err := io.ReadFull(conn, make([]byte, len(acknowledgment))); err != nil {
		return err
	}
	return conn.SetDeadline(time.Time{})
}

type writeHalf struct{ *net.UnixConn }

func (w writeHalf) Close() error { return w.CloseWrite() }
