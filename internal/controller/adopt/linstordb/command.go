package linstordb

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// commandTimeout limits the run time of a command. It is long because LINSTOR's tools have to start a JVM.
const commandTimeout = 10 * time.Minute

// Execute runs a command on this host; see hostio.Host.
func Execute(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, commandTimeout, fmt.Errorf("%s did not finish within %s",
		c.Argv[0], commandTimeout))
	defer cancel()
	cmd := exec.CommandContext(ctx, c.Argv[0], c.Argv[1:]...)
	var stdout, stderr bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = bytes.NewReader(c.Stdin), &stdout, &stderr, 5*time.Second
	// An import that outlived this process would write concurrently with the next attempt.
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	err := cmd.Run()
	if _, exited := errors.AsType[*exec.ExitError](err); exited {
		err = context.Cause(ctx)
	}
	return hostio.Result{Stdout: stdout.Bytes(), Stderr: stderr.Bytes(), ExitCode: cmd.ProcessState.ExitCode()}, err
}

// Run runs a command and returns an error with its output if it fails.
func Run(ctx context.Context, argv ...string) error {
	r, err := Execute(ctx, hostio.Command(argv...))
	if err != nil || r.ExitCode == 0 {
		return err
	}
	return fmt.Errorf("exit status %d: %s", r.ExitCode, rootCause(string(r.Stderr)+string(r.Stdout)))
}

// rootCause shortens the output of a failed command. Of a Java stack trace, it keeps the innermost exception, but
// not the SQL statement or row, which may contain secrets.
func rootCause(output string) string {
	if i := max(strings.LastIndex(output, "Caused by: "), strings.LastIndex(output, "Exception in thread")); i >= 0 {
		output = strings.TrimPrefix(output[i:], "Caused by: ")
	}
	for _, end := range []string{"\n\tat ", "; SQL statement:", "Detail: Failing row"} {
		output, _, _ = strings.Cut(output, end)
	}
	return fmt.Sprintf("%.2000s", strings.Join(strings.Fields(output), " "))
}
