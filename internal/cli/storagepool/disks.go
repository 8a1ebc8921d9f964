package storagepool

import (
	"cmp"
	"context"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
)

func listDisks() *cli.Command {
	return &cli.Command{
		Name: "list-disks", Short: "Prints the SMART health of the disks of all storage pools.",
		Args: func(s *args.Spec) { cli.DeclarePastable(s) },
		Run: func(ctx context.Context, c *cli.Call) error {
			return cli.Fetch(c, cli.Bare, func(api *client.Client, o ...client.Option) ([]v1.StoragePool, error) {
				return api.StoragePools.View(ctx, o...)
			}, nil, func(pools []v1.StoragePool) error { return showDisks(c, pools) })
		},
	}
}

func showDisks(c *cli.Call, pools []v1.StoragePool) error {
	t := c.Table().Columns("Node", "StoragePool", "Device", "Model", "Serial", "Health", "Reason")
	for _, p := range pools {
		for _, rc := range p.Reports {
			p.Disks = append(p.Disks, v1.DiskHealth{State: v1.DiskUnknown, Reason: cmp.Or(rc.Cause, rc.Message)})
		}
		if len(p.Disks) == 0 && !capability.Of(p.ProviderKind).Has(capability.Diskless) {
			p.Disks = []v1.DiskHealth{{State: v1.DiskUnknown, Reason: "not checked yet, or smartctl is not installed"}}
		}
		for _, d := range p.Disks {
			t.TextRow(p.NodeName, p.StoragePoolName, d.Device, d.Model, d.Serial, d.State, d.Reason)
		}
	}
	return t.Render(c.Env.Out)
}
