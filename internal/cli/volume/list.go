package volume

import (
	"context"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/cli/table"
)

// ListCommand returns the command that prints volumes. It also implements "resource list-volumes".
func ListCommand(name, alias string, fromFile bool) *cli.Command {
	return &cli.Command{
		Name: name, Aliases: []string{alias}, Short: "Prints the volumes of all resources.",
		Args: func(s *args.Spec) {
			s.Opt("-n,--nodes", "only on these nodes").OneOrMore()
			s.Opt("-s,--storage-pools", "only in these storage pools").OneOrMore()
			s.Opt("-r,--resources", "only volumes of these resources").OneOrMore()
			s.Flag("-a,--all", "has no effect; all volumes are always shown")
			s.Flag("--hide-replication-states,--hrep", "omit the Repl column")
			cli.DeclareShowProps(s, "--show-props")
			cli.DeclarePastable(s)
			if fromFile {
				cli.DeclareFromFile(s)
			}
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			return cli.Fetch(c, cli.Wrapped,
				func(api *client.Client, o ...client.Option) ([]v1.ResourceWithVolumes, error) {
					return api.Resources.View(ctx, append(o, client.Filter("nodes", c.Args.List("nodes")...),
						client.Filter("storage_pools", c.Args.List("storage-pools")...),
						client.Filter("resources", c.Args.List("resources")...))...)
				}, ToLegacy, func(list []v1.ResourceWithVolumes) error { return show(c, list) })
		},
	}
}

func show(c *cli.Call, list []v1.ResourceWithVolumes) error {
	t := c.Table().Columns("Resource", "Node", "StoragePool").RightColumns("VolNr", "MinorNr").Columns("DeviceName").
		RightColumns("Allocated").Columns("InUse").RightColumns("State")
	showReplication := !c.Args.Bool("hide-replication-states")
	if showReplication {
		t.Columns("Repl")
	}
	c.AddPropColumns(t)
	var reports []v1.ApiCallRc
	showSkipDiskHint, primaries := false, CountPrimaries(list)
	for _, r := range list {
		if cli.HasFlag(r.Flags, "INACTIVE") && !cli.HasFlag(r.Flags, "EVICTED") {
			continue
		}
		showSkipDiskHint = showSkipDiskHint || SkipDiskSuffix(r) != ""
		for _, v := range r.Volumes {
			t.Row(append(row(r, v, UsageCell(r, primaries), showReplication), c.PropCells(v.Props)...)...)
			reports = append(reports, v.Reports...)
		}
	}
	if err := t.Render(c.Env.Out); err != nil {
		return err
	}
	if showSkipDiskHint {
		ShowSkipDiskHint(c)
	}
	for _, rc := range reports {
		c.ShowReply(rc)
	}
	return nil
}

func row(r v1.ResourceWithVolumes, v v1.Volume, usage table.Cell, showReplication bool) []table.Cell {
	cells := []table.Cell{
		table.Text(r.Name), table.Text(r.NodeName), table.Text(v.StoragePoolName),
		table.Text(cli.JoinInts([]int32{v.VolumeNumber}, "")),
		table.Text(Minor(v)), table.Text(v.DevicePath), table.Text(formatAllocatedSize(v)), usage, stateCell(r, v),
	}
	if showReplication {
		cells = append(cells, replicationCell(v))
	}
	return cells
}

// formatAllocatedSize formats the allocated size. It returns "" if the size is unknown or zero.
func formatAllocatedSize(v v1.Volume) string {
	if v.AllocatedSizeKiB == nil || *v.AllocatedSizeKiB == 0 {
		return ""
	}
	return cli.FormatSize(*v.AllocatedSizeKiB)
}

// CountPrimaries counts the nodes on which each resource is in use, keyed by the lower-case resource name.
func CountPrimaries(list []v1.ResourceWithVolumes) map[string]int {
	out := map[string]int{}
	for _, r := range list {
		if r.State != nil && r.State.InUse != nil && *r.State.InUse {
			out[strings.ToLower(r.Name)]++
		}
	}
	return out
}

// UsageCell returns the cell that shows whether a resource is in use on its node. The cell is highlighted if the
// resource is in use on several nodes.
func UsageCell(r v1.ResourceWithVolumes, primaries map[string]int) table.Cell {
	switch {
	case r.State == nil || r.State.InUse == nil:
		return table.Cell{}
	case !*r.State.InUse:
		return table.Text("Unused")
	case primaries[strings.ToLower(r.Name)] > 1:
		return table.Colored("InUse", table.Yellow)
	}
	return table.Colored("InUse", table.Lime)
}

func stateCell(r v1.ResourceWithVolumes, v v1.Volume) table.Cell {
	if slices.ContainsFunc(v.Reports, func(rc v1.ApiCallRc) bool { return rc.RetCode.IsError() }) {
		return table.Colored("Error", table.Red)
	}
	text, color := DiskStateText(r, v)
	if cli.HasFlag(r.Flags, "INACTIVE") {
		text, color = "INACTIVE", table.Yellow
	}
	if reason := BlockedReason(r); reason != "" {
		text, color = text+", "+reason, table.Red
	}
	if suffix := SkipDiskSuffix(r); suffix != "" {
		text += suffix
		if color != table.Red {
			color = table.Yellow
		}
	}
	if len(FailedConnections(r)) > 0 {
		color = table.Red
	}
	return table.Colored(text, color)
}
