// Package reactor implements the commands that manage highly available services, with the syntax of
// drbd-reactorctl. They act on the local host or, with --nodes, on other nodes through the controller.
package reactor

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

// Command returns the reactor command.
func Command() *cli.Command {
	return &cli.Command{
		Name:  "reactor",
		Short: "Shows and moves highly available services, on this host or, with --nodes, through the controller.",
		RunVerbatim: func(ctx context.Context, env *cli.Env, words []string) error {
			return env.RunSatellite(ctx, append([]string{"reactor"}, words...))
		},
		UsesController: func(words []string) bool {
			return slices.ContainsFunc(words, func(w string) bool {
				return w == "--nodes" || strings.HasPrefix(w, "--nodes=")
			})
		},
		Args: func(s *args.Spec) {
			s.Opt("--nodes", "nodes to run the command on, separated by commas")
			s.Flag("--now", "with disable: stop the services too")
			s.Flag("--json", "print the nodes' responses as JSON")
			s.Pos("command", "command to run; without --nodes, 'reactor help' lists more commands").
				Choose("status", "evict", "enable", "disable", "restart")
			s.Pos("config", "name of a file in /etc/drbd-reactor.d").Optional()
		},
		Run: runRemote,
	}
}

func runRemote(ctx context.Context, c *cli.Call) error {
	verb, config, nodes := c.Args.Str("command"), c.Args.Str("config"), strings.Split(c.Args.Str("nodes"), ",")
	if c.Globals.DryRun && verb != "status" {
		c.Printf("Would run 'reactor %s %s' on %s.\n", verb, config, strings.Join(nodes, ", "))
		return nil
	}
	api, err := c.API()
	if err != nil {
		return err
	}
	var responses []v1.ReactorExecResponse
	if verb == "status" || verb == "evict" {
		responses, err = api.Nodes.Reactor(ctx, verb, v1.ReactorExecRequest{Nodes: nodes, Resource: config, Wait: true})
	} else {
		responses, err = api.Nodes.ReactorPlugin(ctx, verb, v1.ReactorPluginRequest{
			Nodes:  nodes,
			Config: config,
			Now:    c.Args.Bool("now"),
		})
	}
	if err != nil {
		return err
	}
	if c.Globals.MachineReadable || c.Args.Bool("json") {
		err = json.NewEncoder(c.Env.Out).Encode(responses)
	} else {
		printResponses(c, responses)
	}
	if slices.ContainsFunc(responses, func(a v1.ReactorExecResponse) bool { return a.ExitCode != 0 }) {
		return cli.Exitf(cli.ExitUnknown, "")
	}
	return err
}

// printResponses prints each line of output prefixed with its node. A JSON status is printed as one line per
// resource.
func printResponses(c *cli.Call, responses []v1.ReactorExecResponse) {
	for _, a := range responses {
		var status struct {
			Promoter []struct {
				Resource string `json:"drbd_resource"`
				Path     string `json:"path"`
				Primary  string `json:"primary_on"`
				Status   string `json:"status"`
			} `json:"promoter"`
		}
		if json.Unmarshal([]byte(a.StdoutUtf8), &status) == nil {
			a.StdoutUtf8 = ""
		}
		for _, p := range status.Promoter {
			c.Printf("%s: %s is %s here, Primary on %s (%s)\n", a.Node, p.Resource, p.Status, p.Primary, p.Path)
		}
		for line := range strings.Lines(a.StdoutUtf8 + a.StderrUtf8) {
			c.Printf("%s: %s\n", a.Node, strings.TrimSpace(line))
		}
	}
}
