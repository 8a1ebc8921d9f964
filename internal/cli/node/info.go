package node

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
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
			s.Flag("-f,--full", "show why a provider or layer is not supported")
			s.Opt("-n,--nodes", "only these nodes").OneOrMore()
			cli.DeclarePastable(s)
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			return cli.Fetch(c, cli.Wrapped, func(api *client.Client, o ...client.Option) ([]v1.Node, error) {
				return api.Nodes.List(ctx, append(o, client.Filter("nodes", c.Args.List("nodes")...))...)
			}, toLegacy, func(nodes []v1.Node) error { return showInfo(c, nodes) })
		},
	}
}

// supportColumn is a column that shows "+" if the node supports any of the column's provider or layer kinds.
type supportColumn struct {
	title string
	kinds []string
}

func providerColumns() []supportColumn {
	var out []supportColumn
	for _, k := range capability.Pools(0) {
		out = addKind(out, k.Column, string(k.Kind))
	}
	return out
}

func layerColumns() []supportColumn {
	var out []supportColumn
	for _, l := range capability.Layers() {
		out = addKind(out, l.Column, string(l.Type))
	}
	return out
}

// addKind adds a kind to the column with the given title, and creates that column if necessary.
func addKind(columns []supportColumn, title, kind string) []supportColumn {
	i := slices.IndexFunc(columns, func(s supportColumn) bool { return s.title == title })
	switch {
	case title == "":
		return columns
	case i < 0:
		return append(columns, supportColumn{title, []string{kind}})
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
	err := showSupportTable(c, shown, providerColumns(), func(n v1.Node) []string {
		return toStrings(n.StorageProviders)
	})
	if err != nil {
		return err
	}
	c.Printf("\n")
	if err := showSupportTable(c, shown, layerColumns(), func(n v1.Node) []string {
		return toStrings(n.ResourceLayers)
	}); err != nil {
		return err
	}
	if c.Args.Bool("full") {
		showUnsupported(c, "Unsupported storage providers", shown, func(n v1.Node) map[string][]string {
			return n.UnsupportedProviders
		})
		showUnsupported(c, "Unsupported resource layers", shown, func(n v1.Node) map[string][]string {
			return n.UnsupportedLayers
		})
	}
	return showIdentities(c, shown)
}

// showIdentities prints the identity and the cluster of each node, as 'holdfast-satellite status' does on the
// node.
func showIdentities(c *cli.Call, nodes []v1.Node) error {
	if !slices.ContainsFunc(nodes, func(n v1.Node) bool { return n.Identity != "" }) {
		return nil
	}
	t := c.Table().Columns("Node", "Identity", "Cluster")
	for _, n := range nodes {
		t.Row(table.Text(n.Name), table.Text(n.Identity), table.Text(cmp.Or(n.Cluster, "unknown")))
	}
	c.Printf("\n")
	return t.Render(c.Env.Out)
}

func toStrings[T ~string](list []T) []string {
	out := make([]string, len(list))
	for i, v := range list {
		out[i] = string(v)
	}
	return out
}

func showSupportTable(c *cli.Call, nodes []v1.Node, columns []supportColumn, supportedBy func(v1.Node) []string) error {
	t := c.Table().Columns("Node")
	for _, col := range columns {
		t.Columns(col.title)
	}
	for _, n := range nodes {
		supported := supportedBy(n)
		cells := []table.Cell{table.Text(n.Name)}
		for _, col := range columns {
			cell := table.Colored("-", table.Red)
			for _, k := range col.kinds {
				if cli.HasFlag(supported, k) {
					cell = table.Colored("+", table.Lime)
				}
			}
			cells = append(cells, cell)
		}
		t.Row(cells...)
	}
	return t.Render(c.Env.Out)
}

// showUnsupported prints, for each node, why providers or layers are not supported.
func showUnsupported(c *cli.Call, title string, nodes []v1.Node, missing func(v1.Node) map[string][]string) {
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
			for _, reason := range list[kind] {
				c.Printf("  %s: %s\n", kind, reason)
			}
		}
	}
}
