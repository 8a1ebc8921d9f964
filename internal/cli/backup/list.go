package backup

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/cli/snapshot"
	"github.com/holdfast-storage/holdfast/internal/cli/table"
)

func list() *cli.Command {
	return &cli.Command{
		Name: "list", Aliases: []string{"l"}, Short: "Prints the backups on a remote.",
		Args: func(s *args.Spec) {
			s.Opt("-r,--resource", "only backups of this resource")
			s.Opt("-s,--snapshot", "only backups of this snapshot")
			s.Flag("-o,--others", "list the files on the remote that are not backups")
			s.Flag("-i,--show-id", "add a column with the backup ID")
			s.Flag("--details",
				"add columns with the consistency, the key, the lock, and the resource's UUID and group")
			cli.DeclarePastable(s)
			s.Pos("remote_name", "name of the remote")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			return cli.Fetch(c, cli.Bare, func(api *client.Client, o ...client.Option) (v1.BackupList, error) {
				return api.Backups.List(ctx, c.Args.Str("remote_name"),
					append(o, queryParams(c, map[string]string{
						"resource": "rsc_name",
						"snapshot": "snap_name",
					}, nil)...)...)
			}, nil, func(l v1.BackupList) error { return show(c, l) })
		},
	}
}

func show(c *cli.Call, l v1.BackupList) error {
	if c.Args.Bool("others") {
		t := c.Table().Columns("S3_Key")
		if l.Other != nil {
			for _, f := range l.Other.Files {
				t.TextRow(f)
			}
		}
		return t.Render(c.Env.Out)
	}
	showIDs := c.Args.Bool("show-id")
	t := c.Table().Columns("Resource", "Snapshot", "Finished_at", "Based_On", "Status")
	if showIDs {
		t.Columns("Backup_Name(ID)")
	}
	if c.Args.Bool("details") {
		t.Columns("Consistency", "Key", "Locked_until", "Resource_UUID", "Resource_group")
	}
	hasClaim := func(b v1.Backup) bool { return b.OriginClaim != "" }
	showClaims := c.Args.Bool("details") && slices.ContainsFunc(slices.Collect(maps.Values(l.Linstor)), hasClaim)
	if showClaims {
		t.Columns("Claim")
	}
	for _, key := range slices.Sorted(maps.Keys(l.Linstor)) {
		b := l.Linstor[key]
		st := table.Colored("Not restorable", table.Red)
		switch {
		case b.Shipping:
			st = table.Colored("Shipping"+formatProgress(b.Progress), table.Yellow)
		case b.Released:
			st = table.Colored("Released, kept: "+cmp.Or(strings.Join(b.KeptFor, ", "), "being deleted"), table.Yellow)
		case b.Restorable && b.Suspect:
			st = table.Colored("Suspect: "+b.FailMessages, table.Yellow)
		case b.Restorable && b.FailMessages != "":
			st = table.Colored("Damaged: "+b.FailMessages, table.Red)
		case b.Restorable:
			st = successCell(b)
		case b.FailMessages != "":
			st = table.Colored("Not restorable: "+b.FailMessages, table.Red)
		}
		cells := []table.Cell{table.Text(b.OriginRsc), table.Text(b.OriginSnap),
			table.Text(cli.FormatDate(b.FinishedTimestamp)),
			table.Text(strings.TrimSuffix(b.BasedOnID, ".meta")), st}
		if showIDs {
			cells = append(cells, table.Text(b.ID))
		}
		if c.Args.Bool("details") {
			cells = append(cells, table.Text(cmp.Or(string(b.Consistency), "unknown")),
				table.Text(fmt.Sprintf("%.12s", b.KeyID)), table.Text(cli.FormatDate(b.LockedUntil)),
				table.Text(b.OriginUUID), table.Text(b.OriginGroup))
		}
		if showClaims {
			cells = append(cells, table.Text(b.OriginClaim))
		}
		t.Row(cells...)
	}
	return t.Render(c.Env.Out)
}

// formatProgress formats the progress and the remaining time of a transfer.
func formatProgress(p *v1.BackupProgress) string {
	if p == nil {
		return ""
	}
	out := fmt.Sprintf(" %d %%, %s/s", p.Percent, cli.FormatSize(p.RateKiB))
	if p.RemainingMS > 0 {
		out += ", " + formatDuration(p.RemainingMS) + " left"
	}
	return out
}

func formatDuration(ms int64) string {
	return (time.Duration(ms) * time.Millisecond).Round(time.Second).String()
}

// successCell returns the status of a complete backup, including its last verification and its age.
func successCell(b v1.Backup) table.Cell {
	text := "Success"
	if p := b.Verification; p != nil {
		if p.Problem != "" {
			return table.Colored("Verification failed: "+p.Problem, table.Red)
		}
		text += ", " + verificationText(p)
	}
	if b.AgeMS > 0 {
		text += ", newest, age " + formatDuration(b.AgeMS)
	}
	if b.Progress != nil {
		text += ", " + b.Progress.Kind + formatProgress(b.Progress)
	}
	if b.Unreplicated {
		text += ", disk of " + b.OriginNode
	}
	if len(b.FailedRestores) > 0 {
		return table.Colored(text+"; restore failed "+strings.Join(b.FailedRestores, "; "), table.Yellow)
	}
	return table.Colored(text, table.Lime)
}

func verificationText(p *v1.BackupVerification) string {
	method, checked := "verified", ""
	if p.Restored {
		method = "restore-tested"
	}
	if p.FileSystem != "" {
		checked = ", " + p.FileSystem + " checked"
	}
	if p.ContentMatches {
		checked += ", content matches"
	}
	return fmt.Sprintf("%s %s (%s in %s%s)",
		method, cli.FormatDate(p.Timestamp), cli.FormatSize(p.SizeKiB), formatDuration(p.DurationMS), checked)
}

// queryParams converts command-line options to query parameters. valueOptions and flags map option keys to
// parameter names. An option is sent with its value, and a flag as "True".
func queryParams(c *cli.Call, valueOptions, flags map[string]string) []client.Option {
	var opts []client.Option
	for dest, key := range valueOptions {
		if v := c.Args.Str(dest); v != "" {
			opts = append(opts, client.Query(key, v))
		}
	}
	for dest, key := range flags {
		if c.Args.Bool(dest) {
			opts = append(opts, client.Query(key, "True"))
		}
	}
	return opts
}

func queue() *cli.Command {
	return &cli.Command{Name: "queue", Aliases: []string{"q"}, Short: "Shows queued shipments.", Sub: []*cli.Command{{
		Name: "list", Aliases: []string{"l"}, Short: "Prints the queued shipments.",
		Args: func(s *args.Spec) {
			s.Opt("-n,--nodes", "only shipments from these nodes").ZeroOrMore()
			s.Opt("-s,--snaps,--snapshots", "only shipments of these snapshots").ZeroOrMore()
			s.Opt("--rscs,--resources", "only shipments of these resources").ZeroOrMore()
			s.Opt("--remotes", "only shipments to these remotes").ZeroOrMore()
			s.Flag("--show-reason", "add a column with the reason why each shipment is waiting")
			s.Flag("--snap-to-node,--stn,--s2n", "print the nodes per snapshot")
			cli.DeclarePastable(s)
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			return cli.Fetch(c, cli.Bare, func(api *client.Client, o ...client.Option) (v1.BackupQueues, error) {
				o = append(o, client.Filter("nodes", c.Args.List("nodes")...),
					client.Filter("snapshots", c.Args.List("snaps")...),
					client.Filter("resources", c.Args.List("rscs")...),
					client.Filter("remotes", c.Args.List("remotes")...))
				return api.Backups.Queue(ctx,
					append(o, queryParams(c, nil, map[string]string{"snap-to-node": "snap_to_node"})...)...)
			}, nil, func(q v1.BackupQueues) error { return showQueue(c, q) })
		},
	}}}
}

func showQueue(c *cli.Call, q v1.BackupQueues) error {
	columns := []string{"Resource", "Snapshot", "Remote", "Based_On", "Created_at", "Preferred_Node"}
	if c.Args.Bool("show-reason") {
		columns = append(columns, "Reason")
	}
	snapshotCells := func(s v1.SnapQueue) []string {
		return []string{s.ResourceName, s.SnapshotName, s.RemoteName, strings.TrimSuffix(s.BasedOn, ".meta"),
			cli.FormatDate(s.StartTimestamp), s.PrefNode, s.Reason}[:len(columns)]
	}
	if c.Args.Bool("snap-to-node") {
		t := c.Table().Columns(append(columns, "Node")...)
		for _, s := range q.SnapQueues {
			for _, n := range s.Queue {
				t.TextRow(append(snapshotCells(s), n.NodeName)...)
			}
		}
		return t.Render(c.Env.Out)
	}
	t := c.Table().Columns(append([]string{"Node"}, columns...)...)
	for _, n := range q.NodeQueues {
		for _, s := range n.Queue {
			t.TextRow(append([]string{n.NodeName}, snapshotCells(s)...)...)
		}
	}
	return t.Render(c.Env.Out)
}

func info() *cli.Command {
	return &cli.Command{
		Name:    "info",
		Aliases: []string{"i"},
		Short:   "Prints the download size of a backup and whether it fits into the target pools.",
		Args: func(s *args.Spec) {
			s.Opt("-r,--resource", "source resource of the backup")
			s.Opt("-s,--snapshot", "source snapshot of the backup")
			s.Opt("--id", "ID of the backup")
			s.Opt("-n,--target_node", "node to restore to")
			s.Opt("--storpool-rename", "storage pool renames as old=new pairs").ZeroOrMore()
			cli.DeclarePastable(s)
			s.Pos("remote", "name of the remote")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			pools, err := snapshot.ParseRenames(c.Args.List("storpool-rename"), "--storpool-rename")
			if err != nil {
				return err
			}
			return cli.Fetch(c, cli.Bare, func(api *client.Client, o ...client.Option) (v1.BackupInfo, error) {
				return api.Backups.Info(ctx, c.Args.Str("remote"), v1.BackupInfoRequest{
					SrcRscName:  c.Args.Str("resource"),
					SrcSnapName: c.Args.Str("snapshot"),
					LastBackup:  c.Args.Str("id"),
					StorPoolMap: pools,
					NodeName:    c.Args.Str("target_node"),
				}, o...)
			}, nil, func(b v1.BackupInfo) error {
				if c.Globals.Curl {
					return nil
				}
				return showInfo(c, b)
			})
		},
	}
}

func showInfo(c *cli.Call, b v1.BackupInfo) error {
	t := c.Table().Columns("Resource", "Snapshot", "Full_Backup", "Latest_Backup", "Backup_Count", "Download_Size",
		"Allocated_Size")
	t.TextRow(b.Rsc, b.Snap, b.Full, b.Latest, fmt.Sprint(b.Count), cli.FormatSize(b.DlSizeKiB),
		cli.FormatSize(b.AllocSizeKiB))
	if err := t.Render(c.Env.Out); err != nil {
		return err
	}
	hasTargetNode := c.Args.Str("target_node") != ""
	t = c.Table().Columns("Origin_StorPool_(Type)")
	if hasTargetNode {
		t.Columns("Target_Pool", "Remaining_Free_Space")
	}
	t.Columns("Volume_to_Download", "Type", "Download_Size", "Allocated_Size", "Usable_Size")
	for _, p := range b.Storpools {
		for i, v := range p.Vlms {
			cells := []table.Cell{{}}
			if i == 0 {
				cells[0] = table.Text(fmt.Sprintf("%s (%s)", p.Name, p.ProviderKind))
			}
			if hasTargetNode {
				cells = append(cells, targetPoolCells(p, i)...)
			}
			t.Row(append(cells, table.Text(v.Name), table.Text(string(v.LayerType)),
				table.Text(cli.FormatSize(v.DlSizeKiB)),
				optionalSize(v.AllocSizeKiB), optionalSize(v.UsableSizeKiB))...)
		}
	}
	return t.Render(c.Env.Out)
}

// optionalSize formats a size, or returns "-" if the size is unknown, as it is for the older backups of a
// chain.
func optionalSize(sizeKiB int64) table.Cell {
	if sizeKiB == 0 {
		return table.Text("-")
	}
	return table.Text(cli.FormatSize(sizeKiB))
}

func targetPoolCells(p v1.BackupInfoStorPool, row int) []table.Cell {
	if row > 0 {
		return make([]table.Cell, 2)
	}
	cell := table.Text(cli.FormatSize(p.RemainingSpaceKiB))
	if p.RemainingSpaceKiB < 0 {
		cell = table.Colored("-"+cli.FormatSize(-p.RemainingSpaceKiB), table.Red)
	}
	return []table.Cell{table.Text(p.TargetName), cell}
}
