package controller

import (
	"context"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/cli/table"
)

func compare() *cli.Command {
	return &cli.Command{
		Name:  "compare",
		Short: "Shows what the nodes would do to match the controller's database, and ends safe mode on request.",
		Args: func(s *args.Spec) {
			s.Flag("--confirm", "add the changes that the nodes have recorded to the database, and end safe mode")
			s.Flag("--ignore-unreachable", "with --confirm: proceed even if some nodes cannot be queried")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			if !c.Args.Bool("confirm") {
				return showComparison(ctx, c)
			}
			api, err := c.API()
			if err != nil {
				return err
			}
			opts := c.Opts()
			if c.Args.Bool("ignore-unreachable") {
				opts = append(opts, client.Query("ignore_unreachable", "true"))
			}
			return c.ShowChange(api.Controller.Confirm(ctx, opts...))
		},
	}
}

func showComparison(ctx context.Context, c *cli.Call) error {
	return cli.Fetch(c, cli.Bare, func(api *client.Client, o ...client.Option) (v1.Comparison, error) {
		return api.Controller.Compare(ctx, o...)
	}, nil, func(got v1.Comparison) error {
		if got.SafeMode != "" {
			c.Printf("%s The controller is in safe mode and changes nothing on the nodes: %s.\n",
				c.Paint("WARNING:", table.Yellow), got.SafeMode)
		}
		for _, n := range got.Nodes {
			c.ShowNodePlan(n)
		}
		if len(got.Missing) > 0 {
			c.Printf("\nA confirmation adds the nodes' records to the database; '%s recover' shows details:\n    %s\n",
				c.Prog(), strings.Join(got.Missing, "\n    "))
		}
		if got.SafeMode != "" {
			c.Printf("\nIf these steps are correct, run '%s controller compare --confirm' to end safe mode.\n"+
				"Otherwise, stop the controller and restore a newer database backup.\n", c.Prog())
		}
		return nil
	})
}
