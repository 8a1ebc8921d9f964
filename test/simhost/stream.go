package simhost

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Follow models a long-running command. It returns the initial output lines; later lines are added with
// follower.publish. It runs with the machine's lock held.
type Follow func(m *Machine, c hostio.Cmd, f *follower) ([]string, error)

// follower is the output stream of one long-running command.
type follower struct {
	lines []string
	// wake holds a token while there may be work. It is a channel so that a waiting goroutine counts as idle
	// in a synctest bubble.
	wake chan struct{}
}

func (f *follower) notify() {
	select {
	case f.wake <- struct{}{}:
	default:
	}
}

// publish appends a line to the stream.
func (f *follower) publish(line string) {
	f.lines = append(f.lines, line)
	f.notify()
}

var (
	_ hostio.Streamer = (*Process)(nil)
	_ hostio.Streamer = (*Machine)(nil)
)

// Stream follows a command until ctx is done or the process ends. It is neither subject to faults nor
// recorded, because the time at which a watcher starts is not deterministic.
func (p *Process) Stream(ctx context.Context, c hostio.Cmd, line func(string)) error {
	m, f := p.m, &follower{wake: make(chan struct{}, 1)}
	var lines []string
	var err error
	m.do(func() {
		follow, found := m.follows[c.Argv[0]]
		switch err = p.alive(); {
		case err != nil:
		case !found:
			err = fmt.Errorf("run %s: executable not found: %w", c.Argv[0], fs.ErrNotExist)
		default:
			if lines, err = follow(m, c, f); err == nil {
				m.followers = append(m.followers, f)
			}
		}
	})
	if err != nil {
		return err
	}
	defer m.do(func() { m.followers = slices.DeleteFunc(m.followers, func(o *follower) bool { return o == f }) })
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
		m.do(func() { lines, f.lines, err = f.lines, nil, p.alive() })
		if err != nil {
			return err
		}
	}
}

// Stream follows a command as the machine's own process.
func (m *Machine) Stream(ctx context.Context, c hostio.Cmd, line func(string)) error {
	return m.ownProcess().Stream(ctx, c, line)
}

// wakeFollowers makes every follower check whether its process is still alive.
func (m *Machine) wakeFollowers() {
	for _, f := range m.followers {
		f.notify()
	}
}

// followEvents models drbdsetup events2 [--statistics] [--full] without --now.
func (d *DRBD) followEvents(_ *Machine, c hostio.Cmd, _ *follower) ([]string, error) {
	o, bad := parseArgs(c, "statistics", "full")
	if bad != nil || !slices.Equal(o.rest, []string{"events2"}) || !o.has("statistics") {
		return nil, errors.New("drbdsetup: sim: only events2 --statistics can be followed")
	}
	var out []string
	for _, r := range d.sorted() {
		for _, n := range r.lines() {
			out = append(out, "exists "+n.String())
		}
	}
	return append(out, "exists -"), nil
}

// emit queues an event for Events and publishes it to the followers.
func (d *DRBD) emit(line string) {
	d.events = append(d.events, line)
	for _, f := range d.m.followers {
		f.publish(line)
	}
}
