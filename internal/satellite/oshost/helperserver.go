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
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

// The server greets with one byte, and the client sends a line with the helper's arguments as JSON. The connection is
// then the helper's standard input and output. After the exit, the server sends exitMarker and the error, if any.
const (
	greeting        = "+"
	exitMarker      = "\x00"
	greetingTimeout = time.Second
)

// ServeHelpers starts helpers for the clients of a Unix socket. It runs beside a satellite in a container, whose own
// children are killed together with it. When ctx ends, it waits for the running helpers.
func ServeHelpers(ctx context.Context, socket string, onReady func(socket string)) error {
	listener, err := listenPrivately(socket)
	if err != nil {
		return fmt.Errorf("cannot listen on %s: %w", socket, err)
	}
	defer listener.Close()
	defer context.AfterFunc(ctx, func() { _ = listener.Close() })()
	onReady(socket)
	var running sync.WaitGroup
	defer running.Wait()
	for {
		conn, err := listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("cannot accept a connection on %s: %w", socket, err)
		}
		running.Go(func() {
			defer conn.Close()
			result := exitMarker
			if err := serveHelper(conn); err != nil {
				result += err.Error()
			}
			_, _ = io.WriteString(conn, result) // fails if the satellite has died
		})
	}
}

// listenPrivately restricts the socket's directory to its owner, because a client can run any command.
func listenPrivately(socket string) (*net.UnixListener, error) {
	dir := filepath.Dir(socket)
	if err := errors.Join(os.MkdirAll(dir, 0o700), os.Chmod(dir, 0o700), os.RemoveAll(socket)); err != nil {
		return nil, err
	}
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: socket})
	if err != nil {
		return nil, err
	}
	// By the time this server stops, the path may belong to its successor.
	listener.SetUnlinkOnClose(false)
	return listener, nil
}

func serveHelper(conn net.Conn) error {
	if _, err := io.WriteString(conn, greeting); err != nil {
		return err
	}
	in := bufio.NewReader(conn)
	line, err := in.ReadBytes('\n')
	if err != nil {
		return fmt.Errorf("cannot read the arguments: %w", err)
	}
	var args []string
	if err := json.Unmarshal(line, &args); err != nil {
		return fmt.Errorf("cannot parse the arguments: %w", err)
	}
	if len(args) == 0 || !slices.Contains([]string{WatchdogCommand, FreezeCommand}, args[0]) {
		return fmt.Errorf("unknown helper %q", args)
	}
	p, err := startChildHelper(args)
	if err != nil {
		return err
	}
	// The copies fail if the satellite has died, which the helper learns from the end of its input.
	go func() {
		_, _ = io.Copy(p.stdin, in)
		_ = p.stdin.Close()
	}()
	_, _ = io.Copy(conn, p.stdout)
	return p.wait()
}

func startServedHelper(socket string, args []string) (helperProcess, error) {
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: socket})
	if err != nil {
		return helperProcess{}, err
	}
	if err := requestHelper(conn, args); err != nil {
		return helperProcess{}, errors.Join(err, conn.Close())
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

// requestHelper waits for the greeting first, so that a server that hangs starts no helper later.
func requestHelper(conn net.Conn, args []string) error {
	if err := conn.SetDeadline(time.Now().Add(greetingTimeout)); err != nil {
		return err
	}
	if _, err := io.ReadFull(conn, make([]byte, len(greeting))); err != nil {
		return err
	}
	if err := conn.SetDeadline(time.Time{}); err != nil {
		return err
	}
	return json.NewEncoder(conn).Encode(args)
}

type writeHalf struct{ *net.UnixConn }

func (w writeHalf) Close() error { return w.CloseWrite() }
