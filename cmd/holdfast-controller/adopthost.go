package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// commandPatience bounds a command: LINSTOR's programs start a virtual machine first.
const commandPatience = 10 * time.Minute

// execute runs a command on this host; see run.Host.
func execute(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, commandPatience, fmt.Errorf("%s has not ended within %s", c.Argv[0], commandPatience))
	defer cancel()
	cmd := exec.CommandContext(ctx, c.Argv[0], c.Argv[1:]...)
	var out, errs bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = bytes.NewReader(c.Stdin), &out, &errs, 5*time.Second
	// An import that outlived this program would write below the next attempt.
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	err := cmd.Run()
	if _, ended := errors.AsType[*exec.ExitError](err); ended {
		err = context.Cause(ctx)
	}
	return hostio.Result{Stdout: out.Bytes(), Stderr: errs.Bytes(), ExitCode: cmd.ProcessState.ExitCode()}, err
}

// succeed runs a command that has to succeed; its error has the beginning of the complaint, where
// programs in Java say what is wrong.
func succeed(ctx context.Context, argv ...string) error {
	r, err := execute(ctx, hostio.Command(argv...))
	if err != nil || r.ExitCode == 0 {
		return err
	}
	said, _, _ := strings.Cut(string(r.Stderr)+string(r.Stdout), "\n\tat ")
	return fmt.Errorf("%s exited with %d: %.600s", filepath.Base(argv[0]), r.ExitCode, strings.Join(strings.Fields(said), " "))
}

func isLocal(address string) bool {
	own, _ := net.InterfaceAddrs() // without them this host is reached like every other node
	return slices.ContainsFunc(own, func(a net.Addr) bool {
		n, ok := a.(*net.IPNet)
		return ok && n.IP.Equal(net.ParseIP(address))
	})
}

// findProgram looks for one of Holdfast's programs beside this program, then in the path.
func findProgram(name string) (string, error) {
	if own, err := os.Executable(); err == nil {
		if path, err := exec.LookPath(filepath.Join(filepath.Dir(own), name)); err == nil {
			return path, nil
		}
	}
	path, err := exec.LookPath(name)
	if err != nil {
		return "", fmt.Errorf("%w; run this command from Holdfast's unpacked archive, which has all programs", err)
	}
	return path, nil
}

func readProgram(name string) ([]byte, error) {
	path, err := findProgram(name)
	if err != nil {
		return nil, err
	}
	return os.ReadFile(path)
}

// agree uses the command line client, which knows this host's settings and root's token.
func agree(ctx context.Context, unseen bool) error {
	client, err := findProgram("holdfast")
	if err != nil {
		return err
	}
	argv := []string{client, "--no-color", "controller", "compare", "--confirm"}
	if unseen {
		argv = append(argv, "--ignore-unreachable")
	}
	return succeed(ctx, argv...)
}

// exclusively works in a folder that only root can read, while no other process does.
func exclusively(dir string, work func() error) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("make the folder for the checkpoint, which root can: %w", err)
	}
	f, err := os.Open(dir)
	if err != nil {
		return fmt.Errorf("open the folder of the checkpoint: %w", err)
	}
	defer f.Close() // it was only read
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return fmt.Errorf("another 'holdfast adopt' runs on this host; wait for its end: %w", err)
	}
	return work()
}
