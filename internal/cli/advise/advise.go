// Package advise implements the commands that find redundancy problems, such as too few replicas, a missing
// tiebreaker, or a diskless replica that is in use on a node with suitable storage. The commands only read
// lists and change nothing; they suggest a command that fixes each problem.
package advise

import (
	"context"
	"fmt"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

// Command returns the advise command.
func Command() *cli.Command {
	return &cli.Command{Name: "advise", Aliases: []string{"adv"}, Short: "Finds redundancy problems.",
		Sub: []*cli.Command{
			{
				Name:    "resource",
				Aliases: []string{"r"},
				Short:   "Checks the current state of the resources.",
				Args:    adviseArgs,
				Run: func(ctx context.Context, c *cli.Call) error {
					return run(ctx, c, "", resourceIssues)
				},
			},
			{
				Name:    "maintenance",
				Aliases: []string{"m"},
				Short:   "Checks the effect of taking a node offline.",
				Args: func(s *args.Spec) {
					adviseArgs(s)
					s.Pos("node", "name of the node")
				},
				Run: func(ctx context.Context, c *cli.Call) error {
					node := c.Args.Str("node")
					return run(ctx, c, node, func(prog string, s clusterState) []issue {
						if !s.hasNode(node) {
							// This is not an error, because the linstor client exits with 0.
							fmt.Fprintf(c.Env.Err, "Warning: there is no storage node '%s'; see '%s node list'.\n",
								node, prog)
						}
						return maintenanceIssues(prog, s, node)
					})
				},
			},
		}}
}

func adviseArgs(s *args.Spec) {
	s.Opt("-f,--filter", "only these issues").OneOrMore().Choose(singleReplica, splitBrain, disklessInUse, tooFew,
		tooMany, noTiebreaker, degraded)
	s.Opt("-r,--resources", "only these resources").OneOrMore()
	cli.DeclarePastable(s)
}

// run prints the issues. node is the node that is taken offline, or "".
func run(ctx context.Context, c *cli.Call, node string, find func(prog string, s clusterState) []issue) error {
	s, err := readState(ctx, c, node)
	if err != nil {
		return err
	}
	for _, name := range c.Args.List("resources") {
		isNamed := func(d v1.ResourceDefinition) bool { return cli.SameName(d.Name, name) }
		if !slices.ContainsFunc(s.definitions, isNamed) { // no error, for the same reason as an unknown node
			fmt.Fprintf(c.Env.Err, "Warning: there is no resource '%s'; see '%s resource-definition list'.\n",
				name, c.Prog())
		}
	}
	wanted := c.Args.List("filter")
	list := []issue{}
	for _, i := range find(c.Prog(), s) {
		if len(wanted) == 0 || cli.HasFlag(wanted, i.kind) {
			list = append(list, i)
		}
	}
	if c.Globals.MachineReadable {
		return c.PrintJSON(list)
	}
	t := c.Table().Columns("Resource", "Issue", "Possible_fix")
	for _, i := range list {
		t.TextRow(i.Resource, i.Message, i.Fix)
	}
	return t.Render(c.Env.Out)
}

func readState(ctx context.Context, c *cli.Call, node string) (clusterState, error) {
	var s clusterState
	api, err := c.API()
	if err != nil {
		return s, err
	}
	names := c.Args.List("resources")
	if s.definitions, err = api.ResourceDefinitions.List(ctx,
		client.Filter("resource_definitions", names...)); err != nil {
		return s, err
	}
	if s.groups, err = api.ResourceGroups.List(ctx); err != nil {
		return s, err
	}
	if s.resources, err = api.Resources.View(ctx, client.Filter("resources", names...)); err != nil {
		return s, err
	}
	if s.snapshots, err = api.Snapshots.View(ctx, client.Filter("resources", names...)); err != nil {
		return s, err
	}
	if s.pools, err = api.StoragePools.View(ctx); err != nil || !s.hasNode(node) {
		return s, err
	}
	report, err := api.Explain.Failure(ctx, client.Filter("nodes", node))
	if client.IsNotFound(err) {
		fmt.Fprintln(c.Env.Err, "Warning: this controller cannot predict failures, so only the replicas are counted.")
		return s, nil
	}
	s.stopped = map[string]string{}
	for _, r := range report.Resources {
		s.stopped[r.Name] = r.Cause
	}
	return s, err
}

// clusterState is the state in which the commands look for issues.
type clusterState struct {
	definitions []v1.ResourceDefinition
	groups      []v1.ResourceGroup
	resources   []v1.ResourceWithVolumes
	snapshots   []v1.Snapshot
	pools       []v1.StoragePool
	// stopped holds, by resource name, why the controller predicts that I/O stops without the node.
	stopped map[string]string
}
