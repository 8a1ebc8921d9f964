package controller

import (
	"context"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/cli/table"
)

func compare() *cli.Command {
	return &cli.Command{
		Name: "compare", Short: "Says what the nodes would do by the controller's definitions, and lets them where their orders are held back.",
		Args: func(s *args.Spec) {
			s.Flag("--confirm", "let the nodes get orders again")
			s.Flag("--ignore-unreachable", "with --confirm: also if some nodes cannot be asked what they would do")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			if !c.V.Bool("confirm") {
				return showComparison(ctx, c)
			}
			api, err := c.API()
			if err != nil {
				return err
			}
			opts := c.Opts()
			if c.V.Bool("ignore-unreachable") {
				opts = append(opts, client.Query("ignore_unreachable", "true"))
			}
			return c.Change(api.Controller.Agree(ctx, opts...))
		},
	}
}

func showComparison(ctx context.Context, c *cli.Call) error {
	return cli.Fetch(c, cli.Bare, func(api *client.Client, o ...client.Option) (v1.Comparison, error) {
		return api.Controller.Compare(ctx, o...)
	}, nil, func(got v1.Comparison) error {
		if got.HeldBack != "" {
			c.Printf("%s The nodes get no orders, and stay as they are: %s.\n", c.Paint("WARNING:", table.Yellow), got.HeldBack)
		}
		for _, n := range got.Nodes {
			c.PlanNode(n)
		}
		if got.HeldBack != "" {
			c.Printf("\nIf that is right, '%s controller compare --confirm' lets the nodes get their orders.\n"+
				"If not, stop the controller and put a newer copy of its database in place.\n", c.Prog())
		}
		return nil
	})
}
