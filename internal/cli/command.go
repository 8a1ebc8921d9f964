// Package cli implements the command-line client. It resolves the command, parses its arguments, calls the
// controller through package client and prints the response. The commands live in one directory per object
// and are registered in package all. This package holds their shared code: global options, configuration,
// replies, tables, JSON, sizes and dates.
//
// Invoked as holdfast, the client has further commands, short messages, problems on standard error, the option
// --json, and an exit code that reflects every failure. Invoked as linstor, existing scripts must keep working, so
// names, columns, JSON and exit codes match the linstor client.
// Extensions (command name prefixes, --dry-run, explain, watch) never change the meaning of a command line
// that the linstor client accepts.
//
// These differences are intentional:
//   - An unknown command name is rejected with the usage of its parent command.
//   - An option that a command does not know is tried as a global option.
//   - Several DRBD options are sent in one request.
//   - A DRBD rate that would round down to zero is an error.
//   - Property columns, peers and Aux properties are sorted.
//   - The free space manager of an unshared pool is not shown as a shared name.
//   - An unknown node connection state is printed instead of causing a failure.
//   - toggle-disk uses the endpoints that all controllers support.
//
// Invariants: a command reaches the controller only through Call.API, and writes only to the writers of its
// Call. The package does not depend on the controller's internals.
package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/platform/spelling"
)

// Command is an object, such as "node", or a verb, such as "list".
type Command struct {
	Name    string
	Aliases []string
	// SuggestFor lists words that do not select the command, but for which the error suggests it.
	SuggestFor []string
	// Short is a one-sentence description for the help.
	Short  string
	Hidden bool
	// Examples are complete command lines, without the name of the binary.
	Examples []string
	// Sub lists the verbs of an object. If it is set, Args and Run are unused.
	Sub  []*Command
	Args func(*args.Spec)
	Run  func(context.Context, *Call) error
	// RunVerbatim, if set, runs a command that has its own grammar. It receives the unparsed words, and Args
	// and Run are unused.
	RunVerbatim func(context.Context, *Env, []string) error
	// UsesController, if set, reports whether this invocation goes through the controller. It is then handled
	// by Args and Run instead of RunVerbatim.
	UsesController func(words []string) bool
	// Native marks a command that does not exist under LINSTOR's names; see IsLinstor.
	Native bool
	// Streams marks a command whose output is not one document, so that it does not support --json.
	Streams bool
	// Local marks a command that needs no controller and never connects.
	Local bool
	// AllowedInTransaction marks a command that may run during a resource creation transaction.
	AllowedInTransaction bool
}

// findCommand returns the command whose name or alias is word or, failing that, the only command whose name starts
// with word.
func findCommand(list []*Command, word string) (*Command, error) {
	for _, c := range list {
		if c.Name == word || slices.Contains(c.Aliases, word) {
			return c, nil
		}
	}
	var matches []*Command
	for _, c := range list {
		if !c.Hidden && word != "" && strings.HasPrefix(c.Name, word) {
			matches = append(matches, c)
		}
	}
	switch len(matches) {
	case 1:
		return matches[0], nil
	case 0:
		if name := similarCommand(list, word); name != "" {
			return nil, fmt.Errorf("invalid choice: '%s' (did you mean '%s'?)", word, name)
		}
		return nil, fmt.Errorf("invalid choice: '%s' (choose from %s)", word, quotedCommandNames(list))
	default:
		names := make([]string, len(matches))
		for i, m := range matches {
			names[i] = "'" + m.Name + "'"
		}
		return nil, fmt.Errorf("ambiguous choice: '%s' could be %s", word, strings.Join(names, ", "))
	}
}

// similarCommand returns the name of the command that word most likely is a misspelling of, or "".
func similarCommand(list []*Command, word string) (name string) {
	// Swapping two letters counts as two edits. In a very short word, two edits could produce any name.
	best := min(3, len(word)-1)
	for _, c := range visibleCommands(list) {
		if slices.Contains(c.SuggestFor, word) {
			return c.Name
		}
		if d := spelling.Distance(strings.ToLower(word), c.Name, best); d < best {
			name, best = c.Name, d
		}
	}
	return name
}

func quotedCommandNames(list []*Command) string {
	var out []string
	for _, c := range list {
		if c.Hidden {
			continue
		}
		for _, n := range append([]string{c.Name}, c.Aliases...) {
			out = append(out, "'"+n+"'")
		}
	}
	return strings.Join(out, ", ")
}

// visibleCommands returns the commands that are not hidden, sorted by name.
func visibleCommands(list []*Command) []*Command {
	var out []*Command
	for _, c := range list {
		if !c.Hidden {
			out = append(out, c)
		}
	}
	slices.SortFunc(out, func(a, b *Command) int { return strings.Compare(a.Name, b.Name) })
	return out
}

// groupUsage returns the usage text of an object.
func groupUsage(prog string, list []*Command, width int) string {
	var names []string
	for _, c := range visibleCommands(list) {
		names = append(names, c.Name)
	}
	head := "usage: " + prog + " [-h]"
	if !strings.Contains(prog, " ") {
		head += " [global options]"
	}
	return head + "\n" + args.Wrap("{"+strings.Join(names, ", ")+"} ...", width-2, strings.Repeat(" ", 7)) + "\n"
}

// groupHelp returns the help text of an object.
func groupHelp(prog string, c *Command, width int) string {
	var b strings.Builder
	b.WriteString(groupUsage(prog, c.Sub, width))
	if c.Short != "" {
		b.WriteString("\n" + args.Wrap(c.Short, width-2, "") + "\n")
	}
	b.WriteString("\ncommands:\n")
	for _, s := range visibleCommands(c.Sub) {
		b.WriteString("  " + label(s) + "\n")
		if s.Short != "" {
			b.WriteString(args.Wrap(s.Short, width-2, "        ") + "\n")
		}
	}
	binary, _, _ := strings.Cut(prog, " ")
	return b.String() + examplesHelp(binary, c)
}

// examplesOf returns a command's examples or, if it has none, one for each of its first subcommands.
func examplesOf(c *Command) []string {
	if len(c.Examples) > 0 {
		return c.Examples
	}
	const limit = 3
	var examples []string
	for _, sub := range c.Sub {
		if own := examplesOf(sub); len(own) > 0 && len(examples) < limit {
			examples = append(examples, own[0])
		}
	}
	return examples
}

// examplesHelp returns the section of a command's help that shows its examples, or "" if it has none.
func examplesHelp(binary string, c *Command) string {
	examples := examplesOf(c)
	if len(examples) == 0 {
		return ""
	}
	prefix := "\n  " + binary + " "
	return "\nexamples:" + prefix + strings.Join(examples, prefix) + "\n"
}

// label returns a command's name with its aliases.
func label(c *Command) string {
	if len(c.Aliases) == 0 {
		return c.Name
	}
	return c.Name + " (" + strings.Join(c.Aliases, ", ") + ")"
}
