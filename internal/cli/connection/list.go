package connection

import (
	"context"
	"fmt"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/cli/table"
)

func listNodes() *cli.Command {
	return &cli.Command{
		Name: "list", Aliases: []string{"l"}, Short: "Prints the node connections that have properties.",
		Args: func(s *args.Spec) {
			cli.DeclareGroupBy(s, "node a", "node b", "properties")
			cli.DeclareShowProps(s, "-s,--show-props")
			cli.DeclarePastable(s)
			s.Pos("node_name_a", "only connections of this node").Optional()
			s.Pos("node_name_b", "only the connection to this second node").Optional()
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			return cli.Fetch(c, cli.Wrapped, func(api *client.Client, o ...client.Option) ([]v1.NodeConnection, error) {
				for _, p := range [][2]string{{"node_name_a", "node_a"}, {"node_name_b", "node_b"}} {
					if v := c.Args.Str(p[0]); v != "" {
						o = append(o, client.Query(p[1], v))
					}
				}
				return api.Connections.Nodes(ctx, o...)
			}, nil, func(list []v1.NodeConnection) error {
				t := c.Table().Columns("Node_A", "Node_B", "Properties")
				c.AddPropColumns(t)
				for _, n := range list {
					cells := []table.Cell{table.Text(n.NodeA), table.Text(n.NodeB), table.Text(propsText(n.Props))}
					t.Row(append(cells, c.PropCells(n.Props)...)...)
				}
				return t.GroupBy(c.Args.List("groupby")...).Render(c.Env.Out)
			})
		},
	}
}

// ResourceCommand returns the resource-connection command.
func ResourceCommand() *cli.Command {
	k := connectionKind{
		resourceArg: "resource_name",
		modify: func(ctx context.Context, c *cli.Call, api *client.Client, a, b string,
			p patch) (*client.Reply, error) {
			return api.Connections.ModifyResource(ctx, c.Args.Str("resource_name"), a, b, v1.ResourceConnectionModify{
				OverrideProps: p.Override, DeleteProps: p.Delete, DeleteNamespaces: p.deleteNamespaces}, c.Opts()...)
		},
		props: resourceProps,
	}
	return &cli.Command{
		Name:    "resource-connection",
		Aliases: []string{"rc"},
		Short:   "Manages the connections between the replicas of a resource.",
		Sub:     append([]*cli.Command{listResources()}, k.commands()...),
	}
}

func resourceProps(ctx context.Context, c *cli.Call, a, b string) (map[string]string, error) {
	api, err := c.API()
	if err != nil {
		return nil, err
	}
	list, err := api.Connections.Resources(ctx, c.Args.Str("resource_name"))
	if err != nil {
		return nil, err
	}
	for _, r := range list {
		if samePair(r.NodeA, r.NodeB, a, b) {
			return r.Props, nil
		}
	}
	return map[string]string{}, nil
}

func listResources() *cli.Command {
	return &cli.Command{
		Name: "list", Aliases: []string{"l"}, Short: "Prints the connections of a resource.",
		Args: func(s *args.Spec) {
			cli.DeclareGroupBy(s, "source", "target", "properties", "port")
			cli.DeclareShowProps(s, "-s,--show-props")
			cli.DeclarePastable(s)
			s.Pos("resource_name", "name of the resource")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			return cli.Fetch(c, cli.Wrapped,
				func(api *client.Client, o ...client.Option) ([]v1.ResourceConnection, error) {
					return api.Connections.Resources(ctx, c.Args.Str("resource_name"), o...)
				}, legacyResources, func(list []v1.ResourceConnection) error {
					t := c.Table().Columns("Source", "Target", "Properties", "Port")
					c.AddPropColumns(t)
					for _, r := range list {
						port := ""
						if r.Port > 0 {
							port = fmt.Sprint(r.Port)
						}
						cells := []table.Cell{table.Text(r.NodeA), table.Text(r.NodeB), table.Text(propsText(r.Props)),
							table.Text(port)}
						t.Row(append(cells, c.PropCells(r.Props)...)...)
					}
					return t.GroupBy(c.Args.List("groupby")...).Render(c.Env.Out)
				})
		},
	}
}

// legacyResources converts connections to the v0 output format.
func legacyResources(list []v1.ResourceConnection) any {
	type connection struct {
		NodeA string           `json:"node_name_1"`
		NodeB string           `json:"node_name_2"`
		Props []cli.LegacyProp `json:"props,omitempty"`
	}
	out := []connection{}
	for _, r := range list {
		out = append(out, connection{r.NodeA, r.NodeB, cli.LegacyProps(r.Props)})
	}
	return map[string]any{"rsc_connections": out}
}
