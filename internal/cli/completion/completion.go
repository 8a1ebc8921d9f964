// Package completion provides the shell completion scripts. The scripts call the client, which queries the
// controller for object names.
package completion

import (
	"context"
	_ "embed" // the scripts

	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

var (
	//go:embed bash.sh
	bash string
	//go:embed zsh.sh
	zsh string
	//go:embed fish.sh
	fish string
)

// Commands returns the commands that print the scripts.
func Commands() []*cli.Command {
	return []*cli.Command{
		{
			Name: "completion", Short: "Prints the shell completion script for commands and object names.", Local: true,
			Args: func(s *args.Spec) { s.Pos("shell", "the shell").Choose("bash", "zsh", "fish") },
			Run: func(_ context.Context, c *cli.Call) error {
				c.Printf("%s", map[string]string{"bash": bash, "zsh": zsh, "fish": fish}[c.Args.Str("shell")])
				return nil
			},
		},
		{
			// This command exists for compatibility with the LINSTOR client.
			Name: "gen-zsh-completer", Short: "Prints the script for zsh.", Hidden: true, Local: true,
			Run: func(_ context.Context, c *cli.Call) error { c.Printf("%s", zsh); return nil },
		},
	}
}
