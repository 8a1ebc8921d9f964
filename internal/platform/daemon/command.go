package daemon

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/platform/config"
)

// Settings is implemented by the settings of the controller and the satellite.
type Settings interface {
	Usage(w io.Writer)
	Show(w io.Writer, asJSON bool) error
	WantsHelp() bool
	WantsVersion() bool
	Warnings() []config.Warning
}

// Streams holds the standard streams of a process.
type Streams struct {
	In       io.Reader
	Out, Err io.Writer
}

// HandleStartup handles --help and --version, and reports an error from loading the settings. It returns the
// exit code and whether the process should proceed.
func HandleStartup(st Streams, binary, version string, s Settings, err error) (code int, proceed bool) {
	var usage *config.UsageError
	switch {
	case errors.As(err, &usage):
		fmt.Fprintf(st.Err, "%s: %v\nTry '%s --help'.\n", binary, err, binary)
		return ExitUsage, false
	case s.WantsHelp():
		s.Usage(st.Out)
		return ExitOK, false
	case s.WantsVersion():
		fmt.Fprintf(st.Out, "%s %s\n", binary, version)
		return ExitOK, false
	case err != nil:
		fmt.Fprintf(st.Err, "%s: the configuration has errors:\n  %s\n",
			binary, strings.ReplaceAll(err.Error(), "\n", "\n  "))
		return ExitConfig, false
	}
	return ExitOK, true
}

// CutFlag removes a boolean flag such as --json from the arguments of a subcommand and reports whether it was
// present.
func CutFlag(args []string, name string) (rest []string, found bool) {
	i := slices.Index(args, name)
	if i < 0 {
		return args, false
	}
	return slices.Concat(args[:i], args[i+1:]), true
}

// WantsHelp reports whether the arguments of a subcommand ask for its help.
func WantsHelp(args []string) bool {
	return slices.Contains(args, "--help") || slices.Contains(args, "-h")
}

// MoveCommandFirst moves a two-word subcommand in front of the options that precede it. The parameter rest
// holds the arguments after those options. Other command lines are returned unchanged.
func MoveCommandFirst(args, rest []string, commands ...string) []string {
	if len(rest) < 2 || len(rest) == len(args) || !slices.Contains(commands, rest[0]) {
		return args
	}
	options := args[:len(args)-len(rest)]
	return slices.Concat(rest[:2], options, rest[2:])
}

// ShowConfig implements the subcommand "config show". It calls load to read the settings from the options
// that follow.
func ShowConfig(st Streams, binary, version string, args []string, load func(args []string) (Settings, error)) int {
	usage := fmt.Errorf("usage: %s config show [--json]", binary)
	if WantsHelp(args) {
		fmt.Fprintf(st.Out, "%v [options]\n\nPrints each setting and its source. See '%s --help' for the options.\n",
			usage, binary)
		return ExitOK
	}
	if len(args) == 0 || args[0] != "show" {
		return Fail(st.Err, ExitUsage, binary, usage)
	}
	args, asJSON := CutFlag(args[1:], "--json")
	s, err := load(args)
	// Show the settings even if they have errors, because that is when the user needs them most.
	code, proceed := HandleStartup(st, binary, version, s, err)
	if !proceed && code != ExitConfig {
		return code
	}
	if err := s.Show(st.Out, asJSON); err != nil {
		return Fail(st.Err, ExitCritical, binary, fmt.Errorf("cannot show the configuration: %w", err))
	}
	for _, w := range s.Warnings() {
		fmt.Fprintf(st.Err, "warning: %s: %s: %s\n", w.Source, w.Key, w.Reason)
	}
	return code
}
