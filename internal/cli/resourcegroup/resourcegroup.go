// Package resourcegroup implements the commands that manage resource groups and volume groups.
package resourcegroup

import (
	"context"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

// Command returns the resource-group command.
func Command() *cli.Command {
	return &cli.Command{
		Name:    "resource-group",
		Aliases: []string{"rg"},
		Short:   "Manages resource groups, the templates of resources.",
		Sub: []*cli.Command{create(), modify(), remove(), list(), listProperties(), setProperty(),
			drbdOptions(), spawn(),
			queryMaxVolumeSize(), querySizeInfo(), adjust()},
	}
}

func groupArgs(s *args.Spec) {
	s.Opt("-d,--description", "description of the group")
	s.Opt("--peer-slots", "number of peer slots in the DRBD metadata").Range(1, 31)
	cli.DeclareSelectOptions(s, "--place-count", "-l,--layer-list", "--providers,-p")
	s.Pos("name", "name of the group")
}

func create() *cli.Command {
	return &cli.Command{
		Name: "create", Aliases: []string{"c"}, Short: "Creates a resource group.", Args: groupArgs,
		Run: func(ctx context.Context, c *cli.Call) error {
			filter, err := c.SelectFilter("place-count")
			if err != nil {
				return err
			}
			if filter.PlaceCount == nil && filter.AdditionalPlaceCount == nil {
				two := v1.FlexInt(2) // the linstor client's default
				filter.PlaceCount = &two
			}
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.ResourceGroups.Create(ctx, v1.ResourceGroup{
				Name:         c.Args.Str("name"),
				Description:  c.Args.Str("description"),
				SelectFilter: filter,
				PeerSlots:    cli.FlexInt(c, "peer-slots"),
			}, c.Opts()...))
		},
	}
}

func modify() *cli.Command {
	return &cli.Command{
		Name: "modify", Aliases: []string{"m"}, Short: "Changes a resource group.", Args: groupArgs,
		Run: func(ctx context.Context, c *cli.Call) error {
			filter, err := c.SelectFilter("place-count")
			if err != nil {
				return err
			}
			m := v1.ResourceGroupModify{SelectFilter: filter, PeerSlots: cli.FlexInt(c, "peer-slots")}
			if c.Args.Given("description") {
				d := c.Args.Str("description")
				m.Description = &d
			}
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.ResourceGroups.Modify(ctx, c.Args.Str("name"), m, c.Opts()...))
		},
	}
}

func remove() *cli.Command {
	return &cli.Command{
		Name: "delete", Aliases: []string{"d"}, Short: "Removes a resource group.",
		Args: func(s *args.Spec) { s.Pos("name", "name of the group") },
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.ResourceGroups.Delete(ctx, c.Args.Str("name"), c.Opts()...))
		},
	}
}

func adjust() *cli.Command {
	return &cli.Command{
		Name:    "adjust",
		Aliases: []string{"adj"},
		Short:   "Places the missing replicas of the resources in a group, or in all groups.",
		Args: func(s *args.Spec) {
			cli.DeclarePastable(s)
			s.Pos("resource_group_name", "name of the group (default: all groups)").Optional()
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			if name := c.Args.Str("resource_group_name"); name != "" {
				return c.ShowChange(api.ResourceGroups.Adjust(ctx, name, v1.ResourceGroupAdjust{}, c.Opts()...))
			}
			return c.ShowChange(api.ResourceGroups.AdjustAll(ctx, v1.ResourceGroupAdjust{}, c.Opts()...))
		},
	}
}

func modifyProps(ctx context.Context, c *cli.Call, api *client.Client, p cli.PropsPatch) (*client.Reply, error) {
	return api.ResourceGroups.Modify(ctx, c.Args.Str("name"), v1.ResourceGroupModify{
		OverrideProps: p.Override,
		DeleteProps:   p.Delete,
	}, c.Opts()...)
}

func groupPositionals() []cli.Positional {
	return []cli.Positional{cli.Pos("name", "name of the group")}
}

func setProperty() *cli.Command { return cli.SetProperty(groupPositionals(), modifyProps) }

func drbdOptions() *cli.Command {
	return cli.DRBDOptions("drbd-options", "opt", groupPositionals(), cli.AllSections, modifyProps)
}

func listProperties() *cli.Command {
	return cli.ListProperties(groupPositionals(), true,
		func(ctx context.Context, c *cli.Call) (map[string]string, error) {
			name := c.Args.Str("name")
			list, _, err := cli.Read(c, func(api *client.Client, o ...client.Option) ([]v1.ResourceGroup, error) {
				return api.ResourceGroups.List(ctx, append(o, client.Filter("resource_groups", name))...)
			})
			if err != nil {
				return nil, err
			}
			g, err := cli.FindByName(list, "Resource group", name, func(g v1.ResourceGroup) string { return g.Name })
			return g.Props, err
		})
}
