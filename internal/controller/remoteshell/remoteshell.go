// Package remoteshell runs shell scripts on other hosts, for the commands that install and migrate clusters.
package remoteshell

import (
	"context"
	"fmt"
	"regexp"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// DefaultSSH is the default remote shell command. It fails instead of prompting.
const DefaultSSH = "ssh -l root -o BatchMode=yes -o ConnectTimeout=10"

// maxParallel limits the number of concurrent remote shells.
const maxParallel = 16

// hostSyntax matches host names and IP addresses, but nothing that ssh could take for an option.
var hostSyntax = regexp.MustCompile(`^[A-Za-z0-9:][A-Za-z0-9._:-]*$`)

// IsHost reports whether s has the syntax of a host name or an IP address.
func IsHost(s string) bool { return hostSyntax.MatchString(s) }

// Shell runs scripts.
type Shell struct {
	// Run runs a command on this host; see hostio.Host.
	Run func(context.Context, hostio.Cmd) (hostio.Result, error)
	// SSH is the remote shell command with its options. A host and a script are appended.
	SSH []string
}

// Remote runs a script on a host and returns its standard output, even if it fails. A non-zero exit code is a
// *hostio.ExitError. The script appears in process lists, so secrets must be passed as input.
func (s Shell) Remote(ctx context.Context, host, script string, input []byte) ([]byte, error) {
	if !IsHost(host) {
		return nil, fmt.Errorf("%q is neither a host name nor a plain IP address", host)
	}
	return s.run(ctx, hostio.Cmd{Argv: slices.Concat(s.SSH, []string{host, script}), Stdin: input})
}

// Local is like Remote for this host.
func (s Shell) Local(ctx context.Context, script string, input []byte) ([]byte, error) {
	return s.run(ctx, hostio.Cmd{Argv: []string{"sh", "-c", script}, Stdin: input})
}

func (s Shell) run(ctx context.Context, cmd hostio.Cmd) ([]byte, error) {
	r, err := s.Run(ctx, cmd)
	if err == nil && r.ExitCode != 0 {
		err = &hostio.ExitError{Cmd: cmd, Result: r}
	}
	return r.Stdout, err
}

// Each calls fn for all hosts concurrently and returns the errors by index. A failure on one host does not
// stop the others.
func Each[H any](ctx context.Context, hosts []H, fn func(context.Context, H) error) []error {
	errs := make([]error, len(hosts))
	var g errgroup.Group
	g.SetLimit(maxParallel)
	for i, h := range hosts {
		g.Go(func() error { errs[i] = fn(ctx, h); return nil })
	}
	_ = g.Wait() // the errors are in errs
	return errs
}

// WriteFileScript returns a script that writes its input to path, provided that the input is as long as
// content and that the command check succeeds. While check runs, the file is named path + ".new".
func WriteFileScript(path string, content []byte, mode, check string) string {
	return fmt.Sprintf(`cat >%[1]s.new && test "$(wc -c <%[1]s.new)" = %[2]d && chmod %[3]s %[1]s.new && %[4]s && `+
		`sync %[1]s.new && mv %[1]s.new %[1]s`,
		path, len(content), mode, check)
}
