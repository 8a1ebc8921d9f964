//go:build linux

package oshost

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// WatchdogCommand is the argument with which StartWatchdog starts the calling binary as a watchdog for I/O
// that is suspended for a snapshot.
const WatchdogCommand = "writes-guard"

// watchdogRequest is the first line on the watchdog's standard input. The watchdog runs the commands unless
// the next line is releasedLine.
type watchdogRequest struct {
	AfterMS int64
	Argvs   [][]string
	// Timeout is the longest Cmd.Timeout.
	Timeout time.Duration
}

const releasedLine = "released\n"

// StartWatchdog starts a watchdog process that runs cmds after the given time, or immediately if the calling
// process dies before it calls stop. This ensures that I/O that was suspended for a snapshot resumes.
func (h Helpers) StartWatchdog(after time.Duration, cmds []hostio.Cmd) (stop func(), err error) {
	p, err := h.start(WatchdogCommand)
	if err != nil {
		return nil, fmt.Errorf("cannot start the I/O watchdog: %w", err)
	}
	request := watchdogRequest{AfterMS: after.Milliseconds()}
	for _, c := range cmds {
		request.Argvs, request.Timeout = append(request.Argvs, c.Argv), max(request.Timeout, c.Timeout)
	}
	if err := json.NewEncoder(p.stdin).Encode(request); err != nil {
		return nil, errors.Join(fmt.Errorf("cannot send the commands to the I/O watchdog: %w",
			err), p.stdin.Close(), p.wait())
	}
	return func() {
		// Errors are ignored: a watchdog that has exited has already run the commands.
		_, _ = io.WriteString(p.stdin, releasedLine)
		_ = p.stdin.Close()
		_ = p.wait()
	}, nil
}

// RunWatchdog is the watchdog's side of StartWatchdog. It reads the request and resumes I/O when the time is
// up or the satellite dies, unless the satellite has already resumed it.
func RunWatchdog(in io.Reader, h hostio.Host) error {
	r := bufio.NewReader(in)
	line, err := r.ReadBytes('\n')
	if err != nil {
		return fmt.Errorf("cannot read the request: %w", err)
	}
	var request watchdogRequest
	if err := json.Unmarshal(line, &request); err != nil {
		return fmt.Errorf("cannot parse the request: %w", err)
	}
	nextLine := make(chan string, 1)
	go func() {
		s, _ := r.ReadString('\n')
		nextLine <- s
	}()
	select {
	case s := <-nextLine:
		if s == releasedLine {
			return nil
		}
	case <-time.After(time.Duration(request.AfterMS) * time.Millisecond):
	}
	// A command that hangs must not delay the others.
	errs := make([]error, len(request.Argvs))
	var wg sync.WaitGroup
	for i, argv := range request.Argvs {
		cmd := hostio.Cmd{Argv: argv, Timeout: request.Timeout}
		wg.Go(func() { _, errs[i] = hostio.RunChecked(context.Background(), h, cmd) })
	}
	wg.Wait()
	return errors.Join(errs...)
}
