package lvm

import (
	"fmt"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// PlanDelete deactivates the volume, which fails while it is in use, and then removes it. If either step is
// lost in a crash, it is planned again. Neither step wipes the volume, because the space is zeroed when it
// is reused.
//
// lvremove is called with --yes rather than --force. --yes is needed if lvm.conf sets issue_discards. It
// would also confirm the removal of a volume that has become a snapshot origin since the scan, so --select
// excludes such volumes.
func (*Provider) PlanDelete(
	pool provider.Pool, want provider.Volume, have *provider.ObservedDevice,
) ([]provider.Step, error) {
	b, err := parseBacking(pool)
	if err != nil {
		return nil, err
	}
	if have == nil {
		return nil, nil
	}
	if err := validateVolume(pool, b, provider.Volume{Name: want.Name, UUID: want.UUID, SizeKiB: 1}); err != nil {
		return nil, err
	}
	if err := checkOwnership(b, want, have); err != nil {
		return nil, err
	}
	name := b.qualifiedName(want.Name)
	if have.Notes[noteOrigin] != "" {
		return nil, apierror.New(v1.FailInUse, "cannot remove logical volume %s", name).
			Because("it has snapshots, which would be removed with it").
			Fix("Wait for its clones to complete, or remove the snapshots; lvs -S 'origin=%s' %s lists them.",
				want.Name, b.vg)
	}
	if have.Open {
		return nil, apierror.New(v1.FailInUse, "cannot remove logical volume %s", name).
			Because("it is open on the node").
			Fix("Run lsblk /dev/%s to find out what is using it, and stop that.", name)
	}
	if err := checkNotSuspended(b, have); err != nil {
		return nil, err
	}
	var steps []provider.Step
	if have.Path != "" && have.Notes[noteThickSnapshot] == "" {
		steps = append(steps, newStep(provider.EffectDetach, fmt.Sprintf("deactivate volume %s", name),
			command("lvchange", "-qq", "--activate", "n", "--select", selectByUUID(want.UUID), name)))
	}
	if have.Notes[noteVDO] != "" {
		return append(steps, deferRemovalStep(b, want)), nil
	}
	remove := newStep(provider.EffectDestroy, fmt.Sprintf("remove volume %s", name),
		command("lvremove", "--yes", "--select", selectByUUID(want.UUID)+` && lv_role!={"thickorigin"}`, name))
	remove.Destructive = true
	return append(steps, remove), nil
}
