//go:build linux

package oshost

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
)

// Helpers starts the processes that resume I/O and thaw file systems if the satellite is killed during a snapshot.
type Helpers struct {
	// Socket is where ServeHelpers may be listening. If it is not, the helpers are children of the caller.
	Socket string
	// Owner is unique for each run of the satellite.
	Owner string
	// Log is required with Socket.
	Log *slog.Logger
}

// helperProcess is a running helper.
type helperProcess struct {
	stdin  io.WriteCloser
	stdout io.Reader
	// wait waits for the exit. The output cannot be read afterwards.
	wait func() error
}

func (h Helpers) start(args ...string) (helperProcess, error) {
	if h.Socket == "" {
		return startChildHelper(args)
	}
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: h.Socket})
	if err == nil {
		return startServedHelper(conn, helperRequest{Owner: h.Owner, Args: args})
	}
	if _, statErr := os.Stat(h.Socket); statErr == nil {
		h.Log.Warn("the watchdog service is not running; using a child process", "err", err)
	}
	return startChildHelper(args)
}

func startChildHelper(args []string) (helperProcess, error) {
	self, err := os.Executable()
	if err != nil {
		return helperProcess{}, fmt.Errorf("cannot find the satellite's executable: %w", err)
	}
	return startHelper(exec.Command(self, args...))
}

func startHelper(cmd *exec.Cmd) (p helperProcess, err error) {
	// A signal to the satellite's process group must not reach the helper.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	if p.stdin, err = cmd.StdinPipe(); err != nil {
		return p, err
	}
	if p.stdout, err = cmd.StdoutPipe(); err != nil {
		return p, err
	}
	p.wait = func() error {
		if err := cmd.Wait(); err != nil {
			return fmt.Errorf("%w: %s", err, strings.TrimSpace(stderr.String()))
		}
		return nil
	}
	return p, cmd.Start()
}
