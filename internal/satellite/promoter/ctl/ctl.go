// Package ctl is what users do with the services of their node: look at them, move them
// away, switch their configuration files on and off. Its grammar is that of drbd-reactorctl.
//
// Invariant: but for start-until it starts and stops nothing itself. It changes files, which the satellite
// follows, and waits until that has acted. Where drbd-reactor works on the node it passes
// the command on to drbd-reactorctl.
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

// Usage tells the commands.
const Usage = `usage: reactor COMMAND [options] [CONFIG ...]

A CONFIG is the name of a file in /etc/drbd-reactor.d, with or without .toml; none means all.

  ls                                list the files and what they ask for
  status [--json] [--verbose] [-r RESOURCE]
                                    where services run, and which do not
  cat                               print the files
  enable, disable [--now]           follow the files, or no longer; --now stops their services
  restart [--with-targets]          read the files again; with targets, start the services anew
  edit [-t TYPE] CONFIG             change or make a file in $EDITOR; a file with a mistake is not stored
  start-until UNIT|NUMBER CONFIG    start the first services of a disabled file, for debugging
  rm [--force]                      remove files
  evict [--delay SECONDS] [--force] [--keep-masked | --unmask]
                                    let another node take the services over

With --nodes A,B the commands status, evict, enable, disable and restart go to these nodes through the controller.
`

// UsageError is a command line that nobody can obey.
type UsageError struct{ What string }

// Error tells what is wrong.
func (e *UsageError) Error() string { return e.What }

// ErrUnsuccessful means that the output tells what did not work.
var ErrUnsuccessful = errors.New("not everything was done")

// Machine is the node that the commands are about.
type Machine struct {
	Host hostio.Host
	// Sleep waits, or until the context ends.
	Sleep    func(context.Context, time.Duration)
	Out, Err io.Writer
	// Edit lets the user change a file; nil without a terminal.
	Edit func(ctx context.Context, file string) error
}

type call struct {
	Machine
	ctx context.Context

	json, verbose, now, targets, force, keep, unmask, disabled bool
	delay                                                      int
	resources                                                  []string
	// until is the last entry to start, by name or number.
	until string
	// plugin is the section that a new file begins with.
	plugin string
	// names are the files that were asked for; given tells whether any were.
	files []file
	given bool
}

// defaultDelay is how long an eviction waits for another node, in seconds.
const defaultDelay = 20

// Run runs one command.
func Run(ctx context.Context, m Machine, args []string) error {
	if len(args) == 0 || slices.Contains([]string{"-h", "--help", "help"}, args[0]) {
		fmt.Fprint(m.Out, Usage)
		return nil
	}
	verbs := map[string]func(*call) error{"ls": (*call).list, "status": (*call).status, "cat": (*call).cat, "enable": (*call).enable,
		"disable": (*call).disable, "restart": (*call).restart, "rm": (*call).remove, "evict": (*call).evict, "start-until": (*call).startUntil}
	do, known := verbs[args[0]]
	if !known && args[0] != "edit" {
		return &UsageError{fmt.Sprintf("there is no command %q\n%s", args[0], Usage)}
	}
	c := &call{Machine: m, ctx: ctx}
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
	if reactor, err := promoter.ReactorWorks(ctx, m.Host); err != nil {
		return err
	} else if reactor {
		return c.pass(args)
	}
	c.given = len(names) > 0
	if c.files, err = find(ctx, m.Host, names); err != nil {
		return err
	}
	return do(c)
}

func (c *call) parse(verb string, args []string) (names []string, err error) {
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
		f.BoolVar(&c.targets, "with-targets", false, "")
	case "edit":
		f.StringVar(&c.plugin, "type", "promoter", "")
		f.StringVar(&c.plugin, "t", "promoter", "")
		fallthrough
	case "rm":
		f.BoolVar(&c.force, "force", false, "")
		f.BoolVar(&c.force, "f", false, "")
		f.BoolVar(&c.disabled, "disabled", false, "")
	case "evict":
		f.IntVar(&c.delay, "delay", defaultDelay, "")
		f.IntVar(&c.delay, "d", defaultDelay, "")
		f.BoolVar(&c.force, "force", false, "")
		f.BoolVar(&c.force, "f", false, "")
		f.BoolVar(&c.keep, "keep-masked", false, "")
		f.BoolVar(&c.keep, "k", false, "")
		f.BoolVar(&c.unmask, "unmask", false, "")
		f.BoolVar(&c.unmask, "u", false, "")
	}
	// Options may come after names.
	for {
		if err := f.Parse(args); err != nil {
			return nil, &UsageError{verb + ": " + err.Error()}
		}
		if f.NArg() == 0 {
			break
		}
		names, args = append(names, f.Arg(0)), f.Args()[1:]
	}
	if c.delay < 0 || c.keep && c.unmask {
		return nil, &UsageError{verb + ": give a delay of 0 seconds or more, and only one of --keep-masked and --unmask"}
	}
	return names, nil
}

// pass lets drbd-reactor's own program do it.
func (c *call) pass(args []string) error {
	r, err := c.Host.Run(c.ctx, hostio.Cmd{Argv: append([]string{"drbd-reactorctl"}, args...), Patience: 5 * time.Minute})
	if err != nil {
		return fmt.Errorf("drbd-reactor works on this node: %w", err)
	}
	_, errOut := c.Out.Write(r.Stdout)
	_, errErr := c.Err.Write(r.Stderr)
	if r.ExitCode != 0 {
		return ErrUnsuccessful
	}
	return errors.Join(errOut, errErr)
}

// off is the ending of files that are not followed.
const off = ".disabled"

// file is a configuration file.
type file struct {
	// path is where it is when it is followed.
	path    string
	enabled bool
}

func (f file) now() string {
	if f.enabled {
		return f.path
	}
	return f.path + off
}

// find gives the files with some names, or all.
func find(ctx context.Context, h hostio.Host, names []string) ([]file, error) {
	folder, err := promoter.FolderOf(ctx, h)
	if err != nil {
		return nil, err
	}
	var all []file
	for _, pattern := range []string{"/*.toml", "/*.toml" + off} {
		found, err := h.Glob(ctx, folder+pattern)
		if err != nil {
			return nil, fmt.Errorf("list %s: %w", folder, err)
		}
		for _, p := range found {
			p, disabled := strings.CutSuffix(p, off)
			all = append(all, file{p, !disabled})
		}
	}
	if len(names) == 0 {
		return all, nil
	}
	var out []file
	for _, name := range names {
		base := strings.TrimSuffix(strings.TrimSuffix(path.Base(name), off), ".toml") + ".toml"
		i := slices.IndexFunc(all, func(f file) bool { return path.Base(f.path) == base })
		if i < 0 {
			return nil, &UsageError{fmt.Sprintf("there is no file %s in %s; 'reactor ls' shows those that are there", base, folder)}
		}
		out = append(out, all[i])
	}
	return out, nil
}
