package controller

import (
	"context"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

// RecoverCommand returns the recover command.
func RecoverCommand() *cli.Command {
	return &cli.Command{
		Name:  "recover",
		Short: "Rebuilds a lost or old database from the nodes' records. Without --confirm, it only shows the result.",
		Args: func(s *args.Spec) {
			s.Flag("--confirm", "store the result and start to manage the nodes, unless in safe mode")
			s.Opt("--trust", "accept the records of these nodes even if no majority confirms them").OneOrMore()
			s.Opt("--skip-nodes", "ignore the records of these nodes").OneOrMore()
			s.Opt("--skip-resources", "do not recover these resources; their volumes become orphans").OneOrMore()
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			opts, isPreview := c.Opts(), !c.Args.Bool("confirm")
			if isPreview {
				opts = []client.Option{client.DryRun()}
			}
			reply, err := api.Controller.Recover(ctx, v1.RecoveryRequest{Trust: c.Args.List("trust"),
				SkipNodes: c.Args.List("skip-nodes"), SkipResources: c.Args.List("skip-resources")}, opts...)
			if err := c.ShowChange(reply, err); err != nil {
				return err
			}
			isText := !c.Globals.MachineReadable && !c.Globals.Curl
			if isPreview && isText && !slices.ContainsFunc(reply.RCs, isNoop) {
				c.Printf("\nIf this is correct, repeat the command with --confirm.\n")
			}
			return nil
		},
	}
}

func isNoop(rc v1.ApiCallRc) bool { return rc.RetCode&^(v1.MaskBitsOp|v1.MaskBitsObj) == v1.InfoNoop }
