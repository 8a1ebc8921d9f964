//go:build linux

package oshost

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
)

// Helpers starts the processes that resume I/O and thaw file systems if the satellite is killed during a snapshot.
type Helpers struct {
	// Socket is where ServeHelpers may be listening. If it is not, the helpers are children of the caller.
	Socket string
}

// helperProcess is a running helper.
type helperProcess struct {
	stdin  io.WriteCloser
	stdout io.Reader
	// wait waits for the exit. The output cannot be read afterwards.
	wait func() error
}

func (h Helpers) start(args ...string) (helperProcess, error) {
	if p, err := startServedHelper(h.Socket, args); err == nil {
		return p, nil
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
