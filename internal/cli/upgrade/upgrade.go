// Package upgrade implements the commands that assist with upgrading Holdfast.
package upgrade

import (
	"context"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

// Command returns the upgrade command.
func Command() *cli.Command {
	return &cli.Command{Name: "upgrade", Short: "Assists with upgrading Holdfast.", Sub: []*cli.Command{check()}}
}

func check() *cli.Command {
	return &cli.Command{
		Name:    "check",
		Aliases: []string{"c"},
		Short:   "Prints the running versions, whether the cluster is ready for an upgrade, and the upgrade order.",
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			version, err := api.Controller.Version(ctx, c.Opts()...)
			if err != nil {
				return err
			}
			nodes, err := api.Nodes.List(ctx, c.Opts()...)
			if err != nil {
				return err
			}
			status, err := api.Status(ctx, c.Opts()...)
			if err != nil {
				return err
			}
			t := c.Table().Columns("Node", "Satellite", "DRBD", "drbd-utils", "State")
			for _, n := range satellites(nodes) {
				t.TextRow(n.Name, n.Versions["satellite"], n.Versions["drbd"], n.Versions["drbd-utils"],
					n.ConnectionStatus)
			}
			c.Printf("The controller runs version %s.\n", version.Version)
			if err := t.Render(c.Env.Out); err != nil {
				return err
			}
			for _, part := range []struct {
				title string
				lines []string
			}{
				{"First", prerequisites(status, nodes)},
				{"Then upgrade in this order", upgradeOrder(version.Version, nodes)},
			} {
				if len(part.lines) > 0 {
					c.Printf("\n%s:\n", part.title)
				}
				for _, l := range part.lines {
					c.Printf("%s\n", args.Wrap("- "+l, max(40, c.Env.Width), "  "))
				}
			}
			return nil
		},
	}
}

// satellites returns the nodes that run a satellite.
func satellites(nodes []v1.Node) []v1.Node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n v1.Node) bool {
		return n.Type != "SATELLITE" && n.Type != "COMBINED"
	})
}
