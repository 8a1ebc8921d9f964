package backup

import (
	"context"
	"maps"

	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

func remove() *cli.Command {
	commonFlags := map[string]string{"cascade": "cascading", "dry-run": "dryrun", "keep-snaps": "keep_snaps"}
	commonFlagsWith := func(extra map[string]string) map[string]string {
		all := maps.Clone(commonFlags)
		maps.Copy(all, extra)
		return all
	}
	return &cli.Command{Name: "delete", Aliases: []string{"d"}, Short: "Deletes backups.", Sub: []*cli.Command{
		deleteCommand("id", "", "Deletes a backup by ID, or all backups with an ID prefix.", func(s *args.Spec) {
			s.Flag("--prefix", "treat the ID as a prefix")
			s.Flag("--when-unused", "delete the backup as soon as no incremental, transfer or lock needs it")
			declareCascadeOptions(s)
			s.Pos("remote", "name of the remote")
			s.Pos("id", "ID of the backup")
		}, func(c *cli.Call) []client.Option {
			key := "id"
			if c.Args.Bool("prefix") {
				key = "id_prefix"
			}
			return queryParams(c, map[string]string{"id": key},
				commonFlagsWith(map[string]string{"when-unused": "when_unused"}))
		}),
		deleteCommand("filter", "f", "Deletes the backups that match a filter.", func(s *args.Spec) {
			s.Opt("-t,--time", "only backups up to this time (yyyyMMdd_HHmmss)")
			s.Opt("-r,--resource", "only backups of this resource")
			s.Opt("-n,--node", "only backups from this node")
			declareCascadeOptions(s)
			s.Pos("remote", "name of the remote")
		}, func(c *cli.Call) []client.Option {
			return queryParams(c, map[string]string{
				"time":     "timestamp",
				"resource": "resource_name",
				"node":     "node_name",
			}, commonFlags)
		}),
		deleteCommand("all", "a", "Deletes all backups on the remote, or all backups of this cluster.",
			func(s *args.Spec) {
				s.Flag("-c,--cluster", "only backups of this cluster")
				declareDryRun(s)
				s.Flag("--keep-snaps,--keep-snapshots", "keep the snapshots of the backups")
				s.Pos("remote", "name of the remote")
			}, func(c *cli.Call) []client.Option {
				if c.Args.Bool("cluster") {
					return queryParams(c, nil, commonFlagsWith(map[string]string{"cluster": "all_local_cluster"}))
				}
				return append(queryParams(c, nil, commonFlags), client.Query("all", "True"))
			}),
		deleteCommand("s3key", "s3", "Deletes one object from the bucket.", func(s *args.Spec) {
			declareDryRun(s)
			s.Pos("remote", "name of the remote")
			s.Pos("s3key", "key of the object")
		}, func(c *cli.Call) []client.Option {
			return queryParams(c, map[string]string{"s3key": "s3key"}, commonFlags)
		}),
	}}
}

// declareDryRun declares the command's own --dry-run option. Unlike the global option, it makes the
// controller respond with messages instead of a plan.
func declareDryRun(s *args.Spec) { s.Flag("--dry-run,--dryrun", "only show what would be deleted") }

func declareCascadeOptions(s *args.Spec) {
	s.Flag("--cascade,--cascading", "also delete the incremental backups that depend on the selected backups")
	declareDryRun(s)
	s.Flag("--keep-snaps,--keep-snapshots", "keep the snapshots of the backups")
}

func deleteCommand(
	name, alias, short string, declare func(*args.Spec), selection func(*cli.Call) []client.Option,
) *cli.Command {
	cmd := &cli.Command{Name: name, Short: short, Args: declare, Run: func(ctx context.Context, c *cli.Call) error {
		api, err := c.API()
		if err != nil {
			return err
		}
		return c.ShowChange(api.Backups.Delete(ctx, c.Args.Str("remote"), c.Opts(selection(c)...)...))
	}}
	if alias != "" {
		cmd.Aliases = []string{alias}
	}
	return cmd
}
