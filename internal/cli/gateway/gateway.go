// Package gateway implements the commands that manage targets, which export replicated volumes over iSCSI,
// NFS or NVMe/TCP. The syntax matches linstor-gateway, and the client acts as that tool when it is invoked
// under that name.
package gateway

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/cli/table"
)

// Command returns the gateway command.
func Command() *cli.Command {
	return &cli.Command{
		Name:  "gateway",
		Short: "Manages targets for clients outside the cluster: iSCSI, NFS and NVMe/TCP.",
		Sub:   Protocols(),
	}
}

// Protocols returns the top-level commands of linstor-gateway.
func Protocols() []*cli.Command {
	out := []*cli.Command{checkHealth()}
	for _, p := range protocols {
		sub := []*cli.Command{p.list(), p.create(), p.remove(),
			p.actionCommand("start", "Starts stopped targets.", (*client.GatewayService).Start),
			p.actionCommand("stop", "Stops targets and keeps their data.", (*client.GatewayService).Stop),
			p.putVolume(), p.deleteVolume(), p.modify(), p.upgrade(),
			p.actionCommand("revert", "Returns targets to LINSTOR Gateway by converting them to external files.",
				(*client.GatewayService).Revert)}
		out = append(out, &cli.Command{Name: p.name, Short: p.short, Sub: sub})
	}
	return out
}

// protocol holds the parts that differ between the kinds of targets.
type protocol struct {
	name, short string
	kind        client.GatewayProtocol
	// idArg is the argument that names a target. idHeading and volumeHeading are the protocol's column
	// headings.
	idArg, idHeading, volumeHeading string
}

var protocols = []protocol{
	{
		name:          "iscsi",
		short:         "Manages iSCSI targets.",
		kind:          client.GatewayISCSI,
		idArg:         "iqn",
		idHeading:     "IQN",
		volumeHeading: "LUN",
	},
	{
		name:          "nfs",
		short:         "Manages NFS exports.",
		kind:          client.GatewayNFS,
		idArg:         "name",
		idHeading:     "Resource",
		volumeHeading: "NFS export",
	},
	{
		name:          "nvme",
		short:         "Manages NVMe/TCP targets.",
		kind:          client.GatewayNVMe,
		idArg:         "nqn",
		idHeading:     "NQN",
		volumeHeading: "Namespace",
	},
}

func idOf(t v1.GatewayTarget) string { return t.IQN + t.Name + t.NQN }

// exportRoot is the directory below which nodes mount the exported file systems.
const exportRoot = "/srv/gateway-exports/"

// volumeCell returns the name of a volume in the target list.
func (p protocol) volumeCell(t v1.GatewayTarget, v v1.GatewayVolume) string {
	if p.kind == client.GatewayNFS {
		return strings.TrimSuffix(exportRoot+t.Name+v.ExportPath, "/")
	}
	return fmt.Sprint(v.Number)
}

func (p protocol) list() *cli.Command {
	return &cli.Command{
		Name:    "list",
		Aliases: []string{"l"},
		Short:   "Prints the targets and the nodes that serve them.",
		Args:    cli.DeclarePastable,
		Run: func(ctx context.Context, c *cli.Call) error {
			return cli.Fetch(c, cli.Bare, func(api *client.Client, o ...client.Option) ([]v1.GatewayTarget, error) {
				return api.Gateway.List(ctx, p.kind, o...)
			}, nil, func(l []v1.GatewayTarget) error { return p.show(c, l) })
		},
	}
}

func (p protocol) show(c *cli.Call, list []v1.GatewayTarget) error {
	t := c.Table().Columns(p.idHeading, "Service IP", "Service state", p.volumeHeading, "LINSTOR state", "Node")
	showClients := p.kind == client.GatewayNVMe && !c.IsLinstor()
	if showClients {
		t.Columns("Allowed clients")
	}
	for _, g := range list {
		if g.Status == nil {
			g.Status = &v1.GatewayStatus{}
		}
		addresses := g.ServiceIPs
		if len(addresses) == 0 {
			addresses = []string{g.ServiceIP}
		}
		for _, v := range g.Volumes {
			if v.Number == 0 {
				continue // volume 0 holds the services' private state
			}
			cells := []table.Cell{table.Text(idOf(g)), table.Text(strings.Join(addresses, ", ")),
				statusCell(g.Status.Service, "Started"),
				table.Text(p.volumeCell(g, v)), statusCell(stateOf(g.Status, v.Number), "OK"),
				table.Text(g.Status.Primary)}
			if showClients {
				clients := strings.Join(slices.Concat(g.AllowedInitiators, g.AllowedIPs), ", ")
				cells = append(cells, table.Text(cmp.Or(clients, "every host")))
			}
			t.Row(cells...)
		}
	}
	if err := t.Render(c.Env.Out); err != nil {
		return err
	}
	printProblems(c, list)
	return nil
}

func stateOf(s *v1.GatewayStatus, volume int) string {
	for _, v := range s.Volumes {
		if v.Number == volume {
			return v.State
		}
	}
	return s.State
}

func statusCell(text, okText string) table.Cell {
	cell := table.Text(text)
	cell.Color = table.Red
	if text == okText {
		cell.Color = table.Lime
	}
	return cell
}

// printProblems prints the problems that prevent nodes from serving targets, and returns their number.
func printProblems(c *cli.Call, list []v1.GatewayTarget) int {
	n := 0
	for _, g := range list {
		if g.Status == nil {
			continue
		}
		var nodes []string
		for node := range g.Status.Problems {
			nodes = append(nodes, node)
		}
		slices.Sort(nodes)
		for _, node := range nodes {
			c.Printf("%s on %s: %s\n", idOf(g), node, g.Status.Problems[node])
			n++
		}
	}
	return n
}

func checkHealth() *cli.Command {
	return &cli.Command{
		Name: "check-health", Short: "Checks whether all targets can be served, and prints any problems.",
		Args: func(s *args.Spec) {
			s.Opt("-m,--mode", "what to check; 'agent' also checks the binaries and kernel modules of all nodes").
				Choose("agent", "server", "client").WithDefault("agent")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			targets, problemCount := 0, 0
			if c.Args.Str("mode") == "agent" {
				if problemCount, err = checkNodes(ctx, c, api); err != nil {
					return err
				}
			}
			for _, p := range protocols {
				list, err := api.Gateway.List(ctx, p.kind)
				if err != nil {
					return err
				}
				targets += len(list)
				problemCount += printProblems(c, list)
				for _, g := range list {
					if s := g.Status; s != nil && s.Service == "Started" && s.State != "OK" {
						c.Printf("%s: the state of its data is %s; see 'resource list'.\n", idOf(g), s.State)
						problemCount++
					}
				}
			}
			if problemCount > 0 {
				return cli.Exitf(cli.ExitUnknown, "")
			}
			c.Printf("The controller is reachable, and no problems were found in %d targets.\n", targets)
			return nil
		},
	}
}

// checkNodes prints what is missing on each node, and returns the number of nodes that cannot serve any kind
// of target.
func checkNodes(ctx context.Context, c *cli.Call, api *client.Client) (int, error) {
	list, err := api.Gateway.Health(ctx)
	nodes, capable := map[string]bool{}, map[string]bool{}
	for _, h := range list {
		nodes[h.Node] = true
		if h.Problem == "" {
			capable[h.Node] = true
			continue
		}
		c.Printf("%s cannot serve %s: %s\n", h.Node, h.Server, h.Problem)
	}
	return len(nodes) - len(capable), err
}

// changeEach applies a change to each target named on the command line. outcome describes the change in the
// confirmation, such as "deleted".
func (p protocol) changeEach(
	ctx context.Context, c *cli.Call, outcome string,
	change func(*client.GatewayService, string, ...client.Option) (*client.Reply, error),
) error {
	api, err := c.API()
	if err != nil {
		return err
	}
	existing, err := api.Gateway.List(ctx, p.kind)
	if err != nil {
		return err
	}
	for _, id := range c.Args.List(p.idArg) {
		if !c.Globals.Curl && !slices.ContainsFunc(existing, func(t v1.GatewayTarget) bool {
			return strings.EqualFold(idOf(t), id)
		}) {
			return cli.Exitf(cli.ExitUnknown,
				"Error: there is no %s target '%s'; run 'gateway %s list' to see the targets", p.name, id, p.name)
		}
		r, err := change(api.Gateway, id, append(c.Opts(), timeoutOptions(c)...)...)
		if err := p.showResult(c, r, err, id, outcome); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// showResult prints the plan, the target as JSON, or a one-line confirmation.
func (p protocol) showResult(c *cli.Call, r *client.Reply, err error, id, outcome string) error {
	switch {
	case err != nil:
		return err
	case r.Plan != nil:
		return c.ShowChange(r, nil)
	case c.Globals.Curl: // the request was only printed
	case c.Globals.MachineReadable:
		return c.PrintJSON(r.Raw)
	default:
		c.Printf("%s target '%s' %s.\n", p.name, id, outcome)
		var target v1.GatewayTarget
		if json.Unmarshal(r.Raw, &target) == nil {
			printProblems(c, []v1.GatewayTarget{target})
		}
	}
	return nil
}

func (p protocol) targetArgs(s *args.Spec) {
	s.Opt("--resource-timeout", "how long to wait for the target, such as 30s")
	s.Pos(p.idArg, "the target").OneOrMore()
}

func timeoutOptions(c *cli.Call) []client.Option {
	if t := c.Args.Str("resource-timeout"); t != "" {
		return []client.Option{client.Query("resource_timeout", t)}
	}
	return nil
}

func (p protocol) remove() *cli.Command {
	return &cli.Command{
		Name: "delete", Aliases: []string{"d"}, Short: "Deletes targets with all their data.",
		Args: func(s *args.Spec) {
			s.Flag("-f,--force", "do not ask for confirmation")
			s.Flag("--disconnect", "delete even if clients are connected")
			p.targetArgs(s)
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			return p.changeEach(ctx, c, "deleted",
				func(g *client.GatewayService, id string, o ...client.Option) (*client.Reply, error) {
					mustConfirm := !c.Args.Bool("force") && !c.Globals.Curl && !c.Globals.DryRun
					if mustConfirm && !confirmDelete(c, id) {
						return nil, cli.Exitf(cli.ExitUnknown,
							"Error: target '%s' was not deleted; answer y, or use --force", id)
					}
					if c.Args.Bool("disconnect") {
						o = append(o, client.Query("force", "true"))
					}
					return g.Delete(ctx, p.kind, id, o...)
				})
		},
	}
}

// confirmDelete asks the user whether to delete a target. The default is no.
func confirmDelete(c *cli.Call, id string) bool {
	fmt.Fprintf(c.Env.Err, "Delete target '%s' with all its data? [y/N] ", id)
	var answer string
	_, _ = fmt.Fscanln(c.Env.In, &answer)
	return strings.EqualFold(answer, "y") || strings.EqualFold(answer, "yes")
}

type targetAction func(*client.GatewayService, context.Context, client.GatewayProtocol, string,
	...client.Option) (*client.Reply, error)

func (p protocol) actionCommand(name, short string, f targetAction) *cli.Command {
	return &cli.Command{
		Name:  name,
		Short: short,
		Args:  p.targetArgs,
		Run: func(ctx context.Context, c *cli.Call) error {
			return p.changeEach(ctx, c, map[string]string{
				"start":   "started",
				"stop":    "stopped",
				"upgrade": "adopted",
				"revert":  "reverted",
			}[name], func(g *client.GatewayService, id string, o ...client.Option) (*client.Reply, error) {
				return f(g, ctx, p.kind, id, o...)
			})
		},
	}
}

func (p protocol) upgrade() *cli.Command {
	cmd := p.actionCommand("upgrade",
		"Adopts targets from LINSTOR Gateway. The identifiers by which clients know them do not change.",
		(*client.GatewayService).Upgrade)
	cmd.Args = func(s *args.Spec) {
		s.Flag("-y,--yes", "accepted for compatibility; the command never asks for confirmation")
		p.targetArgs(s)
	}
	return cmd
}

// TranslateArgs replaces a leading -c or --connect option of linstor-gateway with --controllers.
func TranslateArgs(words []string) []string {
	if len(words) == 0 {
		return words
	}
	name, _, _ := strings.Cut(words[0], "=")
	if name != "-c" && name != "--connect" {
		return words
	}
	return append([]string{"--controllers" + strings.TrimPrefix(words[0], name)}, words[1:]...)
}
