package node

import (
	"context"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/cli/operation"
)

func maintenance() *cli.Command {
	return &cli.Command{Name: "maintenance", Short: "Takes a node out of service for a while.", Sub: []*cli.Command{
		maintenanceCommand("enter",
			"Checks that all resources stay available without the node, moves its services away, and suspends its "+
				"eviction and its offline alert.", "accept that resources and services become unavailable",
			func(ctx context.Context, c *cli.Call, nodes *client.NodeService) (*client.Reply, error) {
				in := v1.MaintenanceEnter{Force: c.Args.Bool("force")}
				return nodes.EnterMaintenance(ctx, c.Args.Str("node_name"), in, c.Opts()...)
			}),
		maintenanceCommand("exit", "Waits until the node's replicas have caught up, and returns it to service.",
			"do not wait for the node and its replicas",
			func(ctx context.Context, c *cli.Call, nodes *client.NodeService) (*client.Reply, error) {
				in := v1.MaintenanceExit{Force: c.Args.Bool("force")}
				return nodes.ExitMaintenance(ctx, c.Args.Str("node_name"), in, c.Opts()...)
			}),
	}}
}

func maintenanceCommand(
	name, short, forceHelp string, send func(context.Context, *cli.Call, *client.NodeService) (*client.Reply, error),
) *cli.Command {
	return &cli.Command{
		Name: name, Short: short,
		Args: func(s *args.Spec) {
			s.Flag("--force", forceHelp)
			s.Opt("--wait-timeout", "stop waiting after this many seconds").Range(1, 1<<31-1)
			s.Pos("node_name", "name of the node")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			reply, err := send(ctx, c, api.Nodes)
			return operation.ShowAndAwait(ctx, c, reply, err)
		},
	}
}
