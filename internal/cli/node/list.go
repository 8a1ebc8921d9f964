package node

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/cli/table"
)

func list() *cli.Command {
	return &cli.Command{
		Name:    "list",
		Aliases: []string{"l"},
		Short:   "Prints the nodes of the cluster.",
		Args:    ListArgs,
		Run:     List,
	}
}

// ListArgs declares the options of List.
func ListArgs(s *args.Spec) {
	cli.DeclareGroupBy(s, "node", "nodetype", "addresses", "state")
	s.Opt("-n,--nodes", "only these nodes").OneOrMore()
	s.Flag("--show-aux-props", "add a column with the Aux properties")
	cli.DeclarePropsFilter(s)
	cli.DeclareShowProps(s, "-s,--show-props")
	cli.DeclarePastable(s)
	cli.DeclareFromFile(s)
}

// List prints the nodes. The watch command also uses it.
func List(ctx context.Context, c *cli.Call) error {
	return cli.Fetch(c, cli.Wrapped, func(api *client.Client, o ...client.Option) ([]v1.Node, error) {
		return api.Nodes.List(ctx, append(o, client.Filter("nodes", c.Args.List("nodes")...),
			client.Filter("props", c.Args.List("props")...))...)
	}, toLegacy, func(nodes []v1.Node) error { return show(c, nodes) })
}

func show(c *cli.Call, nodes []v1.Node) error {
	t := c.Table().Columns("Node", "NodeType", "Addresses")
	aux := c.Args.Bool("show-aux-props")
	if aux {
		t.Columns("AuxProps")
	}
	t.Columns("State")
	c.AddPropColumns(t)
	var unauthenticated []string
	anyEviction := slices.ContainsFunc(nodes, func(n v1.Node) bool { return n.EvictionTimestamp > 0 })
	for _, n := range nodes {
		cells := []table.Cell{table.Text(n.Name), table.Text(strings.ToUpper(n.Type)), table.Text(address(n))}
		if aux {
			cells = append(cells, table.Text(auxProps(n.Props)))
		}
		if n.Unauthenticated {
			unauthenticated = append(unauthenticated, n.Name)
		}
		state := stateCell(n, anyEviction)
		if n.Props[v1.PropSimulated] == "true" && !c.IsLinstor() {
			state.Text += " (simulated)"
		}
		t.Row(append(append(cells, state), c.PropCells(n.Props)...)...)
	}
	if err := t.GroupBy(c.Args.List("groupby")...).Render(c.Env.Out); err != nil {
		return err
	}
	if len(unauthenticated) > 0 {
		c.Warnf("The connection to %s does not use TLS: anyone who can reach the satellite's port controls the "+
			"node's disks.\nUpgrade the satellite, or remove netcom.plain from its configuration.",
			strings.Join(unauthenticated, ", "))
	}
	if slices.ContainsFunc(nodes, func(n v1.Node) bool { return n.APIUnauthenticated }) {
		c.Warnf("The controller does not require authentication: anyone who can reach its API can read, "+
			"change and delete everything.\nRun '%s status' to see how to enable authentication.", c.Prog())
	}
	if anyEviction {
		c.Printf("The DrbdOptions/AutoEvict* properties of the controller or of a node control whether and when an "+
			"offline node is evicted\n('%[1]s controller set-property', '%[1]s node set-property').\n", c.Prog())
	}
	return nil
}

func address(n v1.Node) string {
	for _, i := range n.NetInterfaces {
		if i.IsActive != nil && *i.IsActive && i.SatellitePort != nil {
			return fmt.Sprintf("%s:%d (%s)", i.Address, *i.SatellitePort, linkEncryption(n, i))
		}
	}
	return ""
}

// linkEncryption returns the encryption of the controller's link to a node. The API calls a link PLAIN even if it
// uses the cluster's built-in TLS, because SSL means an additional layer with the user's own certificates.
func linkEncryption(n v1.Node, i v1.NetInterface) string {
	hasBuiltinTLS := n.Identity != "" && !n.Unauthenticated
	if hasBuiltinTLS && strings.EqualFold(i.SatelliteEncryptionType, "plain") {
		return "TLS"
	}
	return i.SatelliteEncryptionType
}

func auxProps(props map[string]string) string {
	var lines []string
	for _, k := range slices.Sorted(maps.Keys(props)) {
		if strings.HasPrefix(k, "Aux/") {
			lines = append(lines, k+"="+props[k])
		}
	}
	return strings.Join(lines, "\n")
}

// stateCell returns the State cell. anyEviction reports whether any node has an eviction time. In that case,
// the cell of every offline node shows its eviction time, or "Disabled".
func stateCell(n v1.Node, anyEviction bool) table.Cell {
	text, color := connectionText(n.ConnectionStatus)
	offline := strings.EqualFold(n.ConnectionStatus, "OFFLINE")
	switch {
	case cli.HasFlag(n.Flags, "EVICTED"):
		return table.Colored("EVICTED", table.Red)
	case n.Quarantined:
		return table.Colored("QUARANTINED", table.Red)
	case cli.HasFlag(n.Flags, "DELETE"):
		text, color = "DELETE", table.Red
	case cli.HasFlag(n.Flags, "EVACUATE"):
		text, color = "EVACUATE", table.Yellow
	case n.Maintenance:
		text, color = text+", maintenance", table.Yellow
	}
	if !offline || !anyEviction {
		return table.Colored(text, color)
	}
	when := "Disabled"
	if n.EvictionTimestamp > 0 {
		when = cli.FormatDate(n.EvictionTimestamp)
	}
	return table.Colored(text+" (Auto-eviction at "+when+")", color)
}

// connectionText returns the text and color for a connection status. An unknown status, which a newer
// controller may send, is shown verbatim.
func connectionText(status string) (string, table.Color) {
	switch s := strings.ToUpper(status); s {
	case "ONLINE":
		return "Online", table.Lime
	case "CONNECTED":
		return "Connected", table.Yellow
	case "AUTHENTICATED":
		return "Authenticated", table.Yellow
	case "", "UNKNOWN":
		return "Unknown", table.Yellow
	case "OFFLINE":
		return "OFFLINE", table.Red
	case "NO_STLT_CONN":
		return "OFFLINE(NO CONNECTION TO SATELLITE)", table.Red
	case "OTHER_CONTROLLER":
		return "OFFLINE(OTHER_CONTROLLER)", table.Red
	default:
		return "OFFLINE(" + strings.ReplaceAll(s, "_", " ") + ")", table.Red
	}
}
