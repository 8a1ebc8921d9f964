package all

import (
	_ "embed"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/cli"
)

// examples has one command line per line. A line starts with the full name of the command that it illustrates.
//
//go:embed examples.txt
var examples string

// withExamples adds each example to its command, and returns list.
func withExamples(list []*cli.Command) []*cli.Command {
	for line := range strings.Lines(examples) {
		if c := leafOf(list, line); c != nil {
			c.Examples = append(c.Examples, strings.TrimSpace(line))
		}
	}
	return list
}

// leafOf returns the command without subcommands whose full name starts a command line, or nil.
func leafOf(list []*cli.Command, line string) *cli.Command {
	for word := range strings.FieldsSeq(line) {
		i := slices.IndexFunc(list, func(c *cli.Command) bool { return c.Name == word })
		if i < 0 {
			return nil
		}
		if len(list[i].Sub) == 0 {
			return list[i]
		}
		list = list[i].Sub
	}
	return nil
}
