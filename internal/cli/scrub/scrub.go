// Package scrub implements the commands that compare and repair replicas.
package scrub

import (
	"context"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/cli/operation"
)

const resourceHelp = "name of the resource"

// Command returns the scrub command.
func Command() *cli.Command {
	return &cli.Command{Name: "scrub", Short: "Finds and repairs corrupted replicas.",
		Sub: []*cli.Command{start(), status(), cancel()}}
}

func start() *cli.Command {
	return &cli.Command{
		Name: "start", Short: "Compares the replicas of a resource, and repairs those that differ from the majority.",
		Args: func(s *args.Spec) {
			s.Opt("--keep", "node whose data replaces all blocks that differ, even against a majority")
			s.Flag("--no-repair", "only report the differences")
			s.Flag("--without-snapshot", "do not save a replica in a snapshot before repairing it")
			s.Flag("--online", "compare the disks in use, where no snapshot is possible; reads all blocks")
			operation.DeclareWait(s)
			s.Pos("resource", resourceHelp)
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			reply, err := api.Scrubs.Start(ctx, c.Args.Str("resource"), v1.ScrubRequest{Keep: c.Args.Str("keep"),
				NoRepair: c.Args.Bool("no-repair"), WithoutSnapshot: c.Args.Bool("without-snapshot"),
				Online: c.Args.Bool("online")}, c.Opts()...)
			return operation.ShowStarted(ctx, c, reply, err)
		},
	}
}

func cancel() *cli.Command {
	return &cli.Command{
		Name: "cancel", Short: "Cancels the scrub of a resource.",
		Args: func(s *args.Spec) { s.Pos("resource", resourceHelp) },
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.Scrubs.Cancel(ctx, c.Args.Str("resource"), c.Opts()...))
		},
	}
}
