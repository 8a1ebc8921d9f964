package storagepool

import (
	"context"
	"strconv"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/cli/table"
)

// OrphanCommand returns the orphan command.
func OrphanCommand() *cli.Command {
	return &cli.Command{
		Name: "orphan", Short: "Lists and imports the volumes in storage pools that belong to no replica.",
		Sub: []*cli.Command{listOrphans(), importOrphan()},
	}
}

func listOrphans() *cli.Command {
	return &cli.Command{
		Name: "list", Aliases: []string{"l"}, Short: "Prints the orphans.",
		Args: func(s *args.Spec) {
			s.Opt("-s,--storage-pools", "only in these pools").OneOrMore()
			s.Opt("-n,--nodes", "only on these nodes").OneOrMore()
			cli.DeclarePastable(s)
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			return cli.Fetch(c, cli.Bare, func(api *client.Client, o ...client.Option) ([]v1.Orphan, error) {
				return api.StoragePools.Orphans(ctx, append(o, client.Filter("nodes", c.Args.List("nodes")...),
					client.Filter("storage_pools", c.Args.List("storage-pools")...))...)
			}, nil, func(list []v1.Orphan) error { return showOrphans(c, list) })
		},
	}
}

func showOrphans(c *cli.Call, list []v1.Orphan) error {
	yesNo := map[bool]string{true: "yes", false: "no"}
	t := c.Table().Columns("Node", "StoragePool", "Resource").RightColumns("VolNr", "Size").Columns("Tagged", "InUse")
	for _, o := range list {
		t.Row(table.Text(o.NodeName), table.Text(o.StoragePoolName), table.Text(o.ResourceName),
			table.Text(strconv.Itoa(int(o.VolumeNumber))), table.Text(cli.FormatSize(o.SizeKiB)),
			table.Text(yesNo[o.Tagged]), table.Text(yesNo[o.InUse]))
	}
	return t.Render(c.Env.Out)
}

func importOrphan() *cli.Command {
	return &cli.Command{
		Name: "import", Short: "Creates a resource with one replica and no DRBD layer from orphans, with their data.",
		Args: func(s *args.Spec) {
			s.Opt("--resource-group", "resource group of the new resource")
			s.Pos("node_name", "name of the node")
			s.Pos("storage_pool_name", "name of the pool")
			s.Pos("orphan_name", "resource name that 'orphan list' shows")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.StoragePools.ImportOrphan(ctx, c.Args.Str("node_name"),
				c.Args.Str("storage_pool_name"), c.Args.Str("orphan_name"),
				v1.OrphanImport{ResourceGroup: c.Args.Str("resource-group")}, c.Opts()...))
		},
	}
}
