package all

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/term"

	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/gateway"
	"github.com/holdfast-storage/holdfast/internal/cli/table"
)

// Main runs the client in the real environment and returns its exit code.
func Main(version string) int {
	// If the output pipe is closed, as by "| head", the process must exit with code 1 instead of being killed
	// by SIGPIPE.
	signal.Ignore(syscall.SIGPIPE)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	prog := filepath.Base(os.Args[0])
	commands, words := Commands(), os.Args[1:]
	if prog == "linstor-gateway" {
		commands, words = append(gateway.Protocols(), gateway.Server()), gateway.TranslateArgs(words)
	}
	app := &cli.App{
		Prog: prog, Commands: commands, Env: environment(ctx),
		Version: prog + "-client " + version,
	}
	return app.Run(ctx, words)
}

// sleep waits for d, or until ctx is canceled.
func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

func environment(ctx context.Context) cli.Env {
	tty := term.IsTerminal(int(os.Stdout.Fd()))
	var out io.Writer = os.Stdout
	if tty {
		out = table.NewSanitizer(out)
	}
	return cli.Env{
		Out:           out,
		Err:           table.NewSanitizer(os.Stderr),
		In:            os.Stdin,
		Getenv:        os.Getenv,
		Environ:       os.Environ(),
		Unprivileged:  os.Geteuid() != 0,
		OutTTY:        tty,
		InTTY:         term.IsTerminal(int(os.Stdin.Fd())),
		UTF8:          tty && cli.UTF8Locale(os.Getenv),
		Width:         terminalWidth(tty),
		Now:           time.Now,
		Sleep:         func(d time.Duration) { sleep(ctx, d) },
		Files:         cli.Files{Root: "/"},
		ReadPassword:  readPassword,
		Edit:          edit,
		RunSatellite:  daemonBinary("holdfast-satellite").run,
		RunShell:      runShell,
		RunController: daemonBinary("holdfast-controller").run,
		LookupHost:    net.LookupHost,
	}
}

const defaultWidth = 80

func terminalWidth(tty bool) int {
	if n, err := strconv.Atoi(os.Getenv("COLUMNS")); err == nil && n > 0 {
		return n
	}
	if tty {
		if n, _, err := term.GetSize(int(os.Stdout.Fd())); err == nil && n > 0 {
			return n
		}
	}
	return defaultWidth
}

func readPassword(prompt string) (string, error) {
	fd := int(os.Stdin.Fd())
	if !term.IsTerminal(fd) {
		return "", errors.New("standard input is not a terminal")
	}
	fmt.Fprint(os.Stderr, prompt)
	b, err := term.ReadPassword(fd)
	fmt.Fprintln(os.Stderr)
	if err != nil {
		return "", fmt.Errorf("cannot read from the terminal: %w", err)
	}
	return string(b), nil
}

// edit opens the user's editor on a temporary file that only the user can read.
func edit(content []byte) ([]byte, error) {
	dir, err := os.MkdirTemp("", "holdfast-edit")
	if err != nil {
		return nil, fmt.Errorf("cannot create a temporary directory for the editor: %w", err)
	}
	defer os.RemoveAll(dir)
	name := filepath.Join(dir, "file")
	if err := os.WriteFile(name, content, 0o600); err != nil {
		return nil, fmt.Errorf("cannot write the file for the editor: %w", err)
	}
	editor := strings.Fields(os.Getenv("EDITOR"))
	if len(editor) == 0 {
		editor = []string{"nano"}
	}
	cmd := exec.Command(editor[0], append(editor[1:], name)...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	if err := cmd.Run(); err != nil {
		return nil, fmt.Errorf("editor %s failed: %w", editor[0], err)
	}
	return os.ReadFile(name)
}

// daemonBinary is the name of the satellite or controller binary.
type daemonBinary string

// path returns the path of the binary. It prefers the directory of the running binary, as in an unpacked
// archive.
func (d daemonBinary) path() string {
	self, _ := os.Executable() // on error, $PATH is searched
	for _, name := range []string{filepath.Join(filepath.Dir(self), string(d)), string(d)} {
		if found, err := exec.LookPath(name); err == nil {
			return found
		}
	}
	return "/usr/sbin/" + string(d)
}

func (d daemonBinary) run(ctx context.Context, words []string) error {
	cmd := exec.CommandContext(ctx, d.path(), words...)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // let the binary report how far it got
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	// An installation or a migration must not continue unseen after this process has been killed.
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	err := cmd.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		if !exit.Exited() {
			return fmt.Errorf("%s was terminated: %w", d, err)
		}
		return &cli.Exit{Code: exit.ExitCode()}
	}
	if errors.Is(err, context.Canceled) && cmd.ProcessState != nil {
		return nil // The binary has succeeded despite the interrupt.
	}
	if err != nil {
		return fmt.Errorf("this command requires %s on this host: %w", d, err)
	}
	return nil
}

func runShell(ctx context.Context, command, variable string) error {
	cmd := exec.CommandContext(ctx, "sh", "-c", command)
	cmd.Env = append(os.Environ(), variable)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	return cmd.Run()
}
