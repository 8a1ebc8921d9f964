// Package hostio defines the interface through which a satellite accesses its host: it runs commands and
// reads and writes small files. Layers and providers use only Host, so the same code drives a real host
// (package oshost) and a simulated host (package simhost).
//
// A non-zero exit code is reported in the Result and is not an error. An error means that the outcome is
// unknown: the command did not start, timed out or was interrupted. The caller must then inspect the state
// again instead of assuming anything.
package hostio

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"
)

// Cmd is a command to run. It is never passed to a shell.
type Cmd struct {
	// Argv is the executable and its arguments. It is logged and shown in plans, so it must never contain a
	// secret.
	Argv []string
	// Stdin is the standard input of the command. It is never logged or shown, so use it to pass secrets.
	Stdin []byte
	// Secret is a second secret input, of at most 4 KiB, which the command reads from SecretPath. Only Host.Run
	// passes it.
	Secret []byte `json:",omitempty"`
	// Env lists additional environment variables as NAME=value. Like Stdin, they are never logged or shown.
	Env []string
	// Timeout is how long the command may make no progress (use no CPU time and perform no I/O) before it is
	// aborted. It does not limit the total run time. Zero selects the host's default.
	Timeout time.Duration
	// Realtime requests that ordinary threads do not preempt the command, if the host permits that.
	Realtime bool `json:",omitempty"`
	// Line is set by RunByLine. A host that limits Result.Stdout passes each line to it instead.
	Line func(string) `json:"-"`
}

// SecretPath is the file from which a command reads Cmd.Secret. It is a pipe, so the secret is never stored.
const SecretPath = "/proc/self/fd/3"

// Command returns a Cmd with the given arguments.
func Command(argv ...string) Cmd { return Cmd{Argv: argv} }

// String formats the command as a shell command line, with quotes where needed.
func (c Cmd) String() string {
	words := make([]string, len(c.Argv))
	for i, w := range c.Argv {
		words[i] = quote(w)
	}
	return strings.Join(words, " ")
}

func quote(w string) string {
	if w != "" && !strings.ContainsAny(w, " \t\n'\"\\$`|&;<>()*?[]{}!#~") {
		return w
	}
	return "'" + strings.ReplaceAll(w, "'", `'\''`) + "'"
}

// Result is the output and the exit code of a finished command.
type Result struct {
	Stdout   []byte
	Stderr   []byte
	ExitCode int
}

// Host provides access to the operating system of one node.
type Host interface {
	// Run runs a command to completion. See the package comment for the meaning of errors.
	Run(ctx context.Context, c Cmd) (Result, error)
	// ReadFile returns the contents of a file. If the file does not exist, the error matches fs.ErrNotExist.
	ReadFile(ctx context.Context, path string) ([]byte, error)
	// WriteFile writes a file atomically and durably. After a crash, the file has either its old or its new
	// contents.
	WriteFile(ctx context.Context, f File) error
	// Remove removes a file. It is not an error if the file does not exist.
	Remove(ctx context.Context, path string) error
	// Glob returns the sorted paths that match a shell pattern.
	Glob(ctx context.Context, pattern string) ([]string, error)
}

// File is a small file to write. Its parent directory must exist.
type File struct {
	Path string
	Data []byte
	// Mode holds the permission bits; zero means 0o600.
	Mode uint32
	// Exclusive makes the write fail with fs.ErrExist if the path already exists.
	Exclusive bool
}

// notInPath is the text of exec.ErrNotFound, which does not match fs.ErrNotExist. It is repeated here because
// this package starts no processes and does not import os/exec.
const notInPath = "executable file not found"

// IsNotInstalled reports whether err means that a command could not start because its executable is missing.
func IsNotInstalled(err error) bool {
	return err != nil && (errors.Is(err, fs.ErrNotExist) || strings.Contains(err.Error(), notInPath))
}

// ExitError reports that a command exited with an unexpected code.
type ExitError struct {
	Cmd    Cmd
	Result Result
}

// Error returns the command name, its exit code and the last line of its error output. Tools such as mkfs
// follow the error with their usage text, which is skipped.
func (e *ExitError) Error() string {
	msg := strings.TrimSpace(string(e.Result.Stderr))
	if msg == "" {
		msg = strings.TrimSpace(string(e.Result.Stdout))
	}
	msg, _, _ = strings.Cut(msg, "\nUsage:")
	msg = strings.TrimSpace(msg)
	if i := strings.LastIndexByte(msg, '\n'); i >= 0 {
		msg = strings.TrimSpace(msg[i+1:])
	}
	return fmt.Sprintf("%s exited with %d: %s", e.Cmd.Argv[0], e.Result.ExitCode, msg)
}

// RunChecked runs a command and converts a non-zero exit code into an *ExitError.
func RunChecked(ctx context.Context, h Host, c Cmd) (Result, error) {
	r, err := h.Run(ctx, c)
	if err != nil {
		return r, err
	}
	if r.ExitCode != 0 {
		return r, &ExitError{Cmd: c, Result: r}
	}
	return r, nil
}

// RunByLine is Host.Run for a command whose output grows with the data of a volume. It passes each line of the standard
// output to line, and leaves Result.Stdout empty. After an error, line may still be called.
func RunByLine(ctx context.Context, h Host, c Cmd, line func(string)) (Result, error) {
	c.Line = line
	r, err := h.Run(ctx, c)
	for text := range strings.Lines(string(r.Stdout)) {
		line(text)
	}
	r.Stdout = nil
	return r, err
}
