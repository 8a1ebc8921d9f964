// Package adopt holds the command that moves a cluster from LINSTOR and back. The controller's program
// does the work, since it knows the databases.
package adopt

import (
	"context"

	"github.com/holdfast-storage/holdfast/internal/cli"
)

// Command is adopt.
func Command() *cli.Command {
	return &cli.Command{Name: "adopt", Short: "Moves a running cluster from LINSTOR, and back: inspect, shadow, switch, revert, status.", Local: true,
		Verbatim: func(ctx context.Context, env *cli.Env, words []string) error {
			return env.Controller(ctx, append([]string{"adopt"}, words...))
		}}
}
