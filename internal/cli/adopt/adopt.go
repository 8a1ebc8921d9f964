// Package adopt implements the command that migrates a cluster from LINSTOR and back. It delegates to the
// controller binary, which has access to the databases.
package adopt

import (
	"context"

	"github.com/holdfast-storage/holdfast/internal/cli"
)

// Command returns the adopt command.
func Command() *cli.Command {
	return &cli.Command{
		Name:  "adopt",
		Short: "Migrates a running cluster from LINSTOR, or back to it: inspect, shadow, switch, revert, status.",
		Local: true,
		RunVerbatim: func(ctx context.Context, env *cli.Env, words []string) error {
			return env.RunController(ctx, append([]string{"adopt"}, words...))
		},
	}
}
