package resource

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
	"github.com/holdfast-storage/holdfast/internal/cli/volume"
)

func list() *cli.Command {
	return &cli.Command{
		Name: "list", Aliases: []string{"l"}, Short: "Prints the resources of all nodes.",
		Args: ListArgs, Run: List,
	}
}

// ListArgs declares the options of List.
func ListArgs(s *args.Spec) {
	cli.DeclareGroupBy(s, "resourcename", "node", "layers", "usage", "conns", "state", "createdon")
	s.Opt("-r,--resources", "only these resources").OneOrMore()
	s.Opt("-n,--nodes", "only on these nodes").OneOrMore()
	s.Flag("-a,--all", "has no effect; all resources are always shown")
	s.Flag("--faulty", "only resources with problems")
	cli.DeclarePropsFilter(s)
	cli.DeclareShowProps(s, "-s,--show-props")
	s.Flag("--show-drbd-ports", "add a column with the DRBD ports")
	cli.DeclarePastable(s)
	cli.DeclareFromFile(s)
}

// List prints the resources. The watch command also uses it.
func List(ctx context.Context, c *cli.Call) error {
	return cli.Fetch(c, cli.Wrapped, func(api *client.Client, o ...client.Option) ([]v1.ResourceWithVolumes, error) {
		return api.Resources.View(ctx, append(o, client.Filter("nodes", c.Args.List("nodes")...),
			client.Filter("resources", c.Args.List("resources")...),
			client.Filter("props", c.Args.List("props")...))...)
	}, volume.ToLegacy, func(list []v1.ResourceWithVolumes) error { return show(c, list) })
}

func show(c *cli.Call, list []v1.ResourceWithVolumes) error {
	showPorts := c.Args.Bool("show-drbd-ports")
	t := c.Table().Columns("ResourceName", "Node")
	if showPorts {
		t.Columns("DRBD_Ports")
	}
	t.Columns("Layers", "Usage", "Conns").RightColumns("State").Columns("CreatedOn")
	c.AddPropColumns(t)
	showSkipDiskHint, primaries := false, volume.CountPrimaries(list)
	for _, r := range list {
		state := stateCell(r)
		conns := connectionsCell(r, state)
		if isDeleting(r) && len(volume.FailedConnections(r)) == 0 && !c.IsLinstor() {
			conns = table.Cell{} // DELETING hides whether the state is known; LINSTOR's client says Ok regardless
		}
		if conns.Color == table.Red {
			state.Color = table.Red
		}
		if encrypted, all := volume.CountEncrypted(r); encrypted > 0 && conns.Color == table.Green && !c.IsLinstor() {
			conns.Text += fmt.Sprintf(" (TLS %d/%d)", encrypted, all)
		}
		if c.Args.Bool("faulty") && state.Color == table.Green {
			continue
		}
		showSkipDiskHint = showSkipDiskHint || volume.SkipDiskSuffix(r) != ""
		cells := []table.Cell{table.Text(r.Name), table.Text(r.NodeName)}
		if showPorts {
			cells = append(cells, table.Text(drbdPorts(r, state)))
		}
		cells = append(cells, table.Text(strings.Join(volume.Layers(r), ",")), usageCell(r, primaries),
			conns, state, table.Text(cli.FormatDate(r.CreateTimestamp)))
		t.Row(append(cells, c.PropCells(r.Props)...)...)
	}
	if err := t.GroupBy(c.Args.List("groupby")...).Render(c.Env.Out); err != nil {
		return err
	}
	if showSkipDiskHint {
		volume.ShowSkipDiskHint(c)
	}
	return nil
}

// usageCell returns the Usage cell, which is empty for a replica that is inactive or being deleted.
func usageCell(r v1.ResourceWithVolumes, primaries map[string]int) table.Cell {
	if cli.HasFlag(r.Flags, "INACTIVE") || isDeleting(r) {
		return table.Cell{}
	}
	return volume.UsageCell(r, primaries)
}

func isDeleting(r v1.ResourceWithVolumes) bool {
	return cli.HasFlag(r.Flags, "DELETE") || cli.HasFlag(r.Flags, "DRBD_DELETE")
}

func connectionsCell(r v1.ResourceWithVolumes, state table.Cell) table.Cell {
	failed := volume.FailedConnections(r)
	if len(failed) == 0 {
		if strings.HasPrefix(state.Text, "Unknown") {
			return table.Cell{}
		}
		return table.Colored("Ok", table.Green)
	}
	// Sort the states by their first peer.
	byFirstPeer := func(a, b string) int { return table.CompareNatural(failed[a][0], failed[b][0]) }
	var parts []string
	for _, st := range slices.SortedFunc(maps.Keys(failed), byFirstPeer) {
		parts = append(parts, st+"("+strings.Join(failed[st], ",")+")")
	}
	return table.Colored(strings.Join(parts, ","), table.Red)
}

// stateCell returns the State cell. A state of the entire replica takes precedence; otherwise the cell shows
// the worst volume state or an error.
func stateCell(r v1.ResourceWithVolumes) table.Cell {
	text, color := "", table.None
	switch {
	case isDeleting(r):
		return table.Colored("DELETING", table.Red)
	case cli.HasFlag(r.Flags, "INACTIVE"):
		return table.Colored("INACTIVE", table.Yellow)
	case len(r.Volumes) == 0 && r.State == nil:
		text, color = "Unknown", table.Yellow
	case len(r.Volumes) == 0:
		text, color = "Created", table.Green
	}
	for _, v := range r.Volumes {
		if s, col := volume.DiskStateText(r, v); colorSeverity(col) > colorSeverity(color) {
			text, color = s, col
		}
	}
	if colorSeverity(color) < colorSeverity(table.Red) && slices.ContainsFunc(r.Volumes, func(v v1.Volume) bool {
		return v1.HasError(v.Reports)
	}) {
		text, color = "Error", table.Red
	}
	if reason := volume.BlockedReason(r); reason != "" {
		text, color = strings.TrimPrefix(text+", ", ", ")+reason, table.Red
	}
	if cli.HasFlag(r.Flags, "EVACUATE") {
		text += ", Evacuating"
	}
	if suffix := volume.SkipDiskSuffix(r); suffix != "" {
		text += suffix
		if color != table.Red {
			color = table.Yellow
		}
	}
	return table.Colored(text, color)
}

func colorSeverity(c table.Color) int {
	switch c {
	case table.None:
		return 0
	case table.Green:
		return 1
	case table.Yellow:
		return 2
	default:
		return 3
	}
}

func drbdPorts(r v1.ResourceWithVolumes, state table.Cell) string {
	if r.LayerObject == nil || r.LayerObject.DRBD == nil || strings.HasPrefix(state.Text, "Unknown") {
		return ""
	}
	return cli.JoinInts(r.LayerObject.DRBD.TCPPorts, ", ")
}
