//go:build linux

package oshost

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/sys/unix"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// pipeBytes is the pipe size. A large pipe lets a command keep writing while the reader is busy.
const pipeBytes = 1 << 20

// output is the standard output of a running command.
type output struct {
	pipe *os.File
	kill context.CancelFunc
	// err is the command's result. It is valid once done is closed.
	done chan struct{}
	err  error
}

// OpenOutput implements hostio.DiskOpener.
func (h *Host) OpenOutput(ctx context.Context, c hostio.Cmd) (io.ReadCloser, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("cannot create a pipe: %w", err)
	}
	_, _ = unix.FcntlInt(w.Fd(), unix.F_SETPIPE_SZ, pipeBytes) // a smaller pipe is only slower
	ctx, kill := context.WithCancel(ctx)
	out := &output{pipe: r, kill: kill, done: make(chan struct{})}
	go func() {
		defer close(out.done)
		out.err = errors.Join(h.runInto(ctx, c, w), w.Close())
	}()
	// A command that hangs in the kernel keeps its end of the pipe open.
	context.AfterFunc(ctx, func() { _ = r.Close() })
	return out, nil
}

// Read implements io.Reader.
func (o *output) Read(b []byte) (int, error) {
	n, err := o.pipe.Read(b)
	if err == nil {
		return n, nil
	}
	if <-o.done; o.err != nil {
		return n, o.err
	}
	return n, err
}

// Close implements io.Closer.
func (o *output) Close() error {
	o.kill()
	<-o.done
	return nil
}
