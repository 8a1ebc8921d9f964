package lvm

import (
	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

var _ provider.Releaser = (*Provider)(nil)

// PlanRelease deactivates a volume, which gives up its exclusive lock at lvmlockd.
func (*Provider) PlanRelease(pool provider.Pool, have *provider.Observed) ([]provider.Step, error) {
	b, err := parseBacking(pool)
	if err != nil || have == nil || have.UUID == "" || have.Path == "" {
		return nil, err
	}
	name := b.lv(have.Name)
	if have.Open {
		return nil, apierror.New(v1.FailInUse, "logical volume %s cannot be left to a different node", name).
			Because("something on the node has it open").Fix("Find the user with lsblk /dev/%s and end it.", name)
	}
	return []provider.Step{step(provider.EffectDetach, "deactivate shared volume "+name,
		command("lvchange", "-qq", "--activate", "n", "--select", mark(have.UUID), name))}, nil
}

// lockFault refuses a pool that relies on lvmlockd while its volume group does not use lvmlockd.
func lockFault(p provider.Pool, g volumeGroup) error {
	if p.Props[link.KeyExternalLocking] == "" || attr(g.Attr, 5) == 's' {
		return nil
	}
	return apierror.New(v1.FailStoragePoolConfigurationError, "storage pool %s has no external locking", p.Name).
		Because("volume group %s is not shared, so nothing keeps two nodes from using the same volume", g.Name).
		Fix("Make it with vgcreate --shared or convert it with vgchange --locktype; see lvmlockd(8).").Ref("StorPool", p.Name)
}
