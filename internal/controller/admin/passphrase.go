package admin

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-storage/holdfast/internal/platform/config"
)

const (
	// passphraseTimeout limits one run of encrypt.passphrase_command.
	passphraseTimeout = 30 * time.Second
	// maxPassphraseBytes limits its output.
	maxPassphraseBytes = 4096
)

// PassphraseCommand returns a function that runs a program and returns the master passphrase that it prints, or nil
// if argv is empty. The arguments and the error output may contain secrets, so errors have neither.
func PassphraseCommand(argv []string) func(context.Context) (string, error) {
	if len(argv) == 0 {
		return nil
	}
	return func(ctx context.Context) (string, error) { return fetchPassphrase(ctx, argv, passphraseTimeout) }
}

func fetchPassphrase(ctx context.Context, argv []string, timeout time.Duration) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	output, err := readOutput(ctx, argv)
	passphrase := config.TrimPassphrase(output)
	switch {
	case len(output) > maxPassphraseBytes:
		return "", fmt.Errorf("encrypt.passphrase_command printed more than %d bytes", maxPassphraseBytes)
	case ctx.Err() != nil:
		return "", fmt.Errorf("encrypt.passphrase_command did not finish within %s", timeout)
	case err != nil:
		return "", fmt.Errorf("encrypt.passphrase_command failed: %w", err)
	case strings.TrimSpace(passphrase) == "":
		return "", errors.New("encrypt.passphrase_command printed nothing")
	}
	return passphrase, nil
}

// readOutput runs a program, and stops reading when it has printed more than maxPassphraseBytes.
func readOutput(ctx context.Context, argv []string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	// The children of a shell would otherwise outlive it, and pile up with every attempt.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	var output limitedOutput
	cmd.Stdout, cmd.WaitDelay = &output, 2*time.Second
	err := cmd.Run()
	if !errors.Is(err, exec.ErrWaitDelay) {
		return output, err
	}
	// The program has succeeded, but has left a process with its output open. That may be an agent, or a job that
	// has printed only a part of the passphrase.
	if !bytes.HasSuffix(output, []byte("\n")) {
		return nil, errors.New("it left a process running, and its output does not end with a newline")
	}
	return output, nil
}

type limitedOutput []byte

func (o *limitedOutput) Write(p []byte) (int, error) {
	*o = append(*o, p...)
	if len(*o) > maxPassphraseBytes {
		return len(p), io.ErrShortBuffer
	}
	return len(p), nil
}
