// Package snapshot implements the commands that manage snapshots.
package snapshot

import (
	"context"
	"maps"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/cli/operation"
)

// Command returns the snapshot command.
func Command() *cli.Command {
	return &cli.Command{
		Name: "snapshot", Aliases: []string{"s"}, Short: "Manages snapshots.",
		Sub: []*cli.Command{
			create(), createMultiple(), remove(), restore(), rollback(), list(), listProperties(), setProperty(),
			{
				Name:    "volume-definition",
				Aliases: []string{"vd"},
				Short:   "Restores volume definitions from a snapshot.",
				Sub:     []*cli.Command{restoreVolumes()},
			},
			{
				Name:    "resource",
				Aliases: []string{"r"},
				Short:   "Restores resources from a snapshot.",
				Sub:     []*cli.Command{restoreResource()},
			},
		},
	}
}

func create() *cli.Command {
	return &cli.Command{
		Name:    "create",
		Aliases: []string{"c"},
		Short:   "Takes a snapshot of a resource on the given nodes, or on all diskful nodes.",
		Args: func(s *args.Spec) {
			s.Flag("--async", "accepted for compatibility; has no effect").Hide()
			s.Pos("node_name", "names of the nodes").ZeroOrMore()
			s.Pos("resource_definition_name", "name of the resource")
			s.Pos("snapshot_name", "name of the new snapshot")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.Snapshots.Create(ctx, c.Args.Str("resource_definition_name"),
				v1.Snapshot{Name: c.Args.Str("snapshot_name"), Nodes: c.Args.List("node_name")}, c.Opts()...))
		},
	}
}

func createMultiple() *cli.Command {
	return &cli.Command{
		Name:    "create-multiple",
		Aliases: []string{"cm"},
		Short:   "Takes snapshots of several resources at the same point in time.",
		Args: func(s *args.Spec) {
			s.Opt("--node_names,-n", "names of the nodes").ZeroOrMore()
			s.Opt("--resource_names,-r", "names of the resources").OneOrMore().Require()
			s.Pos("snapshot_name", "name of the new snapshots")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			var req v1.CreateMultiSnapshotRequest
			for _, r := range c.Args.List("resource_names") {
				req.Snapshots = append(req.Snapshots, v1.Snapshot{
					Name:         c.Args.Str("snapshot_name"),
					ResourceName: r,
					Nodes:        c.Args.List("node_names"),
				})
			}
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.Snapshots.CreateMulti(ctx, req, c.Opts()...))
		},
	}
}

func snapshotPositionals() []cli.Positional {
	return []cli.Positional{cli.Pos("resource_name", "name of the resource"),
		cli.Pos("snapshot_name", "name of the snapshot")}
}

func remove() *cli.Command {
	return &cli.Command{
		Name: "delete", Aliases: []string{"d"}, Short: "Removes a snapshot.",
		Args: func(s *args.Spec) {
			s.Flag("--delete-empty-resource-definition", "also remove the definition if nothing of it is left")
			s.Opt("-n,--nodes", "only on these nodes").OneOrMore()
			s.Pos("resource_definition_name", "name of the resource")
			s.Pos("snapshot_name", "name of the snapshot")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.Snapshots.Delete(ctx, c.Args.Str("resource_definition_name"),
				c.Args.Str("snapshot_name"),
				c.Opts(client.Filter("nodes", c.Args.List("nodes")...),
					client.DeleteEmptyDefinition(c.Args.Bool("delete-empty-resource-definition")))...))
		},
	}
}

func rollback() *cli.Command {
	return &cli.Command{
		Name:    "rollback",
		Aliases: []string{"rb"},
		Short:   "Rolls a resource back to a snapshot. All data written since the snapshot is lost.",
		Args: func(s *args.Spec) {
			s.Opt("--zfs-rollback-strategy", "has no effect").Choose("rollback", "clone", "dynamic")
			s.Pos("resource_definition_name", "name of the resource")
			s.Pos("snapshot_name", "name of the snapshot")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.Snapshots.Rollback(ctx, c.Args.Str("resource_definition_name"),
				c.Args.Str("snapshot_name"),
				v1.SnapshotRollback{ZfsRollbackStrategy: c.Args.Str("zfs-rollback-strategy")}, c.Opts()...))
		},
	}
}

func restoreArgs(s *args.Spec) {
	s.Opt("--from-resource,--fr", "source resource of the snapshot").Require()
	s.Opt("--from-snapshot,--fs", "name of the snapshot").Require()
	s.Opt("--to-resource,--tr", "resource to restore to").Require()
}

func restoreVolumes() *cli.Command {
	return &cli.Command{
		Name:    "restore",
		Aliases: []string{"rst"},
		Short:   "Recreates the volume definitions that the snapshot recorded.",
		Args:    restoreArgs,
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.Snapshots.RestoreVolumeDefinition(ctx, c.Args.Str("from-resource"),
				c.Args.Str("from-snapshot"),
				v1.SnapshotRestore{ToResource: c.Args.Str("to-resource")}, c.Opts()...))
		},
	}
}

func restoreResource() *cli.Command {
	return &cli.Command{
		Name: "restore", Aliases: []string{"rst"}, Short: "Creates resources with the data of the snapshot.",
		Args: func(s *args.Spec) {
			restoreArgs(s)
			s.Opt("--storpool-rename", "storage pool renames as old=new pairs").ZeroOrMore()
			s.Flag("--create", "create the resource definition, in the group of the source")
			s.Flag("--no-wait", "do not wait until the data has been copied")
			s.Pos("node_name", "nodes of the new replicas; the default is the nodes of the snapshot").ZeroOrMore()
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			pools, err := ParseRenames(c.Args.List("storpool-rename"), "--storpool-rename")
			if err != nil {
				return err
			}
			api, err := c.API()
			if err != nil {
				return err
			}
			reply, err := api.Snapshots.RestoreResource(ctx, c.Args.Str("from-resource"),
				c.Args.Str("from-snapshot"),
				v1.SnapshotRestore{
					ToResource:       c.Args.Str("to-resource"),
					Nodes:            c.Args.List("node_name"),
					StorPoolRename:   pools,
					CreateDefinition: c.Args.Bool("create"),
				}, c.Opts()...)
			if shown := c.ShowChange(reply, err); err != nil || shown != nil || c.Args.Bool("no-wait") {
				return shown
			}
			_, err = operation.AwaitCopy(ctx, c, reply.RCs)
			return err
		},
	}
}

// ParseRenames parses old=new arguments. The backup commands also use it.
func ParseRenames(list []string, option string) (map[string]string, error) {
	if len(list) == 0 {
		return nil, nil
	}
	out := map[string]string{}
	for _, p := range list {
		old, renamed, ok := strings.Cut(p, "=")
		if !ok || old == "" || renamed == "" {
			return nil, cli.Usagef("Error: %s: '%s' is not an old=new pair", option, p)
		}
		out[old] = renamed
	}
	return out, nil
}

func setProperty() *cli.Command {
	return cli.SetProperty(snapshotPositionals(),
		func(ctx context.Context, c *cli.Call, api *client.Client, p cli.PropsPatch) (*client.Reply, error) {
			return api.Snapshots.Modify(ctx, c.Args.Str("resource_name"), c.Args.Str("snapshot_name"),
				v1.SnapshotModify{OverrideProps: p.Override, DeleteProps: p.Delete}, c.Opts()...)
		})
}

func listProperties() *cli.Command {
	return cli.ListProperties(snapshotPositionals(), false,
		func(ctx context.Context, c *cli.Call) (map[string]string, error) {
			api, err := c.API()
			if err != nil {
				return nil, err
			}
			res, name := c.Args.Str("resource_name"), c.Args.Str("snapshot_name")
			list, err := api.Snapshots.View(ctx, client.Filter("resources", res))
			if err != nil {
				return nil, err
			}
			for _, s := range list {
				if cli.SameName(s.ResourceName, res) && cli.SameName(s.Name, name) {
					props := maps.Clone(s.ResourceDefinitionProps)
					if props == nil {
						props = map[string]string{}
					}
					maps.Copy(props, s.Props)
					maps.Copy(props, s.SnapshotDefinitionProps)
					return props, nil
				}
			}
			return nil, cli.Exitf(cli.ExitNotFound, "Snapshot '%s' of resource '%s' not found on controller.",
				name, res)
		})
}
