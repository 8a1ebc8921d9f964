package snapshot

import (
	"context"
	"fmt"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/cli/volume"
)

func restore() *cli.Command {
	return &cli.Command{
		Name: "restore", Native: true,
		Short: "Puts the data of a snapshot back into its volume, which must not be in use, or into a new volume.",
		Args: func(s *args.Spec) {
			s.Opt("--to", "create this volume, and leave the original as it is").Metavar("NAME")
			cli.DeclareYes(s)
			volume.DeclareNoWait(s)
			s.Pos("resource_name", "name of the volume").Metavar("volume")
			s.Pos("snapshot_name", "name of the snapshot").Metavar("snapshot")
		},
		Run: runRestore,
	}
}

func runRestore(ctx context.Context, c *cli.Call) error {
	api, err := c.API()
	if err != nil {
		return err
	}
	name, snapshot, to := c.Args.Str("resource_name"), c.Args.Str("snapshot_name"), c.Args.Str("to")
	// An empty --to, as from an unset shell variable, must not overwrite the original.
	if c.Args.Given("to") {
		return volume.Change{Subject: to, Doing: "Creating", Done: "Created",
			Send: func(o ...client.Option) (*client.Reply, error) {
				in := v1.SnapshotRestore{ToResource: to, CreateDefinition: true}
				return api.Snapshots.RestoreResource(ctx, name, snapshot, in, o...)
			}}.Apply(ctx, c, api)
	}
	v, err := api.Volumes.Get(ctx, name)
	if err != nil {
		return err
	}
	rollback := volume.Change{Subject: name, Doing: "Restoring", Done: "Restored",
		Send: func(o ...client.Option) (*client.Reply, error) {
			return api.Snapshots.Rollback(ctx, name, snapshot, v1.SnapshotRollback{}, o...)
		}}
	consequence := fmt.Sprintf("This discards all that was written to '%s' after snapshot '%s'.", v.Name, snapshot)
	if err := rollback.Confirm(ctx, c, api, v, consequence); err != nil {
		return err
	}
	return rollback.Apply(ctx, c, api)
}
