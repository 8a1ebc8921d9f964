//go:build linux

package oshost

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// GuardCommand is the argument by which the calling program is started as the guard of
// writes that are held back for a snapshot.
const GuardCommand = "writes-guard"

// guarded is what the guard is told on its standard input. Whatever follows, or the end of
// the input without the word released, makes it run the commands.
type guarded struct {
	AfterMS int64
	Argvs   [][]string
}

const released = "released\n"

// Guard starts a process that runs commands after a time, and at once if the calling program
// is killed before it calls stop: so writes that are held back for a snapshot go on.
func Guard(after time.Duration, cmds []hostio.Cmd) (stop func(), err error) {
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find the satellite's program: %w", err)
	}
	p := exec.Command(self, GuardCommand)
	// A signal to the satellite's process group must not end it.
	p.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	in, err := p.StdinPipe()
	if err != nil {
		return nil, fmt.Errorf("make a pipe to the guard of writes: %w", err)
	}
	if err := p.Start(); err != nil {
		return nil, fmt.Errorf("start the guard of writes: %w", err)
	}
	order := guarded{AfterMS: after.Milliseconds()}
	for _, c := range cmds {
		order.Argvs = append(order.Argvs, c.Argv)
	}
	if err := json.NewEncoder(in).Encode(order); err != nil {
		return nil, errors.Join(fmt.Errorf("tell the guard of writes what to do: %w", err), in.Close(), p.Wait())
	}
	return func() {
		// A guard that is gone has done its work.
		_, _ = io.WriteString(in, released)
		_ = in.Close()
		_ = p.Wait()
	}, nil
}

// RunGuard is the guard's side: it reads its order and lets writes go when the time is up
// or the satellite is gone, unless the satellite has done so itself.
func RunGuard(in io.Reader, h hostio.Host) error {
	r := bufio.NewReader(in)
	line, err := r.ReadBytes('\n')
	if err != nil {
		return fmt.Errorf("read the order: %w", err)
	}
	var order guarded
	if err := json.Unmarshal(line, &order); err != nil {
		return fmt.Errorf("read the order: %w", err)
	}
	word := make(chan string, 1)
	go func() {
		s, _ := r.ReadString('\n')
		word <- s
	}()
	select {
	case s := <-word:
		if s == released {
			return nil
		}
	case <-time.After(time.Duration(order.AfterMS) * time.Millisecond):
	}
	var failed error
	for _, argv := range order.Argvs {
		_, err := hostio.Must(context.Background(), h, hostio.Command(argv...))
		failed = errors.Join(failed, err)
	}
	return failed
}
