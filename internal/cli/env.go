package cli

import (
	"context"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// Env is the client's interface to the operating system. Tests replace its fields.
type Env struct {
	Out, Err io.Writer
	In       io.Reader
	Getenv   func(string) string
	Environ  []string
	// OutTTY and InTTY report whether the output and the input are terminals.
	OutTTY, InTTY bool
	// Unprivileged reports whether the user is not root.
	Unprivileged bool
	// UTF8 reports whether tables may use UTF-8 characters.
	UTF8 bool
	// Width is the width of the terminal, or 80 if it is unknown.
	Width int
	Now   func() time.Time
	// Sleep waits between polls. It returns early if the command is interrupted.
	Sleep func(time.Duration)
	Files Files
	// ReadPassword prompts for a secret on the terminal.
	ReadPassword func(prompt string) (string, error)
	// Edit opens content in the user's editor and returns the result.
	Edit func(content []byte) ([]byte, error)
	// RunSatellite runs a command of the satellite binary on this host. A nonzero exit code is returned as an
	// *Exit.
	RunSatellite func(ctx context.Context, words []string) error
	// RunController is like RunSatellite for the controller binary.
	RunController func(ctx context.Context, words []string) error
	// RunShell runs a command line of the user with sh, and with an additional variable in the form NAME=value.
	RunShell func(ctx context.Context, command, variable string) error
	// LookupHost resolves a node's name.
	LookupHost func(name string) ([]string, error)
	// Transport replaces the HTTP transport in tests. If it is nil, the network is used.
	Transport http.RoundTripper
}

// Files reads files below a root directory. Names have no leading slash.
type Files struct{ Root string }

// Read reads a file.
func (f Files) Read(name string) ([]byte, error) { return os.ReadFile(filepath.Join(f.Root, name)) }

// Exists reports whether name exists and is not a directory.
func (f Files) Exists(name string) bool {
	st, err := os.Stat(filepath.Join(f.Root, name))
	return err == nil && !st.IsDir()
}

// Glob returns the names that match pattern.
func (f Files) Glob(pattern string) ([]string, error) {
	names, err := filepath.Glob(filepath.Join(f.Root, pattern))
	if err != nil {
		return nil, err
	}
	for i, n := range names {
		if names[i], err = filepath.Rel(f.Root, n); err != nil {
			return nil, err
		}
	}
	return names, nil
}

// UTF8Locale reports whether the environment selects a UTF-8 locale.
func UTF8Locale(getenv func(string) string) bool {
	for _, key := range []string{"LC_ALL", "LC_CTYPE", "LANG"} {
		if v := getenv(key); v != "" {
			v = strings.ToLower(v)
			return strings.Contains(v, "utf-8") || strings.Contains(v, "utf8")
		}
	}
	return false
}
