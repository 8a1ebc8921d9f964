// Package physicalstorage implements the commands that list unused block devices and create pools from them.
package physicalstorage

import (
	"context"
	"maps"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/cli/table"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
)

// Command returns the physical-storage command.
func Command() *cli.Command {
	return &cli.Command{
		Name:    "physical-storage",
		Aliases: []string{"ps"},
		Short:   "Lists unused devices and creates pools from them.",
		Sub:     []*cli.Command{list(), createPool()},
	}
}

func list() *cli.Command {
	return &cli.Command{
		Name: "list", Aliases: []string{"l"}, Short: "Prints the unused devices of all nodes.",
		Args: cli.DeclarePastable,
		Run: func(ctx context.Context, c *cli.Call) error {
			return cli.Fetch(c, cli.Wrapped,
				func(api *client.Client, o ...client.Option) ([]v1.PhysicalStorage, error) {
					return api.PhysicalStorage.List(ctx, o...)
				}, nil, func(list []v1.PhysicalStorage) error {
					t := c.Table().Columns("Size", "Rotational", "Nodes")
					for _, p := range list {
						rotational := "False"
						if p.Rotational {
							rotational = "True"
						}
						t.TextRow(cli.FormatSize(p.Size/1024), rotational, nodesText(p.Nodes))
					}
					return t.Render(c.Env.Out)
				})
		},
	}
}

func nodesText(nodes map[string][]v1.PhysicalStorageDevice) string {
	var lines []string
	for _, node := range slices.SortedFunc(maps.Keys(nodes), table.CompareNatural) {
		var devices []string
		for _, d := range nodes[node] {
			text := d.Device
			var ids []string
			for _, id := range []string{d.Serial, d.WWN} {
				if id != "" {
					ids = append(ids, id)
				}
			}
			if len(ids) > 0 {
				text += "(" + strings.Join(ids, ",") + ")"
			}
			devices = append(devices, text)
		}
		lines = append(lines, node+"["+strings.Join(devices, ",")+"]")
	}
	return strings.Join(lines, "\n")
}

func createPool() *cli.Command {
	return &cli.Command{
		Name:    "create-device-pool",
		Aliases: []string{"cdp"},
		Short:   "Creates a volume group or zpool from devices, and optionally a storage pool on it.",
		Args: func(s *args.Spec) {
			s.Opt("--pool-name", "name of the volume group or zpool").Require()
			s.Opt("--raid-level", "redundancy across the devices of an LVM pool").
				Choose("JBOD", "RAID1", "RAID5", "RAID6", "RAID10").IgnoreCase()
			s.Flag("--vdo-enable", "compress and deduplicate with VDO")
			s.Opt("--vdo-logical-size", "logical size of the VDO device, in KiB unless a unit is given")
			s.Opt("--vdo-slab-size", "slab size of the VDO device, in KiB unless a unit is given")
			s.Opt("--storage-pool", "also create a storage pool with this name")
			s.Flag("--sed", "use the drives' built-in encryption")
			s.Opt("--pv-create-arguments", "additional arguments for pvcreate").ZeroOrMore()
			s.Opt("--vg-create-arguments", "additional arguments for vgcreate").ZeroOrMore()
			s.Opt("--lv-create-arguments", "additional arguments for lvcreate").ZeroOrMore()
			s.Opt("--zpool-create-arguments", "additional arguments for zpool create").ZeroOrMore()
			s.Pos("provider_kind", "kind of the pool").Choose(providerNames()...).IgnoreCase()
			s.Pos("node_name", "name of the node")
			s.Pos("device_paths", "devices to use; their content is lost").OneOrMore()
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			req, err := requestFromArgs(c)
			if err != nil {
				return err
			}
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.PhysicalStorage.Create(ctx, c.Args.Str("node_name"), req, c.Opts()...))
		},
	}
}

// providerNames returns the kinds of pools that can be created from devices.
func providerNames() []string {
	var out []string
	for _, k := range capability.Pools(capability.CreatableOnDevices) {
		out = append(out, k.CLIName)
	}
	return out
}

func requestFromArgs(c *cli.Call) (v1.PhysicalStorageCreate, error) {
	req := v1.PhysicalStorageCreate{
		ProviderKind:         capability.ByCLIName(c.Args.Str("provider_kind")).Kind,
		DevicePaths:          c.Args.List("device_paths"),
		PoolName:             c.Args.Str("pool-name"),
		RaidLevel:            c.Args.Str("raid-level"),
		VDOEnable:            c.Args.Bool("vdo-enable"),
		Sed:                  c.Args.Bool("sed"),
		PVCreateArguments:    c.Args.List("pv-create-arguments"),
		VGCreateArguments:    c.Args.List("vg-create-arguments"),
		LVCreateArguments:    c.Args.List("lv-create-arguments"),
		ZpoolCreateArguments: c.Args.List("zpool-create-arguments"),
	}
	for dest, dst := range map[string]*int64{
		"vdo-logical-size": &req.VDOLogicalSizeKiB,
		"vdo-slab-size":    &req.VDOSlabSizeKiB,
	} {
		if text := c.Args.Str(dest); text != "" {
			size, err := cli.ParseSize(text, "KiB")
			if err != nil {
				return req, cli.Usagef("Error: --%s: %s", dest, err)
			}
			*dst = size
		}
	}
	if name := c.Args.Str("storage-pool"); name != "" {
		req.WithStoragePool = &v1.PhysicalStorageStoragePoolCreate{Name: name}
	}
	return req, nil
}
