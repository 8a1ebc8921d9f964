package linstordb

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// commandPatience bounds a command: LINSTOR's programs start a virtual machine first.
const commandPatience = 10 * time.Minute

// Execute runs a command on this host; see run.Host.
func Execute(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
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

// Run runs a command that has to succeed; its error has the beginning of the complaint, where
// programs in Java say what is wrong.
func Run(ctx context.Context, argv ...string) error {
	r, err := Execute(ctx, hostio.Command(argv...))
	if err != nil || r.ExitCode == 0 {
		return err
	}
	said, _, _ := strings.Cut(string(r.Stderr)+string(r.Stdout), "\n\tat ")
	return fmt.Errorf("%s exited with %d: %.600s", filepath.Base(argv[0]), r.ExitCode, strings.Join(strings.Fields(said), " "))
}
