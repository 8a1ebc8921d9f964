package simhost

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// StreamTool models a long-running command. It returns the initial output lines; later lines are added with
// outputStream.publish. It runs with the machine's lock held.
type StreamTool func(m *Machine, c hostio.Cmd, f *outputStream) ([]string, error)

// outputStream is the output of one long-running command.
type outputStream struct {
	lines []string
	// wake holds a token while there may be work. It is a channel so that a waiting goroutine counts as idle
	// in a synctest bubble.
	wake chan struct{}
}

func (f *outputStream) notify() {
	select {
	case f.wake <- struct{}{}:
	default:
	}
}

// publish appends a line to the stream.
func (f *outputStream) publish(line string) {
	f.lines = append(f.lines, line)
	f.notify()
}

var (
	_ hostio.Streamer = (*Process)(nil)
	_ hostio.Streamer = (*Machine)(nil)
)

// Stream passes each output line of a command to line, until ctx is done or the process ends. It is neither
// subject to faults nor recorded, because the time at which a watcher starts is not deterministic.
func (p *Process) Stream(ctx context.Context, c hostio.Cmd, line func(string)) error {
	m, f := p.m, &outputStream{wake: make(chan struct{}, 1)}
	var lines []string
	var err error
	m.withLock(func() {
		tool, found := m.streamTools[c.Argv[0]]
		switch err = p.checkAlive(); {
		case err != nil:
		case !found:
			err = fmt.Errorf("run %s: executable not found: %w", c.Argv[0], fs.ErrNotExist)
		default:
			if lines, err = tool(m, c, f); err == nil {
				m.streams = append(m.streams, f)
			}
		}
	})
	if err != nil {
		return err
	}
	defer m.withLock(func() { m.streams = slices.DeleteFunc(m.streams, func(o *outputStream) bool { return o == f }) })
	for {
		for _, l := range lines {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			line(l)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-f.wake:
		}
		m.withLock(func() { lines, f.lines, err = f.lines, nil, p.checkAlive() })
		if err != nil {
			return err
		}
	}
}

// Stream streams the output of a command as the machine's default process.
func (m *Machine) Stream(ctx context.Context, c hostio.Cmd, line func(string)) error {
	return m.defaultProcess().Stream(ctx, c, line)
}

// wakeStreams makes every stream check whether its process is still alive.
func (m *Machine) wakeStreams() {
	for _, f := range m.streams {
		f.notify()
	}
}

// streamEvents models "drbdsetup events2 --statistics [--full]" without --now.
func (d *DRBD) streamEvents(_ *Machine, c hostio.Cmd, _ *outputStream) ([]string, error) {
	o, bad := parseArgs(c, "statistics", "full")
	if bad != nil || !slices.Equal(o.args, []string{"events2"}) || !o.has("statistics") {
		return nil, errors.New("drbdsetup: sim: only events2 --statistics can be followed")
	}
	var out []string
	for _, r := range d.sortedResources() {
		for _, n := range r.eventLines() {
			out = append(out, "exists "+n.String())
		}
	}
	return append(out, "exists -"), nil
}

// emit queues an event for Events and publishes it to the active streams.
func (d *DRBD) emit(line string) {
	d.events = append(d.events, line)
	for _, f := range d.m.streams {
		f.publish(line)
	}
}
