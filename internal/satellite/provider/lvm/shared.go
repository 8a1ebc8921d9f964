package lvm

import (
	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

var _ provider.Releaser = (*Provider)(nil)

// PlanRelease deactivates a volume, which releases its exclusive lvmlockd lock.
func (*Provider) PlanRelease(pool provider.Pool, have *provider.ObservedDevice) ([]provider.Step, error) {
	b, err := parseBacking(pool)
	ownedAndActive := have != nil && have.UUID != "" && have.Path != ""
	if err != nil || !ownedAndActive {
		return nil, err
	}
	name := b.qualifiedName(have.Name)
	if have.Open {
		return nil, apierror.New(v1.FailInUse, "cannot release logical volume %s to another node", name).
			Because("it is open on the node").
			Fix("Run lsblk /dev/%s to find out what is using it, and stop that.", name)
	}
	return []provider.Step{newStep(provider.EffectDetach, "deactivate shared volume "+name,
		command("lvchange", "-qq", "--activate", "n", "--select", selectByUUID(have.UUID), name))}, nil
}

// checkLocking returns an error if a pool relies on lvmlockd but its volume group does not use it.
func checkLocking(p provider.Pool, g volumeGroup) error {
	if p.Props[link.KeyExternalLocking] == "" || attr(g.Attr, 5) == 's' {
		return nil
	}
	return apierror.New(v1.FailStoragePoolConfigurationError, "storage pool %s has no external locking", p.Name).
		Because("volume group %s is not shared, so nothing prevents two nodes from using the same volume", g.Name).
		Fix("Create it with vgcreate --shared, or convert it with vgchange --locktype; see lvmlockd(8).").
		Ref("StorPool", p.Name)
}
