package resourcegroup

import (
	"context"
	"fmt"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/cli/table"
)

// VolumeGroupCommand returns the volume-group command.
func VolumeGroupCommand() *cli.Command {
	return &cli.Command{
		Name:    "volume-group",
		Aliases: []string{"vg"},
		Short:   "Manages the volumes of resource groups.",
		Sub: []*cli.Command{createVolume(), removeVolume(), listVolumes(), volumeProperties(), setVolumeProperty(),
			volumeOptions()},
	}
}

func createVolume() *cli.Command {
	return &cli.Command{
		Name: "create", Aliases: []string{"c"}, Short: "Adds a volume to a group.",
		Args: func(s *args.Spec) {
			s.Opt("-n,--vlmnr", "volume number").Range(0, 65534)
			s.Flag("--gross", "sizes refer to the backing storage, including metadata")
			s.Pos("name", "name of the group")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			v := v1.VolumeGroup{VolumeNumber: c.Args.Int32("vlmnr")}
			if c.Args.Bool("gross") {
				v.Flags = []string{"GROSS_SIZE"}
			}
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.ResourceGroups.CreateVolumeGroup(ctx, c.Args.Str("name"), v, c.Opts()...))
		},
	}
}

func removeVolume() *cli.Command {
	return &cli.Command{
		Name: "delete", Aliases: []string{"d"}, Short: "Removes a volume from a group.",
		Args: func(s *args.Spec) {
			s.Pos("name", "name of the group")
			cli.InsertVolumeNumber(s, 1, "volume_nr")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.ResourceGroups.DeleteVolumeGroup(ctx, c.Args.Str("name"), volumeNr(c), c.Opts()...))
		},
	}
}

func volumeNr(c *cli.Call) int32 { return int32(c.Args.Int("volume_nr")) }

func listVolumes() *cli.Command {
	return &cli.Command{
		Name: "list", Aliases: []string{"l"}, Short: "Prints the volumes of a group.",
		Args: func(s *args.Spec) {
			cli.DeclareGroupBy(s, "volumenr", "flags")
			cli.DeclareShowProps(s, "-s,--show-props")
			cli.DeclarePastable(s)
			s.Pos("name", "name of the group")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			return cli.Fetch(c, cli.Wrapped, func(api *client.Client, o ...client.Option) ([]v1.VolumeGroup, error) {
				return api.ResourceGroups.VolumeGroups(ctx, c.Args.Str("name"), o...)
			}, nil, func(list []v1.VolumeGroup) error {
				t := c.Table().Columns("VolumeNr", "Flags")
				c.AddPropColumns(t)
				for _, v := range list {
					nr := ""
					if v.VolumeNumber != nil {
						nr = fmt.Sprint(*v.VolumeNumber)
					}
					t.Row(append([]table.Cell{table.Text(nr), table.Text(strings.Join(v.Flags, ", "))},
						c.PropCells(v.Props)...)...)
				}
				return t.GroupBy(c.Args.List("groupby")...).Render(c.Env.Out)
			})
		},
	}
}

func withVolumeNumberArg(cmd *cli.Command) *cli.Command {
	declareArgs := cmd.Args
	cmd.Args = func(s *args.Spec) {
		declareArgs(s)
		cli.InsertVolumeNumber(s, 1, "volume_nr")
	}
	return cmd
}

func volumeProperties() *cli.Command {
	return withVolumeNumberArg(cli.ListProperties(groupPositionals(), false,
		func(ctx context.Context, c *cli.Call) (map[string]string, error) {
			api, err := c.API()
			if err != nil {
				return nil, err
			}
			list, err := api.ResourceGroups.VolumeGroups(ctx, c.Args.Str("name"))
			if err != nil {
				return nil, err
			}
			for _, v := range list {
				if v.VolumeNumber != nil && *v.VolumeNumber == volumeNr(c) {
					return v.Props, nil
				}
			}
			return nil, cli.Exitf(cli.ExitNotFound, "Volume group %d of resource group '%s' not found on controller.",
				volumeNr(c), c.Args.Str("name"))
		}))
}

func modifyVolumeProps(ctx context.Context, c *cli.Call, api *client.Client, p cli.PropsPatch) (*client.Reply, error) {
	return api.ResourceGroups.ModifyVolumeGroup(ctx, c.Args.Str("name"), volumeNr(c),
		v1.VolumeGroupModify{OverrideProps: p.Override, DeleteProps: p.Delete}, c.Opts()...)
}

func setVolumeProperty() *cli.Command {
	return withVolumeNumberArg(cli.SetProperty(groupPositionals(), modifyVolumeProps))
}

func volumeOptions() *cli.Command {
	return withVolumeNumberArg(cli.DRBDOptions("drbd-options", "opt", groupPositionals(),
		[]cli.Section{cli.SectionDisk}, modifyVolumeProps))
}
