// Package resource implements the commands that manage resources (replicas).
package resource

import (
	"context"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/cli/move"
	"github.com/holdfast-storage/holdfast/internal/cli/volume"
)

// Command returns the resource command.
func Command() *cli.Command {
	return &cli.Command{
		Name: "resource", Aliases: []string{"r"}, Short: "Manages the resources on the nodes.",
		Sub: []*cli.Command{
			create(), makeAvailable(), remove(), list(), involved(), volume.ListCommand("list-volumes", "lv", false),
			unmakeAvailable(), listProperties(),
			setProperty(), peerOptions(), toggleDisk(), activate(), deactivate(), transactional(), move.Resource(),
		},
	}
}

func makeAvailable() *cli.Command {
	return &cli.Command{
		Name:    "make-available",
		Aliases: []string{"mkavail"},
		Short:   "Makes a resource usable on a node, with a diskless replica if that is sufficient.",
		Args: func(s *args.Spec) {
			s.Flag("--diskful", "create a diskful replica")
			s.Flag("--auto-manage-dual-primary", "allow two Primaries until unmake-available, for a live migration")
			s.Opt("-l,--layer-list", "layers to use if a replica has to be created")
			s.Opt("--drbd-tcp-port", "DRBD port to use").Range(1, 65535)
			s.Pos("node_name", "name of the node")
			s.Pos("resource_name", "name of the resource")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			layers, err := c.ParseLayers("layer-list")
			if err != nil {
				return err
			}
			req := v1.ResourceMakeAvailable{
				AutoManageDualPrimary: c.Args.Bool("auto-manage-dual-primary"),
				Diskful:               c.Args.Bool("diskful"),
				LayerList:             layers,
				DRBDTCPPorts:          portsFromArgs(c),
			}
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.Resources.MakeAvailable(ctx, c.Args.Str("resource_name"),
				c.Args.Str("node_name"), req,
				c.Opts()...))
		},
	}
}

func portsFromArgs(c *cli.Call) []int32 {
	if p := c.Args.Int32("drbd-tcp-port"); p != nil {
		return []int32{*p}
	}
	return nil
}

func unmakeAvailable() *cli.Command {
	return &cli.Command{
		Name:  "unmake-available",
		Short: "Ends a node's live migration, and removes its replica if that is diskless.",
		Args: func(s *args.Spec) {
			s.Pos("node_name", "name of the node")
			s.Pos("resource_name", "name of the resource")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.Resources.UnmakeAvailable(ctx, c.Args.Str("resource_name"),
				c.Args.Str("node_name"), c.Opts()...))
		},
	}
}

func remove() *cli.Command {
	return &cli.Command{
		Name: "delete", Aliases: []string{"d"}, Short: "Removes a resource from nodes.",
		Args: func(s *args.Spec) {
			s.Flag("--keep-tiebreaker", "keep the replica as a diskless tiebreaker if one is needed")
			s.Flag("--async", "accepted for compatibility; has no effect").Hide()
			s.Pos("node_name", "names of the nodes").OneOrMore()
			s.Pos("name", "name of the resource")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			opts := c.Opts()
			if c.Args.Bool("keep-tiebreaker") {
				opts = append(opts, client.KeepTieBreaker())
			}
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ChangeEach(c.Args.List("node_name"), func(node string) (*client.Reply, error) {
				return api.Resources.Delete(ctx, c.Args.Str("name"), node, opts...)
			})
		},
	}
}

func listProperties() *cli.Command {
	return cli.ListProperties([]cli.Positional{cli.Pos("node_name", "name of the node"),
		cli.Pos("resource_name", "name of the resource")}, false,
		func(ctx context.Context, c *cli.Call) (map[string]string, error) {
			api, err := c.API()
			if err != nil {
				return nil, err
			}
			node, name := c.Args.Str("node_name"), c.Args.Str("resource_name")
			list, err := api.Resources.View(ctx, client.Filter("nodes", node), client.Filter("resources", name))
			if err != nil {
				return nil, err
			}
			for _, r := range list {
				if cli.SameName(r.Name, name) && cli.SameName(r.NodeName, node) {
					return r.Props, nil
				}
			}
			return nil, cli.Exitf(cli.ExitNotFound, "Resource '%s' on node '%s' not found on controller.", name, node)
		})
}

func setProperty() *cli.Command {
	return cli.SetProperty([]cli.Positional{cli.Pos("node_name", "name of the node"),
		cli.Pos("name", "name of the resource")},
		func(ctx context.Context, c *cli.Call, api *client.Client, p cli.PropsPatch) (*client.Reply, error) {
			return api.Resources.Modify(ctx, c.Args.Str("name"), c.Args.Str("node_name"),
				v1.ResourceModify{OverrideProps: p.Override, DeleteProps: p.Delete}, c.Opts()...)
		})
}

func peerOptions() *cli.Command {
	return cli.DRBDOptions("drbd-peer-options", "popt",
		[]cli.Positional{cli.Pos("node_a", "first node"), cli.Pos("node_b", "second node"),
			cli.Pos("resource_name", "name of the resource")},
		[]cli.Section{cli.SectionPeer, cli.SectionNet},
		func(ctx context.Context, c *cli.Call, api *client.Client, p cli.PropsPatch) (*client.Reply, error) {
			return api.Connections.ModifyResource(ctx, c.Args.Str("resource_name"), c.Args.Str("node_a"),
				c.Args.Str("node_b"),
				v1.ResourceConnectionModify{OverrideProps: p.Override, DeleteProps: p.Delete}, c.Opts()...)
		})
}

func toggleDisk() *cli.Command {
	return &cli.Command{
		Name:    "toggle-disk",
		Aliases: []string{"td"},
		Short:   "Adds or removes the disk of a replica, or migrates it from another node.",
		Args: func(s *args.Spec) {
			s.Opt("--storage-pool,-s", "storage pool for the disk").Exclusive("disk")
			s.Flag("--default-storage-pool,--dflt", "use the default storage pool").Exclusive("disk")
			s.Flag("--diskless,-d", "remove the disk").Exclusive("disk")
			s.Flag("--drbd-client", "remove the disk and the quorum vote").Exclusive("disk")
			s.Opt("--migrate-from", "move the disk from this node").Metavar("MIGRATION_SOURCE")
			s.Flag("--async", "accepted for compatibility; has no effect").Hide()
			s.Pos("node_name", "name of the node")
			s.Pos("name", "name of the resource")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			node, name := c.Args.Str("node_name"), c.Args.Str("name")
			from, pool := c.Args.Str("migrate-from"), c.Args.Str("storage-pool")
			if from != "" && c.Args.Bool("diskless") {
				return cli.Usagef("Error: --diskless and --migrate-from are mutually exclusive")
			}
			api, err := c.API()
			if err != nil {
				return err
			}
			switch {
			case c.Args.Bool("drbd-client"):
				return c.ShowChange(api.Resources.ToggleDisk(ctx, name, node,
					v1.ToggleDiskRequest{Operation: "INTO_DRBD_CLIENT", MigrateFrom: from}, c.Opts()...))
			case from != "":
				return c.ShowChange(api.Resources.MigrateDisk(ctx, name, node, from, pool, c.Opts()...))
			case c.Args.Bool("diskless"):
				return c.ShowChange(api.Resources.ToggleDiskless(ctx, name, node, "", c.Opts()...))
			default:
				return c.ShowChange(api.Resources.ToggleDiskful(ctx, name, node, pool, c.Opts()...))
			}
		},
	}
}

func activate() *cli.Command {
	return activationCommand("activate", "act", "Activates an inactive resource on a node.",
		func(ctx context.Context, api *client.Client, res, node string, o ...client.Option) (*client.Reply, error) {
			return api.Resources.Activate(ctx, res, node, o...)
		})
}

func deactivate() *cli.Command {
	return activationCommand("deactivate", "deact", "Deactivates a resource on a node and keeps its data.",
		func(ctx context.Context, api *client.Client, res, node string, o ...client.Option) (*client.Reply, error) {
			return api.Resources.Deactivate(ctx, res, node, o...)
		})
}

func activationCommand(
	name, alias, short string,
	send func(context.Context, *client.Client, string, string, ...client.Option) (*client.Reply, error),
) *cli.Command {
	return &cli.Command{
		Name: name, Aliases: []string{alias}, Short: short,
		Args: func(s *args.Spec) {
			s.Pos("node_name", "name of the node")
			s.Pos("resource_name", "name of the resource")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(send(ctx, api, c.Args.Str("resource_name"), c.Args.Str("node_name"), c.Opts()...))
		},
	}
}
