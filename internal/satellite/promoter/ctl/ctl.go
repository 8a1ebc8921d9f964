// Package ctl implements the commands that manage the services of a node: showing their status, evicting
// them, and enabling or disabling their configuration files. The syntax is that of drbd-reactorctl.
//
// Invariant: except for start-until, it never starts or stops a service itself. It changes the files that the
// satellite watches and waits for the satellite to act. If drbd-reactor is active on the node, commands are
// forwarded to drbd-reactorctl.
package ctl

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/internal/satellite/promoter"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Usage is the help text.
const Usage = `usage: reactor COMMAND [options] [CONFIG ...]

CONFIG is the name of a file in /etc/drbd-reactor.d, with or without .toml. The default is all files.

  ls                                list the files and their services
  status [--json] [--verbose] [-r RESOURCE]
                                    show where services run and which are stopped
  cat                               print the files
  enable, disable [--now]           enable or disable the files; --now also stops their services
  restart [--with-targets]          reload the files; --with-targets also restarts the services
  edit [-t TYPE] CONFIG             edit or create a file in $EDITOR; an invalid file is not saved
  start-until UNIT|NUMBER CONFIG    start the first services of a disabled file, for debugging
  rm [--force]                      remove files
  evict [--delay SECONDS] [--force] [--keep-masked | --unmask]
                                    move the services to another node

With --nodes A,B, the controller runs status, evict, enable, disable or restart on those nodes.
`

// UsageError is returned for an invalid command line.
type UsageError struct{ Message string }

// Error implements the error interface.
func (e *UsageError) Error() string { return e.Message }

// ErrUnsuccessful is returned if a command failed and the details are in its output.
var ErrUnsuccessful = errors.New("the command did not complete successfully")

// Env is the node and the terminal that a command operates on.
type Env struct {
	Host hostio.Host
	// Sleep waits for a duration or until the context is canceled.
	Sleep    func(context.Context, time.Duration)
	Out, Err io.Writer
	// Edit lets the user edit a file. It is nil if there is no terminal.
	Edit func(ctx context.Context, file string) error
}

type invocation struct {
	Env
	ctx context.Context

	json, verbose, now, withTargets, force, keepMasked, unmask, disabled bool
	delaySeconds                                                         int
	resources                                                            []string
	// until is the last entry to start, by name or number.
	until string
	// plugin is the drbd-reactor plugin whose section header 'edit' writes into a new file.
	plugin string
	// files are the selected files. hasNames is true if they were selected by name.
	files    []file
	hasNames bool
}

// defaultDelaySeconds is how long an eviction waits for another node to take over, in seconds.
const defaultDelaySeconds = 20

// Run runs one command.
func Run(ctx context.Context, env Env, args []string) error {
	hasHelpOption := slices.Contains(args, "--help") || slices.Contains(args, "-h")
	if len(args) == 0 || args[0] == "help" || hasHelpOption {
		fmt.Fprint(env.Out, Usage)
		return nil
	}
	verbs := map[string]func(*invocation) error{"ls": (*invocation).list, "status": (*invocation).status,
		"cat": (*invocation).cat, "enable": (*invocation).enable,
		"disable": (*invocation).disable, "restart": (*invocation).restart, "rm": (*invocation).remove,
		"evict": (*invocation).evict, "start-until": (*invocation).startUntil}
	run, known := verbs[args[0]]
	if !known && args[0] != "edit" {
		return &UsageError{fmt.Sprintf("unknown command %q\n%s", args[0], Usage)}
	}
	c := &invocation{Env: env, ctx: ctx}
	names, err := c.parse(args[0], args[1:])
	if err != nil {
		return err
	}
	if args[0] == "edit" {
		return c.edit(names)
	}
	if args[0] == "start-until" && len(names) > 0 {
		c.until, names = names[0], names[1:]
	}
	if active, err := promoter.IsReactorActive(ctx, env.Host); err != nil {
		return err
	} else if active {
		return c.forward(args)
	}
	c.hasNames = len(names) > 0
	if c.files, err = findFiles(ctx, env.Host, names); err != nil {
		return err
	}
	return run(c)
}

func (c *invocation) parse(verb string, args []string) (names []string, err error) {
	f := flag.NewFlagSet(verb, flag.ContinueOnError)
	f.SetOutput(io.Discard)
	switch verb {
	case "status":
		f.BoolVar(&c.json, "json", false, "")
		f.BoolVar(&c.verbose, "verbose", false, "")
		f.BoolVar(&c.verbose, "v", false, "")
		add := func(r string) error { c.resources = append(c.resources, r); return nil }
		f.Func("resource", "", add)
		f.Func("r", "", add)
	case "disable":
		f.BoolVar(&c.now, "now", false, "")
	case "restart":
		f.BoolVar(&c.withTargets, "with-targets", false, "")
	case "edit":
		f.StringVar(&c.plugin, "type", "promoter", "")
		f.StringVar(&c.plugin, "t", "promoter", "")
		fallthrough
	case "rm":
		f.BoolVar(&c.force, "force", false, "")
		f.BoolVar(&c.force, "f", false, "")
		f.BoolVar(&c.disabled, "disabled", false, "")
	case "evict":
		f.IntVar(&c.delaySeconds, "delay", defaultDelaySeconds, "")
		f.IntVar(&c.delaySeconds, "d", defaultDelaySeconds, "")
		f.BoolVar(&c.force, "force", false, "")
		f.BoolVar(&c.force, "f", false, "")
		f.BoolVar(&c.keepMasked, "keep-masked", false, "")
		f.BoolVar(&c.keepMasked, "k", false, "")
		f.BoolVar(&c.unmask, "unmask", false, "")
		f.BoolVar(&c.unmask, "u", false, "")
	}
	// Options may follow the file names.
	for {
		if err := f.Parse(args); err != nil {
			return nil, &UsageError{verb + ": " + err.Error()}
		}
		if f.NArg() == 0 {
			break
		}
		names, args = append(names, f.Arg(0)), f.Args()[1:]
	}
	if c.delaySeconds < 0 || (c.keepMasked && c.unmask) {
		return nil, &UsageError{
			verb + ": --delay must not be negative, and --keep-masked and --unmask are mutually exclusive",
		}
	}
	return names, nil
}

// forward runs the command with drbd-reactorctl.
func (c *invocation) forward(args []string) error {
	r, err := c.Host.Run(c.ctx, hostio.Cmd{
		Argv:    append([]string{"drbd-reactorctl"}, args...),
		Timeout: 5 * time.Minute,
	})
	if err != nil {
		return fmt.Errorf("drbd-reactor is active on this node: %w", err)
	}
	_, errOut := c.Out.Write(r.Stdout)
	_, errErr := c.Err.Write(r.Stderr)
	if r.ExitCode != 0 {
		return ErrUnsuccessful
	}
	return errors.Join(errOut, errErr)
}

// disabledSuffix is the suffix of disabled files.
const disabledSuffix = ".disabled"

// file is a configuration file.
type file struct {
	// path is the file's path when it is enabled.
	path    string
	enabled bool
}

func (f file) currentPath() string {
	if f.enabled {
		return f.path
	}
	return f.path + disabledSuffix
}

// findFiles returns the named files, or all files if names is empty.
func findFiles(ctx context.Context, h hostio.Host, names []string) ([]file, error) {
	dir, err := promoter.ConfigDir(ctx, h)
	if err != nil {
		return nil, err
	}
	var all []file
	for _, pattern := range []string{"/*.toml", "/*.toml" + disabledSuffix} {
		found, err := h.Glob(ctx, dir+pattern)
		if err != nil {
			return nil, fmt.Errorf("cannot list %s: %w", dir, err)
		}
		for _, p := range found {
			p, disabled := strings.CutSuffix(p, disabledSuffix)
			all = append(all, file{p, !disabled})
		}
	}
	if len(names) == 0 {
		return all, nil
	}
	var out []file
	for _, name := range names {
		base := strings.TrimSuffix(strings.TrimSuffix(path.Base(name), disabledSuffix), ".toml") + ".toml"
		i := slices.IndexFunc(all, func(f file) bool { return path.Base(f.path) == base })
		if i < 0 {
			return nil, &UsageError{fmt.Sprintf("no file %s in %s; 'reactor ls' lists the files", base, dir)}
		}
		out = append(out, all[i])
	}
	return out, nil
}
