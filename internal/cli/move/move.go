// Package move implements the commands that move and rebuild disks.
package move

import (
	"context"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/cli/operation"
)

// Drain returns the command 'storage-pool drain'.
func Drain() *cli.Command {
	return command("drain", "Moves all replicas and their snapshots off a storage pool while they stay in use.",
		func(s *args.Spec) { declareDestination(s); declarePool(s) },
		func(ctx context.Context, c *cli.Call, api *client.MoveService) (*client.Reply, error) {
			return api.Drain(ctx, c.Args.Str("node_name"), c.Args.Str("name"), destination(c), c.Opts()...)
		})
}

// Rebuild returns the command 'storage-pool rebuild'.
func Rebuild() *cli.Command {
	return command("rebuild", "Recreates the failed disks in a storage pool from the other replicas.",
		func(s *args.Spec) {
			s.Opt("--backing", "new storage of a pool whose disk was replaced, such as VG/THINPOOL")
			declarePool(s)
		},
		func(ctx context.Context, c *cli.Call, api *client.MoveService) (*client.Reply, error) {
			in := v1.RebuildRequest{Backing: c.Args.Str("backing")}
			return api.Rebuild(ctx, c.Args.Str("node_name"), c.Args.Str("name"), in, c.Opts()...)
		})
}

// Rebalance returns the command 'rebalance'.
func Rebalance() *cli.Command {
	return command("rebalance", "Moves replicas to even out the usage of the storage pools.",
		func(s *args.Spec) { s.Opt("--storage-pool", "only the pools with this name") },
		func(ctx context.Context, c *cli.Call, api *client.MoveService) (*client.Reply, error) {
			return api.Rebalance(ctx, v1.RebalanceRequest{StoragePool: c.Args.Str("storage-pool")}, c.Opts()...)
		})
}

// Resource returns the command 'resource move'.
func Resource() *cli.Command {
	return command("move", "Moves the disks of a resource to other pools, by default to those of its resource group.",
		func(s *args.Spec) {
			declareDestination(s)
			s.Opt("--node", "move only the disk that is on this node now")
			s.Pos("resource", "name of the resource")
		},
		func(ctx context.Context, c *cli.Call, api *client.MoveService) (*client.Reply, error) {
			return api.Move(ctx, c.Args.Str("resource"), c.Args.Str("node"), destination(c), c.Opts()...)
		})
}

func declarePool(s *args.Spec) {
	s.Pos("node_name", "name of the node")
	s.Pos("name", "name of the storage pool")
}

func declareDestination(s *args.Spec) {
	s.Opt("--to-pool", "move to this pool of the same node instead of to another node")
	s.Flag("--allow-degraded", "with --to-pool, accept one replica fewer if no node can hold a temporary replica")
}

func destination(c *cli.Call) v1.MoveRequest {
	return v1.MoveRequest{ToPool: c.Args.Str("to-pool"), AllowDegraded: c.Args.Bool("allow-degraded")}
}

func command(
	name, short string, declare func(*args.Spec),
	send func(context.Context, *cli.Call, *client.MoveService) (*client.Reply, error),
) *cli.Command {
	return &cli.Command{
		Name: name, Short: short,
		Args: func(s *args.Spec) { operation.DeclareWait(s); declare(s) },
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			reply, err := send(ctx, c, api.Moves)
			return operation.ShowStarted(ctx, c, reply, err)
		},
	}
}
