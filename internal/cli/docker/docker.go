// Package docker implements the command that runs the Docker volume plugin on the local host.
package docker

import (
	"context"

	"github.com/holdfast-storage/holdfast/internal/cli"
)

// Command returns the docker-volume command.
func Command() *cli.Command {
	return &cli.Command{
		Name:  "docker-volume",
		Short: "Serves the cluster's volumes to Docker on this host.",
		Local: true,
		RunVerbatim: func(ctx context.Context, env *cli.Env, words []string) error {
			return env.RunSatellite(ctx, append([]string{"docker-volume"}, words...))
		},
	}
}
