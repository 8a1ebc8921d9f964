// Package gateway holds the commands of targets: replicated volumes that clients outside the
// cluster reach by iSCSI, NFS or NVMe/TCP. The grammar is that of linstor-gateway, and the
// program does the same when it is called by that name.
package gateway

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/cli/table"
)

// Command is the object gateway.
func Command() *cli.Command {
	return &cli.Command{Name: "gateway", Short: "Manages targets for clients outside the cluster: iSCSI, NFS and NVMe/TCP.", Sub: Protocols()}
}

// Protocols are the objects of linstor-gateway.
func Protocols() []*cli.Command {
	out := []*cli.Command{checkHealth()}
	for _, p := range protocols {
		sub := []*cli.Command{p.list(), p.create(), p.remove(), p.move("start", "Has targets served again.", (*client.GatewayService).Start),
			p.move("stop", "Ends the service of targets and keeps their data.", (*client.GatewayService).Stop), p.putVolume(), p.deleteVolume(), p.modify(), p.upgrade(),
			p.move("revert", "Leaves targets to LINSTOR Gateway, as external files.", (*client.GatewayService).HandBack)}
		out = append(out, &cli.Command{Name: p.name, Short: p.short, Sub: sub})
	}
	return out
}

// protocol is what differs between the kinds of targets.
type protocol struct {
	name, short string
	kind        client.GatewayProtocol
	// id is what names a target, heads are the columns of the list that differ.
	id, idHead, volumeHead string
}

var protocols = []protocol{
	{name: "iscsi", short: "Manages iSCSI targets.", kind: client.GatewayISCSI, id: "iqn", idHead: "IQN", volumeHead: "LUN"},
	{name: "nfs", short: "Manages NFS exports.", kind: client.GatewayNFS, id: "name", idHead: "Resource", volumeHead: "NFS export"},
	{name: "nvme", short: "Manages NVMe/TCP targets.", kind: client.GatewayNVMe, id: "nqn", idHead: "NQN", volumeHead: "Namespace"},
}

func idOf(t v1.GatewayTarget) string { return t.IQN + t.Name + t.NQN }

// exports is the folder below which nodes mount what they export.
const exports = "/srv/gateway-exports/"

// volumeCell is how a list names a volume.
func (p protocol) volumeCell(t v1.GatewayTarget, v v1.GatewayVolume) string {
	if p.kind == client.GatewayNFS {
		return strings.TrimSuffix(exports+t.Name+v.ExportPath, "/")
	}
	return fmt.Sprint(v.Number)
}

func (p protocol) list() *cli.Command {
	return &cli.Command{
		Name: "list", Aliases: []string{"l"}, Short: "Prints the targets, and where each is served.", Args: cli.Pastable,
		Run: func(ctx context.Context, c *cli.Call) error {
			return cli.Fetch(c, cli.Bare, func(api *client.Client, o ...client.Option) ([]v1.GatewayTarget, error) {
				return api.Gateway.List(ctx, p.kind, o...)
			}, nil, func(l []v1.GatewayTarget) error { return p.show(c, l) })
		},
	}
}

func (p protocol) show(c *cli.Call, list []v1.GatewayTarget) error {
	t := c.Table().Columns(p.idHead, "Service IP", "Service state", p.volumeHead, "LINSTOR state", "Node")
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
				continue // what the services themselves keep
			}
			t.Row(table.Text(idOf(g)), table.Text(strings.Join(addresses, ", ")), colored(g.Status.Service, "Started"),
				table.Text(p.volumeCell(g, v)), colored(stateOf(g.Status, v.Number), "OK"), table.Text(g.Status.Primary))
		}
	}
	if err := t.Render(c.Env.Out); err != nil {
		return err
	}
	problems(c, list)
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

func colored(text, good string) table.Cell {
	cell := table.Text(text)
	if cell.Color = table.Red; text == good {
		cell.Color = table.Lime
	}
	return cell
}

// problems prints what keeps nodes from serving targets, and tells how many there are.
func problems(c *cli.Call, list []v1.GatewayTarget) int {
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
		Name: "check-health", Short: "Tells whether all targets can be served, and what is in the way.",
		Args: func(s *args.Spec) {
			s.Opt("-m,--mode", "agent also checks the programs and kernel modules of all nodes").Choose("agent", "server", "client").Or("agent")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			targets, bad := 0, 0
			if c.V.Str("mode") == "agent" {
				if bad, err = checkNodes(ctx, c, api); err != nil {
					return err
				}
			}
			for _, p := range protocols {
				list, err := api.Gateway.List(ctx, p.kind)
				if err != nil {
					return err
				}
				targets += len(list)
				bad += problems(c, list)
				for _, g := range list {
					if s := g.Status; s != nil && s.Service == "Started" && s.State != "OK" {
						c.Printf("%s: the state of its data is %s; see 'resource list'.\n", idOf(g), s.State)
						bad++
					}
				}
			}
			if bad > 0 {
				return cli.Exitf(cli.ExitUnknown, "")
			}
			c.Printf("The controller answers, and nothing is in the way of %d targets.\n", targets)
			return nil
		},
	}
}

// checkNodes prints what nodes lack, and counts the nodes that can serve no kind of target.
func checkNodes(ctx context.Context, c *cli.Call, api *client.Client) (int, error) {
	list, err := api.Gateway.Health(ctx)
	nodes, able := map[string]bool{}, map[string]bool{}
	for _, h := range list {
		if nodes[h.Node] = true; h.Problem == "" {
			able[h.Node] = true
			continue
		}
		c.Printf("%s cannot serve %s: %s\n", h.Node, h.Server, h.Problem)
	}
	return len(nodes) - len(able), err
}

// each makes a change to each of the targets that are named.
func (p protocol) each(ctx context.Context, c *cli.Call, done string, change func(*client.GatewayService, string, ...client.Option) (*client.Reply, error)) error {
	api, err := c.API()
	if err != nil {
		return err
	}
	known, err := api.Gateway.List(ctx, p.kind)
	if err != nil {
		return err
	}
	for _, id := range c.V.List(p.id) {
		if !c.G.Curl && !slices.ContainsFunc(known, func(t v1.GatewayTarget) bool { return strings.EqualFold(idOf(t), id) }) {
			return cli.Exitf(cli.ExitUnknown, "Error: there is no %s target '%s'; 'gateway %s list' shows them", p.name, id, p.name)
		}
		r, err := change(api.Gateway, id, append(c.Opts(), patience(c)...)...)
		if err := p.answer(c, r, err, id, done); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// answer shows a plan, the target as JSON, or one sentence.
func (p protocol) answer(c *cli.Call, r *client.Reply, err error, id, done string) error {
	switch {
	case err != nil:
		return err
	case r.Plan != nil:
		return c.Change(r, nil)
	case c.G.Curl:
	case c.G.Machine:
		return c.PrintJSON(r.Raw)
	default:
		c.Printf("%s target '%s' %s.\n", p.name, id, done)
		var now v1.GatewayTarget
		if json.Unmarshal(r.Raw, &now) == nil {
			problems(c, []v1.GatewayTarget{now})
		}
	}
	return nil
}

func (p protocol) ids(s *args.Spec) {
	s.Opt("--resource-timeout", "how long to wait for the target, such as 30s")
	s.Pos(p.id, "the target").Many()
}

func patience(c *cli.Call) []client.Option {
	if t := c.V.Str("resource-timeout"); t != "" {
		return []client.Option{client.Query("resource_timeout", t)}
	}
	return nil
}

func (p protocol) remove() *cli.Command {
	return &cli.Command{
		Name: "delete", Aliases: []string{"d"}, Short: "Deletes targets with all their data.",
		Args: func(s *args.Spec) {
			s.Flag("-f,--force", "do not ask")
			s.Flag("--disconnect", "also while clients are connected")
			p.ids(s)
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			return p.each(ctx, c, "deleted", func(g *client.GatewayService, id string, o ...client.Option) (*client.Reply, error) {
				if !c.V.Bool("force") && !c.G.Curl && !c.G.DryRun && !agreed(c, id) {
					return nil, cli.Exitf(cli.ExitUnknown, "Error: target '%s' was not deleted; answer y, or give --force", id)
				}
				if c.V.Bool("disconnect") {
					o = append(o, client.Query("force", "true"))
				}
				return g.Delete(ctx, p.kind, id, o...)
			})
		},
	}
}

// agreed asks whether a target is to be deleted. No answer means no.
func agreed(c *cli.Call, id string) bool {
	fmt.Fprintf(c.Env.Err, "Delete target '%s' with all its data? [y/N] ", id)
	var answer string
	_, _ = fmt.Fscanln(c.Env.In, &answer)
	return strings.EqualFold(answer, "y") || strings.EqualFold(answer, "yes")
}

type step func(*client.GatewayService, context.Context, client.GatewayProtocol, string, ...client.Option) (*client.Reply, error)

func (p protocol) move(name, short string, f step) *cli.Command {
	return &cli.Command{Name: name, Short: short, Args: p.ids, Run: func(ctx context.Context, c *cli.Call) error {
		return p.each(ctx, c, map[string]string{"start": "started", "stop": "stopped", "upgrade": "taken over", "revert": "reverted"}[name], func(g *client.GatewayService, id string, o ...client.Option) (*client.Reply, error) {
			return f(g, ctx, p.kind, id, o...)
		})
	}}
}

func (p protocol) upgrade() *cli.Command {
	cmd := p.move("upgrade", "Takes targets of LINSTOR Gateway over, with the identities that their clients know.", (*client.GatewayService).Upgrade)
	cmd.Args = func(s *args.Spec) {
		s.Flag("-y,--yes", "accepted for scripts: nothing is asked")
		p.ids(s)
	}
	return cmd
}

// Words translates linstor-gateway's option -c, --connect at the beginning of a command line.
func Words(words []string) []string {
	if len(words) == 0 {
		return words
	}
	name, _, _ := strings.Cut(words[0], "=")
	if name != "-c" && name != "--connect" {
		return words
	}
	return append([]string{"--controllers" + strings.TrimPrefix(words[0], name)}, words[1:]...)
}
