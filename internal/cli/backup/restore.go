package backup

import (
	"context"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/cli/operation"
	"github.com/holdfast-storage/holdfast/internal/cli/snapshot"
)

func restore() *cli.Command {
	return &cli.Command{
		Name: "restore", Aliases: []string{"rst"}, Short: "Creates a resource from a backup, or many with --all.",
		Args: func(s *args.Spec) {
			s.Opt("-r,--resource", "source resource of the backup")
			s.Opt("-s,--snapshot", "source snapshot of the backup")
			s.Opt("--id", "ID of the backup")
			s.Opt("--passphrase", "passphrase of the source cluster; prompted for if no value is given").
				Optional().Secret()
			targetArgs(s)
			s.Flag("--all", "restore every resource that does not exist, under its original name")
			s.Opt("--match", "with --all: only resources whose name matches a pattern, such as 'db-*'").OneOrMore()
			s.Opt("--groups", "with --all: only resources of these resource groups").OneOrMore()
			s.Opt("--before", "with --all: ignore backups with data newer than this, such as 2026-12-24T18:00:00Z")
			operation.DeclareWait(s)
			s.Pos("remote", "name of the remote")
			s.Pos("target_node", "node to restore to; omitted with --all").Optional()
			s.Pos("target_resource", "name of the new resource; omitted with --all").Optional()
		},
		Run: runRestore,
	}
}

// restoreUsageProblem describes arguments that do not fit together, or returns "".
func restoreUsageProblem(c *cli.Call) string {
	single := []string{"resource", "snapshot", "id", "download-only", "force-restore", "force-move-resource-group"}
	switch i := slices.IndexFunc(single, c.Args.Given); {
	case c.Args.Bool("all") && i >= 0:
		return "--all excludes --" + single[i] + "; its filters are --match, --groups and --before"
	case c.Args.Bool("all") && c.Args.Str("target_node") != "":
		return "--all chooses the nodes and the names; pass only the remote"
	case c.Args.Bool("all"): // needs no further arguments
	case slices.ContainsFunc([]string{"match", "groups", "before"}, c.Args.Given):
		return "--match, --groups and --before require --all"
	case c.Args.Str("target_resource") == "":
		return "the following arguments are required: target_node, target_resource"
	case c.Args.Str("resource") == "" && c.Args.Str("id") == "":
		return "--resource or --id is required"
	}
	return ""
}

func runRestore(ctx context.Context, c *cli.Call) error {
	pools, err := snapshot.ParseRenames(c.Args.List("storpool-rename"), "--storpool-rename")
	if err != nil {
		return err
	}
	if problem := restoreUsageProblem(c); problem != "" {
		return cli.Usagef("%s backup restore: error: %s", c.Prog(), problem)
	}
	secret, _, err := c.Secret("passphrase", "Passphrase: ")
	if err != nil {
		return err
	}
	api, err := c.API()
	if err != nil {
		return err
	}
	if c.Args.Bool("all") {
		reply, err := api.Backups.RestoreAll(ctx, c.Args.Str("remote"), v1.BackupRestoreAll{
			Resources: c.Args.List("match"), ResourceGroups: c.Args.List("groups"), Before: c.Args.Str("before"),
			StorPoolMap: pools, Passphrase: secret, DstRscGrp: c.Args.Str("target-resource-group"),
		}, c.Opts()...)
		return operation.ShowStarted(ctx, c, reply, err)
	}
	reply, err := api.Backups.Restore(ctx, c.Args.Str("remote"), v1.BackupRestore{
		SrcRscName:    c.Args.Str("resource"),
		SrcSnapName:   c.Args.Str("snapshot"),
		LastBackup:    c.Args.Str("id"),
		StorPoolMap:   pools,
		TargetRscName: c.Args.Str("target_resource"),
		Passphrase:    secret,
		NodeName:      c.Args.Str("target_node"),
		DownloadOnly:  c.Args.Bool("download-only"),
		ForceRestore:  c.Args.Bool("force-restore"),
		DstRscGrp:     c.Args.Str("target-resource-group"),
		ForceMvRscGrp: c.Args.Bool("force-move-resource-group"),
	}, c.Opts()...)
	return operation.ShowStarted(ctx, c, reply, err)
}
