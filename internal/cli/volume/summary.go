package volume

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/cli/table"
)

// list returns the command that prints one row per volume. Scripts for the linstor client still get its format, with
// one row per replica: they use its name, its JSON, or options that apply only to replicas.
func list() *cli.Command {
	cmd := ListCommand("list", "l", true)
	cmd.Short = "Prints the volumes. With -m or an option about replicas, it prints one row per replica."
	listReplicas := cmd.Run
	replicaOptions := []string{"nodes", "storage-pools", "hide-replication-states", "show-props", "from-file"}
	cmd.Run = func(ctx context.Context, c *cli.Call) error {
		if c.WantsLinstorFormat() || slices.ContainsFunc(replicaOptions, c.Args.Given) {
			return listReplicas(ctx, c)
		}
		return withAPI(listVolumes)(ctx, c)
	}
	return cmd
}

func listVolumes(ctx context.Context, c *cli.Call, api *client.Client) error {
	all, err := api.Volumes.List(ctx, client.Filter("resources", c.Args.List("resources")...))
	if err != nil {
		return err
	}
	slices.SortFunc(all, func(a, b v1.VolumeSummary) int {
		return table.CompareNatural(strings.ToLower(a.Name), strings.ToLower(b.Name))
	})
	if c.Globals.MachineReadable {
		return c.PrintJSON(all)
	}
	t := c.Table().Columns("Volume").RightColumns("Size", "Used", "Replicas").Columns("Health", "InUse", "LastBackup")
	for _, v := range all {
		t.Row(table.Text(v.Name), table.Text(size(v)), table.Text(used(v)),
			table.Text(replicaCount(v)), healthCell(v), table.Text(usage(v)), backupCell(v))
	}
	return t.Render(c.Env.Out)
}

func showCommand() *cli.Command {
	return &cli.Command{
		Name: "show", Short: "Prints a volume with its replicas and devices.", Native: true,
		Args: func(s *args.Spec) { s.Pos("name", nameHelp) },
		Run: func(ctx context.Context, c *cli.Call) error {
			return cli.Fetch(c, cli.Bare, func(api *client.Client, o ...client.Option) (v1.VolumeSummary, error) {
				return api.Volumes.Get(ctx, c.Args.Str("name"), o...)
			}, nil, func(v v1.VolumeSummary) error { return showVolume(c, v) })
		},
	}
}

func showVolume(c *cli.Call, v v1.VolumeSummary) error {
	yesNo := map[bool]string{true: "yes", false: "no"}
	health := c.Paint(string(v.Health), healthCell(v).Color)
	if v.Health != v1.VolumeHealthy {
		health += fmt.Sprintf(" (see '%s explain resource %s')", c.Prog(), v.Name)
	}
	encrypted := "disks (LUKS): " + yesNo[v.Encrypted]
	if v.ReplicationTLS != "" {
		encrypted += "; replication (TLS): " + v.ReplicationTLS
	}
	for _, row := range [][2]string{
		{"Volume", v.Name}, {"Group", v.ResourceGroup}, {"Size", size(v)}, {"Used", used(v)},
		{"Health", health}, {"Replicas", replicaCount(v)}, {"In use", usage(v)},
		{"Encrypted", encrypted}, {"Protected", yesNo[v.Protected]},
		{"Snapshots", strconv.Itoa(v.Snapshots)},
		{"Last backup", strings.TrimSuffix(lastBackup(v)+"; "+v.BackupProblem, "; ")},
	} {
		c.Printf("%-13s%s\n", row[0]+":", row[1])
	}
	t := c.Table().Columns("Node", "StoragePool", "State", "Device")
	for _, r := range sortedReplicas(v) {
		if r.MountProblem != "" {
			c.Printf("%-13s%s (on %s)\n", "Mount:", c.Paint(r.MountProblem, table.Yellow), r.Node)
		}
		t.TextRow(r.Node, r.StoragePool, r.State, strings.Join(r.Devices, "\n"))
	}
	return t.Render(c.Env.Out)
}

func sortedReplicas(v v1.VolumeSummary) []v1.ReplicaSummary {
	return slices.SortedFunc(slices.Values(v.Replicas), func(a, b v1.ReplicaSummary) int {
		return table.CompareNatural(a.Node, b.Node)
	})
}

func size(v v1.VolumeSummary) string {
	if v.Resizing {
		return "growing to " + cli.FormatSize(v.SizeKiB)
	}
	return cli.FormatSize(v.SizeKiB)
}

func used(v v1.VolumeSummary) string {
	if v.UsedKiB == nil {
		return "unknown"
	}
	return cli.FormatSize(*v.UsedKiB)
}

func replicaCount(v v1.VolumeSummary) string {
	return fmt.Sprintf("%d/%d", v.UsableReplicas, v.DesiredReplicas)
}

func healthCell(v v1.VolumeSummary) table.Cell {
	color := table.Yellow
	if v.Health == v1.VolumeHealthy {
		color = table.Green
	}
	if slices.Contains([]v1.VolumeHealth{v1.VolumeDisconnected, v1.VolumeSuspended, v1.VolumeUnavailable}, v.Health) {
		color = table.Red
	}
	return table.Colored(string(v.Health), color)
}

// usage returns the nodes on which a volume is in use. It says "no" only if every node has confirmed that.
func usage(v v1.VolumeSummary) string {
	var nodes []string
	otherwise := "no"
	for _, r := range sortedReplicas(v) {
		switch {
		case r.InUse == nil:
			otherwise = "unknown"
		case *r.InUse:
			nodes = append(nodes, r.Node)
		}
	}
	if len(nodes) == 0 {
		return otherwise
	}
	return strings.Join(nodes, ", ")
}

func lastBackup(v v1.VolumeSummary) string {
	if v.LastBackup == 0 {
		return "none"
	}
	return cli.FormatDate(v.LastBackup)
}

func backupCell(v v1.VolumeSummary) table.Cell {
	if v.BackupProblem != "" {
		return table.Colored(lastBackup(v)+" (problem)", table.Red)
	}
	return table.Text(lastBackup(v))
}
