// Package builtin implements the commands that concern the client itself: help, the command list and
// interactive mode.
package builtin

import (
	"cmp"
	"context"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

// Commands returns the help, list-commands, interactive, version and exit commands.
func Commands() []*cli.Command {
	return []*cli.Command{
		{
			Name: "interactive", Short: "Reads commands line by line.", Streams: true,
			Run: func(ctx context.Context, c *cli.Call) error { return c.Interactive(ctx) },
		},
		{
			Name: "help", Short: "Prints the help of a command.", AllowedInTransaction: true,
			Args: func(s *args.Spec) {
				s.Flag("--all", "list all commands and the global options")
				s.Pos("command", "the command").ZeroOrMore()
			},
			Run: func(_ context.Context, c *cli.Call) error {
				return c.Help(c.Args.List("command"), c.Args.Bool("all"))
			},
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
			Name: "version", Short: "Prints the versions of the client and the controller.", Native: true,
			Run: showVersions,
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

// showVersions prints the client's version even if the controller cannot be reached.
func showVersions(ctx context.Context, c *cli.Call) error {
	versions := map[string]string{"client": c.ClientVersion()}
	api, err := c.API()
	if err == nil {
		var controller v1.ControllerVersion
		controller, err = api.Controller.Version(ctx)
		versions["controller"] = controller.Version
	}
	if c.Globals.MachineReadable {
		return cmp.Or(c.PrintJSON(versions), err)
	}
	c.Printf("Client:     %s\n", versions["client"])
	if err == nil {
		c.Printf("Controller: %s\n", versions["controller"])
	}
	return err
}
