package cli

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

// CommandDescription is a command with its arguments, for generating reference documentation.
type CommandDescription struct {
	// Path is the command's full name.
	Path []string
	*Command
	// Spec is nil for commands that have their own grammar.
	Spec *args.Spec
}

// Describe lists all visible commands in depth-first order, each after its parent.
func Describe(list []*Command) []CommandDescription { return describe(nil, list) }

func describe(path []string, list []*Command) (out []CommandDescription) {
	for _, c := range visibleCommands(list) {
		here := append(slices.Clip(path), c.Name)
		d := CommandDescription{Path: here, Command: c}
		if c.Run != nil {
			d.Spec = &args.Spec{}
			if c.Args != nil {
				c.Args(d.Spec)
			}
		}
		out = append(append(out, d), describe(here, c.Sub)...)
	}
	return out
}

// GlobalOptions returns the options that every command accepts.
func GlobalOptions() []*args.Arg { return globalSpec("", true).Args() }

// PathOf returns the full name of the command that words select, or nil if there is none. It skips leading
// global options.
func PathOf(list []*Command, words []string) (path []string) {
	_, rest, err := globalSpec("", true).Parse(words, nil)
	if err != nil {
		return nil
	}
	for _, w := range rest {
		next, err := findCommand(list, w)
		if err != nil {
			return path
		}
		path, list = append(path, next.Name), next.Sub
	}
	return path
}
