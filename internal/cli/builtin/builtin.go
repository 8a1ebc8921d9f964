// Package builtin implements the commands that concern the client itself: help, the command list and
// interactive mode.
package builtin

import (
	"context"

	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

// Commands returns the help, list-commands, interactive and exit commands.
func Commands() []*cli.Command {
	return []*cli.Command{
		{
			Name: "interactive", Short: "Reads commands line by line.",
			Run: func(ctx context.Context, c *cli.Call) error { return c.Interactive(ctx) },
		},
		{
			Name: "help", Short: "Prints the help of a command.", AllowedInTransaction: true,
			Args: func(s *args.Spec) { s.Pos("command", "the command").ZeroOrMore() },
			Run:  func(_ context.Context, c *cli.Call) error { return c.Help(c.Args.List("command")) },
		},
		{
			Name:                 "list-commands",
			Aliases:              []string{"commands", "list"},
			Short:                "Prints all commands.",
			AllowedInTransaction: true,
			Args:                 func(s *args.Spec) { s.Flag("-t,--tree", "include subcommands") },
			Run: func(_ context.Context, c *cli.Call) error {
				c.Printf("%s", c.App.CommandList(c.Args.Bool("tree")))
				return nil
			},
		},
		{
			Name:                 "exit",
			Aliases:              []string{"quit"},
			Short:                "Ends the interactive mode.",
			Hidden:               true,
			AllowedInTransaction: true,
			Run:                  func(_ context.Context, c *cli.Call) error { c.Leave(); return nil },
		},
	}
}
