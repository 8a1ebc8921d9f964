// Package storagepool implements the commands that manage storage pools.
package storagepool

import (
	"context"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/cli/move"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
)

const backingPoolProp = "StorDriver/StorPoolName"

// Command returns the storage-pool command.
func Command() *cli.Command {
	return &cli.Command{
		Name: "storage-pool", Aliases: []string{"sp"}, Short: "Manages the storage pools of the nodes.",
		Sub: []*cli.Command{create(), remove(), list(), listProperties(), setProperty(), listDisks(),
			move.Drain(), move.Rebuild()},
	}
}

func create() *cli.Command {
	cmd := &cli.Command{
		Name:    "create",
		Aliases: []string{"c"},
		Short:   "Creates a storage pool on a node's existing storage.",
	}
	for _, k := range capability.Pools(0) {
		if k.Backing.Help != "" && k.Kind != v1.ProviderKindEbsInit { // EBS pools have their own syntax
			cmd.Sub = append(cmd.Sub, createKind(k))
		}
	}
	cmd.Sub = append(cmd.Sub, createDiskless(), createEbs())
	return cmd
}

func createKind(k capability.Pool) *cli.Command {
	return &cli.Command{
		Name: k.CLIName, Short: "Creates a pool of this kind. The last argument is " + k.Backing.Help + ".",
		Args: func(s *args.Spec) {
			s.Opt("--shared-space", "name of the shared space, if other nodes access the same devices")
			s.Flag("--external-locking", "the shared space is locked by an external lock manager")
			s.Pos("node_name", "name of the node")
			s.Pos("name", "name of the new pool")
			s.Pos("driver_pool_name", k.Backing.Help)
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			return sendCreateRequest(ctx, c, v1.StoragePool{
				StoragePoolName:  c.Args.Str("name"),
				ProviderKind:     k.Kind,
				Props:            map[string]string{backingPoolProp: c.Args.Str("driver_pool_name")},
				FreeSpaceMgrName: c.Args.Str("shared-space"),
				ExternalLocking:  c.Args.Bool("external-locking"),
			})
		},
	}
}

func createDiskless() *cli.Command {
	return &cli.Command{
		Name: "diskless", Short: "Creates a pool for diskless resources.",
		Args: func(s *args.Spec) {
			s.Pos("node_name", "name of the node")
			s.Pos("name", "name of the new pool")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			return sendCreateRequest(ctx, c, v1.StoragePool{
				StoragePoolName: c.Args.Str("name"),
				ProviderKind:    v1.ProviderKindDiskless,
			})
		},
	}
}

func createEbs() *cli.Command {
	return &cli.Command{
		Name: "ebs_initiator", Aliases: []string{"ebs_init"}, Short: "Creates a pool on an EBS remote.",
		Args: func(s *args.Spec) {
			s.Pos("node_name", "name of the node")
			s.Pos("name", "name of the new pool")
			s.Pos("ebs_remote_name", "the EBS remote to use")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			return sendCreateRequest(ctx, c, v1.StoragePool{
				StoragePoolName: c.Args.Str("name"),
				ProviderKind:    v1.ProviderKindEbsInit,
				Props:           map[string]string{"StorDriver/EBS/Remote": c.Args.Str("ebs_remote_name")},
			})
		},
	}
}

func sendCreateRequest(ctx context.Context, c *cli.Call, p v1.StoragePool) error {
	api, err := c.API()
	if err != nil {
		return err
	}
	return c.ShowChange(api.StoragePools.Create(ctx, c.Args.Str("node_name"), p, c.Opts()...))
}

func remove() *cli.Command {
	return &cli.Command{
		Name:    "delete",
		Aliases: []string{"d"},
		Short:   "Removes a storage pool from nodes, but keeps the volume group or zpool.",
		Args: func(s *args.Spec) {
			s.Flag("-q,--quiet", "accepted for compatibility; has no effect").Hide()
			s.Pos("node_name", "names of the nodes").OneOrMore()
			s.Pos("name", "name of the pool")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ChangeEach(c.Args.List("node_name"), func(node string) (*client.Reply, error) {
				return api.StoragePools.Delete(ctx, node, c.Args.Str("name"), c.Opts()...)
			})
		},
	}
}

func setProperty() *cli.Command {
	return cli.SetProperty([]cli.Positional{cli.Pos("node_name", "name of the node"),
		cli.Pos("name", "name of the pool")},
		func(ctx context.Context, c *cli.Call, api *client.Client, p cli.PropsPatch) (*client.Reply, error) {
			return api.StoragePools.Modify(ctx, c.Args.Str("node_name"), c.Args.Str("name"),
				v1.StoragePoolDefinitionModify{OverrideProps: p.Override, DeleteProps: p.Delete}, c.Opts()...)
		})
}

func listProperties() *cli.Command {
	return cli.ListProperties([]cli.Positional{cli.Pos("node_name", "name of the node"),
		cli.Pos("storage_pool_name", "name of the pool")}, false,
		func(ctx context.Context, c *cli.Call) (map[string]string, error) {
			api, err := c.API()
			if err != nil {
				return nil, err
			}
			node, name := c.Args.Str("node_name"), c.Args.Str("storage_pool_name")
			list, err := api.StoragePools.View(ctx, client.Filter("nodes", node), client.Filter("storage_pools", name))
			if err != nil {
				return nil, err
			}
			for _, p := range list {
				if cli.SameName(p.NodeName, node) && cli.SameName(p.StoragePoolName, name) {
					return p.Props, nil
				}
			}
			return nil, cli.Exitf(cli.ExitNotFound, "Storage pool '%s' on node '%s' not found on controller.",
				name, node)
		})
}
