package node

import (
	"context"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

func adopt() *cli.Command {
	return &cli.Command{
		Name: "adopt", Short: "Accepts a replaced or reinstalled host as an existing node.",
		Args: func(s *args.Spec) {
			s.Flag("--force", "proceed even if the node has volumes; the host at the node's address then receives "+
				"their full configuration")
			s.Pos("node_name", "name of the node")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.Nodes.Adopt(ctx, c.Args.Str("node_name"), v1.NodeAdopt{Force: c.Args.Bool("force")},
				c.Opts()...))
		},
	}
}

func leave() *cli.Command {
	return nodeCommand("leave", nil, "Removes a node and lets its satellite join another cluster.", "name",
		func(ctx context.Context, api *client.Client, name string, o ...client.Option) (*client.Reply, error) {
			return api.Nodes.Leave(ctx, name, o...)
		})
}

func joinToken() *cli.Command {
	return nodeCommand("join-token", nil, "Prints a token with which a satellite joins the cluster as a node.", "name",
		func(ctx context.Context, api *client.Client, name string, o ...client.Option) (*client.Reply, error) {
			return api.Nodes.JoinToken(ctx, name, o...)
		})
}

func revoke() *cli.Command {
	return nodeCommand("revoke", nil, "Disconnects a compromised node and rejects its key permanently.", "name",
		func(ctx context.Context, api *client.Client, name string, o ...client.Option) (*client.Reply, error) {
			return api.Nodes.Revoke(ctx, name, o...)
		})
}
