// Package volume implements the commands that manage volumes, and the rules for displaying a volume's state.
package volume

import (
	"context"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

// Command returns the volume command.
func Command() *cli.Command {
	return &cli.Command{
		Name: "volume", Aliases: []string{"v"}, Short: "Manages volumes.",
		Sub: []*cli.Command{create(), list(), showCommand(), resize(), set(), move(), clone(), remove(), undelete(),
			mountCommand(), unmountCommand(), listProperties(), setProperty(),
			imageCommand("import", "Writes a raw image to a volume. Run it on a node that has the resource.",
				"raw image, or - for standard input", "overwrite the volume even if its first MiB contains data"),
			imageCommand("export", "Writes a volume to a raw image. Run it on a node that has the resource.",
				"raw image, or - for standard output", "replace an existing file")},
	}
}

func replicaPositionals() []cli.Positional {
	return []cli.Positional{cli.Pos("node_name", "name of the node"), cli.Pos("resource_name", "name of the resource")}
}

func setProperty() *cli.Command {
	cmd := cli.SetProperty(replicaPositionals(),
		func(ctx context.Context, c *cli.Call, api *client.Client, p cli.PropsPatch) (*client.Reply, error) {
			return api.Resources.ModifyVolume(ctx, c.Args.Str("resource_name"), c.Args.Str("node_name"),
				int32(c.Args.Int("volume_number")),
				v1.VolumeModify{OverrideProps: p.Override, DeleteProps: p.Delete}, c.Opts()...)
		})
	return withVolumeNumberArg(cmd)
}

// withVolumeNumberArg adds the volume number argument after the node and resource names.
func withVolumeNumberArg(cmd *cli.Command) *cli.Command {
	declareArgs := cmd.Args
	cmd.Args = func(s *args.Spec) {
		declareArgs(s)
		cli.InsertVolumeNumber(s, 2, "volume_number")
	}
	return cmd
}

func listProperties() *cli.Command {
	return withVolumeNumberArg(cli.ListProperties(replicaPositionals(), false,
		func(ctx context.Context, c *cli.Call) (map[string]string, error) {
			api, err := c.API()
			if err != nil {
				return nil, err
			}
			node, res := c.Args.Str("node_name"), c.Args.Str("resource_name")
			list, err := api.Resources.View(ctx, client.Filter("nodes", node), client.Filter("resources", res))
			if err != nil {
				return nil, err
			}
			for _, r := range list {
				if !cli.SameName(r.Name, res) || !cli.SameName(r.NodeName, node) {
					continue
				}
				for _, v := range r.Volumes {
					if int64(v.VolumeNumber) == c.Args.Int("volume_number") {
						return v.Props, nil
					}
				}
			}
			return nil, cli.Exitf(cli.ExitNotFound, "Volume %d of resource '%s' on node '%s' not found on controller.",
				c.Args.Int("volume_number"), res, node)
		}))
}
