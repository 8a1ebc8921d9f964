package cluster

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/cli/operation"
)

const (
	// controllerTimeout is how long the controller may be unreachable, because its own host is restarting.
	controllerTimeout = 30 * time.Minute
	retryInterval     = 2 * time.Second
)

func rollingRestart() *cli.Command {
	return &cli.Command{
		Name: "rolling-restart",
		Short: "Takes one node at a time through maintenance mode, runs a command that restarts it, and waits for " +
			"its resync. Stops at the first failure.",
		Args: func(s *args.Spec) {
			s.Opt("--exec", "shell command that runs on this host, and restarts the satellite or the host of "+
				"the node in $HOLDFAST_NODE").Require()
			s.Opt("--nodes", "nodes to restart, in this order (default: all)").OneOrMore()
			s.Opt("--wait-timeout", "stop if one wait for a node takes this many seconds").Range(1, 1<<31-1)
		},
		Run: restartAll,
	}
}

func restartAll(ctx context.Context, c *cli.Call) error {
	if c.Globals.Curl || c.Globals.MachineReadable {
		return cli.Usagef("Error: 'cluster rolling-restart' supports neither --curl nor --machine-readable")
	}
	if strings.TrimSpace(c.Args.Str("exec")) == "" {
		return cli.Usagef("Error: --exec is empty; pass a command such as 'ssh $HOLDFAST_NODE systemctl reboot'")
	}
	api, err := c.API()
	if err != nil {
		return err
	}
	nodes, err := selectNodes(ctx, api, c.Args.List("nodes"))
	if err != nil {
		return err
	}
	// A node that cannot be restarted should stop the command before it has changed anything.
	for _, node := range nodes {
		if reply, err := api.Nodes.EnterMaintenance(ctx, node, v1.MaintenanceEnter{}, client.DryRun()); err != nil {
			return c.ShowChange(reply, err)
		}
	}
	if c.Globals.DryRun {
		c.Printf("Would restart in turn: %s. Nothing was changed.\n", strings.Join(nodes, ", "))
		return nil
	}
	for i, node := range nodes {
		c.Printf("[%d/%d] Restarting %s\n", i+1, len(nodes), node)
		if err := restart(ctx, c, api, node); err != nil {
			c.Printf("Stopped at %[2]s. Fix the cause, run '%[1]s node maintenance exit %[2]s', and repeat the "+
				"command with '--nodes %[3]s'.\n", c.Prog(), node, strings.Join(nodes[i:], " "))
			return err
		}
	}
	c.Printf("Restarted: %s.\n", strings.Join(nodes, ", "))
	return nil
}

// selectNodes returns the requested nodes, or all that have a satellite. They must be online.
func selectNodes(ctx context.Context, api *client.Client, requested []string) (names []string, err error) {
	all, err := api.Nodes.List(ctx)
	if err != nil {
		return nil, err
	}
	if len(requested) == 0 {
		for _, n := range all {
			if slices.Contains([]string{"SATELLITE", "COMBINED"}, strings.ToUpper(n.Type)) {
				requested = append(requested, n.Name)
			}
		}
	}
	for _, name := range requested {
		i := slices.IndexFunc(all, func(n v1.Node) bool { return strings.EqualFold(n.Name, name) })
		if i < 0 || all[i].ConnectionStatus != "ONLINE" {
			return nil, cli.Exitf(cli.ExitAPI, "Error: Node %q is not online, or does not exist; nothing was changed. "+
				"See 'node list', or select other nodes with --nodes.", name)
		}
		if !slices.Contains(names, all[i].Name) {
			names = append(names, all[i].Name)
		}
	}
	if len(names) == 0 {
		return nil, cli.Exitf(cli.ExitAPI, "Error: The cluster has no node with a satellite.")
	}
	return names, nil
}

func restart(ctx context.Context, c *cli.Call, api *client.Client, node string) error {
	reply, err := api.Nodes.EnterMaintenance(ctx, node, v1.MaintenanceEnter{})
	if err := operation.ShowAndAwait(ctx, c, reply, err); err != nil {
		return err
	}
	if err := c.Env.RunShell(ctx, c.Args.Str("exec"), "HOLDFAST_NODE="+node); err != nil {
		return cli.Exitf(cli.ExitAPI, "Error: The command of --exec failed for node '%s': %v", node, err)
	}
	err = retryOutage(ctx, c, func() (err error) {
		reply, err = api.Nodes.ExitMaintenance(ctx, node, v1.MaintenanceExit{AfterRestart: true})
		return err
	})
	if err != nil {
		return err
	}
	id := reply.Ref(v1.RefOperation)
	if id == "" {
		return cli.Exitf(cli.ExitAPI, "Error: Another client has ended the maintenance of node '%s'.", node)
	}
	return retryOutage(ctx, c, func() error { return operation.Await(ctx, c, id) })
}

// retryOutage repeats a request while no controller serves it.
func retryOutage(ctx context.Context, c *cli.Call, request func() error) error {
	for start := c.Env.Now(); ; c.Env.Sleep(retryInterval) {
		err := request()
		_, isFinal := errors.AsType[*cli.Exit](err)
		if refusal, ok := errors.AsType[*client.APIError](err); ok {
			isFinal = refusal.Status < http.StatusBadGateway
		}
		if isOver := ctx.Err() != nil || c.Env.Now().Sub(start) > controllerTimeout; err == nil || isFinal || isOver {
			return err
		}
	}
}
