package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"slices"
	"strings"
	"syscall"

	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

// App is the command-line client.
type App struct {
	// Prog is the name under which the binary was invoked.
	Prog     string
	Version  string
	Commands []*Command
	Env      Env

	// session holds the state that persists between the commands of an interactive session.
	session session
	// report collects the output if --json was given.
	report *report
}

// Run runs the client and returns its exit code. words holds the arguments without the name of the binary.
func (a *App) Run(ctx context.Context, words []string) int {
	if IsLinstor(a.Prog) {
		a.Commands = withoutNative(a.Commands)
	}
	if len(words) > 0 && words[0] == completeWord {
		a.Complete(ctx, words[1:])
		return ExitOK
	}
	prefix, conf, err := a.presetOptions(words)
	if !IsLinstor(a.Prog) && wantsJSON(slices.Concat(prefix, words)) {
		a.startReport()
	}
	if err != nil {
		return a.finishReport(a.reportResult(nil, err))
	}
	// The preset options are placed before the command line. Explicit options therefore override them, and
	// they are never parsed as arguments of a subcommand.
	return a.finishReport(a.runLine(ctx, append(prefix, words...), conf))
}

// runLine runs a command line that starts with the global options.
func (a *App) runLine(ctx context.Context, words []string, conf config) int {
	globals, rest, err := globalSpec(a.Prog, true).Parse(words, nil)
	if err != nil {
		return a.reportResult(nil, a.withCommandList(err))
	}
	isNewcomer := len(rest) == 0 && !globals.Bool("version") && a.Env.InTTY && !IsLinstor(a.Prog)
	if globals.Bool(args.HelpDest) || isNewcomer {
		fmt.Fprint(a.Env.Out, a.help(false))
		return ExitOK
	}
	if globals.Bool("version") {
		fmt.Fprintf(a.Env.Out, "%s\n", a.Version)
		return ExitOK
	}
	if len(rest) == 0 {
		rest = []string{"interactive"}
	}
	return a.execute(ctx, rest, globals, conf)
}

// presetOptions returns the options from the configuration files and the environment as command-line words.
func (a *App) presetOptions(words []string) ([]string, config, error) {
	env := envWords(a.Env.Environ)
	// LS_CONTROLLERS replaces the controller list of the configuration files. Two lists are never merged,
	// because they may name different clusters.
	if list := strings.TrimSpace(a.Env.Getenv("LS_CONTROLLERS")); list != "" {
		env = append([]string{"--controllers", list}, env...)
	}
	if slices.ContainsFunc(slices.Concat(env, words), disablesConfig) {
		return env, config{}, nil
	}
	conf, err := a.readConfig()
	if err != nil {
		return nil, nil, err
	}
	return append(conf.globalWords(), env...), conf, nil
}

// disablesConfig reports whether a word is --disable-config, which may be abbreviated like any option.
func disablesConfig(word string) bool {
	return strings.HasPrefix(word, "--disa") && strings.HasPrefix("--disable-config", word)
}

// execute runs one command with the already parsed global options.
func (a *App) execute(ctx context.Context, words []string, globals *args.Values, conf config) int {
	cmd, path, rest, err := a.resolve(words)
	if err != nil {
		return a.reportResult(nil, err)
	}
	prog := a.Prog + " " + strings.Join(path, " ")
	if cmd.RunVerbatim != nil && (cmd.UsesController == nil || !cmd.UsesController(rest)) {
		return a.reportResult(nil, a.runVerbatim(ctx, cmd, prog, rest, globals))
	}
	if cmd.Run == nil {
		return a.runGroup(cmd, prog, rest)
	}
	spec := &args.Spec{Prog: prog, Description: cmd.Short, Global: globalSpec(a.Prog, false)}
	if cmd.Args != nil {
		cmd.Args(spec)
	}
	values, _, err := spec.Parse(rest, globals)
	if err != nil {
		return a.reportResult(nil, err)
	}
	if values.Bool(args.HelpDest) {
		fmt.Fprint(a.Env.Out, spec.Help(a.Env.Width), examplesHelp(a.Prog, cmd))
		return ExitOK
	}
	if globals.Bool("json") && (cmd.Streams || a.session.active) {
		return a.reportResult(nil, unsupportedOption(prog, "json"))
	}
	if err := applyDefaults(conf, path, spec, values); err != nil {
		return a.reportResult(nil, err)
	}
	call := &Call{
		App:          a,
		Env:          &a.Env,
		Globals:      a.globals(globals),
		Args:         values,
		Path:         path,
		globalValues: globals,
		conf:         conf,
	}
	if a.session.inTransaction && !cmd.AllowedInTransaction {
		return a.reportResult(call,
			Exitf(ExitIllegalState, "Error: The command '%s' is not allowed in the current state",
				strings.Join(path, " ")))
	}
	defer call.close()
	if call.Globals.DryRun {
		ctx = client.RequireDryRun(ctx) // in case the command forgets Opts
	}
	return a.reportResult(call, cmd.Run(ctx, call))
}

// runVerbatim runs a command that has its own grammar, which may include an option --json of its own.
func (a *App) runVerbatim(ctx context.Context, cmd *Command, prog string, words []string, globals *args.Values) error {
	for _, option := range []string{"dry-run", "json"} {
		if globals.Bool(option) {
			return unsupportedOption(prog, option)
		}
	}
	a.dropReport()
	err := cmd.RunVerbatim(ctx, &a.Env, words)
	if err == nil && (slices.Equal(words, []string{"--help"}) || slices.Equal(words, []string{"-h"})) {
		fmt.Fprint(a.Env.Out, examplesHelp(a.Prog, cmd))
	}
	return err
}

func unsupportedOption(prog, option string) error {
	return Usagef("Error: '%s' does not support --%s; nothing was done", prog, option)
}

// applyDefaults merges the command's defaults from the configuration files into values.
func applyDefaults(conf config, path []string, spec *args.Spec, values *args.Values) error {
	defaults, err := conf.commandDefaults(strings.Join(path, "."))
	if err != nil {
		return err
	}
	for _, arg := range spec.Args() {
		list, ok := defaults[arg.Dest]
		if !ok || len(arg.Names) == 0 {
			continue
		}
		if arg.Arity == args.OneOrMore || arg.Arity == args.ZeroOrMore {
			list = append(list, values.List(arg.Dest)...)
		} else if values.Given(arg.Dest) {
			continue
		}
		values.Set(arg.Dest, list...)
	}
	return nil
}

// resolve walks the command tree, and returns the command that words select, its full name and the remaining
// words.
func (a *App) resolve(words []string) (cmd *Command, path, rest []string, err error) {
	list := a.Commands
	prog := a.Prog
	for i, w := range words {
		if strings.HasPrefix(w, "-") {
			return cmd, path, words[i:], nil
		}
		next, err := findCommand(list, w)
		if err != nil {
			return nil, nil, nil, &args.Error{Prog: prog, Usage: groupUsage(prog, list, a.Env.Width), Msg: err.Error()}
		}
		cmd = next
		path = append(path, cmd.Name)
		prog += " " + cmd.Name
		if cmd.Run != nil || cmd.RunVerbatim != nil {
			return cmd, path, words[i+1:], nil
		}
		list = cmd.Sub
	}
	return cmd, path, nil, nil
}

// runGroup handles a command line that names an object but no verb, such as "node". It prints the object's
// help or an error.
func (a *App) runGroup(cmd *Command, prog string, rest []string) int {
	if len(rest) > 0 && (rest[0] == "-h" || rest[0] == "--help") {
		fmt.Fprint(a.Env.Out, groupHelp(prog, cmd, a.Env.Width))
		return ExitOK
	}
	msg := "too few arguments"
	if len(rest) > 0 {
		msg = "unrecognized arguments: " + strings.Join(rest, " ")
	}
	return a.reportResult(nil, &args.Error{Prog: prog, Usage: groupUsage(prog, cmd.Sub, a.Env.Width), Msg: msg})
}

// help returns the help of the client. Unless all is set, it may be only an overview.
func (a *App) help(all bool) string {
	if !all && !IsLinstor(a.Prog) {
		return overview
	}
	text := globalSpec(a.Prog, true).Help(a.Env.Width)
	root := &Command{Sub: a.Commands, Examples: []string{"status", "resource list", "resource create --help"}}
	return text + "\n" + groupHelp(a.Prog, root, a.Env.Width)
}

// withCommandList appends the list of commands to the usage text of an error in the global options.
func (a *App) withCommandList(err error) error {
	if e, ok := errors.AsType[*args.Error](err); ok {
		e.Usage += args.Wrap("{"+quotedCommandNames(a.Commands)+"} ...", a.Env.Width-2, "       ") + "\n"
	}
	return err
}

// reportResult prints err, if it is not nil, and returns the corresponding exit code.
func (a *App) reportResult(c *Call, err error) int {
	err = a.explainNoController(err)
	var exit *Exit
	var usage *args.Error
	var api *client.APIError
	var connect *client.ConnectError
	var timeout *client.TimeoutError
	hasReplies := errors.As(err, &api) && len(api.RCs) > 0 && c != nil
	if a.report != nil && err != nil && !hasReplies && !errors.Is(err, errCurl) {
		a.report.addFailure(err)
	}
	switch {
	case err == nil:
		return ExitOK
	case errors.Is(err, errCurl):
		return ExitOK
	case errors.As(err, &exit):
		if exit.Msg != "" {
			fmt.Fprintln(a.Env.Err, exit.Msg)
		}
		return exit.Code
	case errors.As(err, &usage):
		fmt.Fprint(a.Env.Err, usage.Usage)
		fmt.Fprintln(a.Env.Err, usage.Error())
		return ExitArgs
	case errors.As(err, &api) && c != nil:
		return c.showAPIError(api)
	case errors.As(err, &connect):
		for _, at := range connect.Attempts {
			fmt.Fprintf(a.Env.Err, "Error: Unable to connect to %s: %s\n", at.Controller, at.Err)
		}
		return ExitConnection
	case errors.Is(err, client.ErrInsecureAuth):
		fmt.Fprintf(a.Env.Err, "Error: %s\n", err)
		return ExitConnection
	case errors.As(err, &timeout):
		fmt.Fprintf(a.Env.Err, "Error: %s\n", err)
		return ExitTimeout
	case errors.As(err, new(*fs.PathError)) && errors.Is(err, syscall.EPIPE):
		return ExitUnknown // the reader of the output has exited, as "| head" does
	case c != nil && c.Globals.Curl && c.curlPrinted:
		return ExitOK // the rest of the command depends on a response that --curl does not fetch
	default:
		fmt.Fprintf(a.Env.Err, "Error: %s\n", err)
		return ExitUnknown
	}
}

// explainNoController adds a correction if no controller runs on this host, which is what a new user sees first.
func (a *App) explainNoController(err error) error {
	connect, ok := errors.AsType[*client.ConnectError](err)
	if !ok || IsLinstor(a.Prog) || len(connect.Attempts) != 1 || !errors.Is(err, syscall.ECONNREFUSED) {
		return err
	}
	dial, ok := errors.AsType[*net.OpError](err)
	if !ok {
		return err
	}
	if address, ok := dial.Addr.(*net.TCPAddr); !ok || !address.IP.IsLoopback() {
		return err
	}
	return Exitf(ExitConnection, "Error: %[1]s%[2]sSet up this host with 'sudo %[3]s cluster init --local', start its "+
		"controller with 'sudo systemctl start holdfast-controller', or name another host with --controllers HOST.",
		connect, CorrectionPrefix, a.Prog)
}
