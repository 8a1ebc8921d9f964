package node

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/cli/table"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
)

func info() *cli.Command {
	return &cli.Command{
		Name: "info", Short: "Prints which providers and layers the nodes support.",
		Args: func(s *args.Spec) {
			s.Flag("-f,--full", "tell why something is not supported")
			s.Opt("-n,--nodes", "only these nodes").OneOrMore()
			cli.Pastable(s)
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			return cli.Fetch(c, cli.Wrapped, func(api *client.Client, o ...client.Option) ([]v1.Node, error) {
				return api.Nodes.List(ctx, append(o, client.Filter("nodes", c.Args.List("nodes")...))...)
			}, legacy, func(nodes []v1.Node) error { return showInfo(c, nodes) })
		},
	}
}

// support is one column: any of the kinds makes it a plus.
type support struct {
	title string
	kinds []string
}

func providerColumns() []support {
	var out []support
	for _, k := range capability.Pools(0) {
		out = under(out, k.Column, string(k.Kind))
	}
	return out
}

func layerColumns() []support {
	var out []support
	for _, l := range capability.Layers() {
		out = under(out, l.Column, string(l.Type))
	}
	return out
}

// under adds a kind to the column with a title, or begins that column.
func under(columns []support, title, kind string) []support {
	i := slices.IndexFunc(columns, func(s support) bool { return s.title == title })
	switch {
	case title == "":
		return columns
	case i < 0:
		return append(columns, support{title, []string{kind}})
	}
	columns[i].kinds = append(columns[i].kinds, kind)
	return columns
}

func showInfo(c *cli.Call, nodes []v1.Node) error {
	var shown []v1.Node
	for _, n := range nodes {
		if t := strings.ToUpper(n.Type); t == "SATELLITE" || t == "COMBINED" {
			shown = append(shown, n)
		}
	}
	err := infoTable(c, shown, providerColumns(), func(n v1.Node) []string { return texts(n.StorageProviders) })
	if err != nil {
		return err
	}
	c.Printf("\n")
	if err := infoTable(c, shown, layerColumns(), func(n v1.Node) []string { return texts(n.ResourceLayers) }); err != nil {
		return err
	}
	if c.Args.Bool("full") {
		reasons(c, "Unsupported storage providers", shown, func(n v1.Node) map[string][]string { return n.UnsupportedProviders })
		reasons(c, "Unsupported resource layers", shown, func(n v1.Node) map[string][]string { return n.UnsupportedLayers })
	}
	return machines(c, shown)
}

// machines shows by which keys nodes are known, and to which cluster they belong: the same as
// 'holdfast-satellite status' on the node.
func machines(c *cli.Call, nodes []v1.Node) error {
	if !slices.ContainsFunc(nodes, func(n v1.Node) bool { return n.Identity != "" }) {
		return nil
	}
	t := c.Table().Columns("Node", "Identity", "Cluster")
	for _, n := range nodes {
		t.Row(table.Text(n.Name), table.Text(n.Identity), table.Text(n.Cluster))
	}
	c.Printf("\n")
	return t.Render(c.Env.Out)
}

func texts[T ~string](list []T) []string {
	out := make([]string, len(list))
	for i, v := range list {
		out[i] = string(v)
	}
	return out
}

func infoTable(c *cli.Call, nodes []v1.Node, columns []support, of func(v1.Node) []string) error {
	t := c.Table().Columns("Node")
	for _, col := range columns {
		t.Columns(col.title)
	}
	for _, n := range nodes {
		have := of(n)
		cells := []table.Cell{table.Text(n.Name)}
		for _, col := range columns {
			cell := table.Colored("-", table.Red)
			for _, k := range col.kinds {
				if cli.HasFlag(have, k) {
					cell = table.Colored("+", table.Lime)
				}
			}
			cells = append(cells, cell)
		}
		t.Row(cells...)
	}
	return t.Render(c.Env.Out)
}

// reasons tells per node why providers or layers are missing.
func reasons(c *cli.Call, title string, nodes []v1.Node, missing func(v1.Node) map[string][]string) {
	c.Printf("\n%s:\n", title)
	for _, n := range nodes {
		if !strings.EqualFold(n.ConnectionStatus, "ONLINE") {
			c.Printf(" %s: %s\n", n.Name, c.Paint("NODE IS OFFLINE!", table.Red))
			continue
		}
		list := missing(n)
		if len(list) == 0 {
			continue
		}
		c.Printf(" %s:\n", n.Name)
		for _, kind := range slices.Sorted(maps.Keys(list)) {
			for _, why := range list[kind] {
				c.Printf("  %s: %s\n", kind, why)
			}
		}
	}
}
