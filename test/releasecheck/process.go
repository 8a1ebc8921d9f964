package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"time"
)

const (
	// commandTimeout fails a command that hangs. The slowest one takes about an hour without KVM.
	commandTimeout = 4 * time.Hour
	// cleanupTimeout is how long a command may take to remove its virtual machines, containers and mounts.
	cleanupTimeout = 5 * time.Minute
)

// supervisor runs its arguments. On SIGTERM, it marks the log, interrupts its process group as Ctrl-C would, and
// terminates what remains after the command's cleanup. It is a process of its own so that this also happens if the
// runner is killed. Without env, a background command would ignore SIGINT.
const supervisor = `stop() { trap '' INT TERM; echo '` + interruptedLine + `'; kill -INT 0; wait; kill 0; exit 1; }
trap stop TERM
env --default-signal=INT,QUIT "$@" & wait $! || { printf '\nFAIL with exit code %d\n' $?; exit 1; }`

// execute runs a command with its output in a new file, and reports whether its exit code was 0.
func execute(ctx context.Context, command []string, logPath string) (bool, error) {
	log, err := createFile(logPath)
	if err != nil {
		return false, fmt.Errorf("create a log: %w", err)
	}
	defer log.Close()
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", append([]string{"-c", supervisor, "bash"}, command...)...)
	cmd.Stdout, cmd.Stderr = log, log
	// The selection and the flags of the outer make, such as --ignore-errors, must not reach the suites.
	cmd.Env = append(os.Environ(), "RUN=", "MAKEFLAGS=", "GNUMAKEFLAGS=")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = cleanupTimeout
	if err := cmd.Start(); err != nil {
		return false, fmt.Errorf("start %s: %w", command[0], err)
	}
	succeeded := cmd.Wait() == nil
	if ctx.Err() != nil {
		awaitProcessGroup(cmd.Process.Pid)
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		fmt.Fprintln(log, "release-check: timed out after", commandTimeout)
	}
	return succeeded, log.Sync()
}

// awaitProcessGroup waits until a process group has cleaned up, and kills it if that takes too long.
func awaitProcessGroup(id int) {
	deadline := time.Now().Add(cleanupTimeout)
	for syscall.Kill(-id, 0) == nil {
		if time.Now().After(deadline) {
			_ = syscall.Kill(-id, syscall.SIGKILL) // fails only if the group has ended meanwhile
			return
		}
		time.Sleep(50 * time.Millisecond)
	}
}
