package lvm

import (
	"fmt"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

var _ provider.IncrementalReceiver = (*Provider)(nil)

// PlanRead activates a snapshot only while it is read, so that it is not visible on the node at other times.
func (*Provider) PlanRead(
	pool provider.Pool, snap provider.Volume, have *provider.ObservedDevice,
) (provider.Access, error) {
	b, err := parseBacking(pool)
	if err != nil {
		return provider.Access{}, err
	}
	if have == nil {
		return provider.Access{}, apierror.New(v1.FailNotFoundSnapshot, "cannot read logical volume %s",
			b.qualifiedName(snap.Name)).
			Because("it does not exist").Fix("Take a new snapshot.")
	}
	if err := checkOwnership(b, snap, have); err != nil {
		return provider.Access{}, err
	}
	if have.Notes[noteThickSnapshot] != "" {
		return provider.Access{Path: "/dev/" + b.qualifiedName(snap.Name)}, nil
	}
	return provider.Access{
		Path:  "/dev/" + b.qualifiedName(snap.Name),
		Open:  []provider.Step{activateStep(b, snap)},
		Close: []provider.Step{deactivateStep(b, snap)},
	}, nil
}

func deactivateStep(b backing, v provider.Volume) provider.Step {
	return newStep(provider.EffectDetach, fmt.Sprintf("deactivate volume %s", b.qualifiedName(v.Name)),
		command("lvchange", "-qq", "--activate", "n", "--select", selectByUUID(v.UUID), b.qualifiedName(v.Name)))
}

// PlanReceive creates a thin volume, which reads as zeros. After the transfer it is left like a snapshot:
// inactive, with the activation skip flag set.
func (p *Provider) PlanReceive(
	pool provider.Pool, state provider.PoolState, snap provider.Volume, have *provider.ObservedDevice,
) (provider.Access, error) {
	b, err := parseBacking(pool)
	if err != nil {
		return provider.Access{}, err
	}
	if pool.Kind != v1.ProviderKindLvmThin {
		return provider.Access{}, apierror.New(v1.FailSnapshotsNotSupported, "storage pool %s cannot receive backups",
			pool.Name).
			Because("its volumes are thick provisioned").Fix("Use a pool of kind LVM_THIN.").Ref("StorPool", pool.Name)
	}
	steps, err := p.Plan(pool, state, snap, have)
	if err != nil {
		return provider.Access{}, err
	}
	return receiveAccess(b, state, snap, steps), nil
}

// PlanReceiveIncremental creates a thin volume that shares the blocks of an earlier snapshot.
func (p *Provider) PlanReceiveIncremental(
	pool provider.Pool, state provider.PoolState, snap provider.Volume, have *provider.ObservedDevice,
	base provider.Volume,
	haveBase *provider.ObservedDevice,
) (provider.Access, error) {
	if have != nil {
		return p.PlanReceive(pool, state, snap, have)
	}
	b, err := parseBacking(pool)
	if err != nil {
		return provider.Access{}, err
	}
	steps, err := p.PlanRestore(pool, state, snap, nil, base, haveBase)
	if err != nil {
		return provider.Access{}, err
	}
	return receiveAccess(b, state, snap, steps), nil
}

// receiveAccess returns the Access for writing to a snapshot that the given steps create.
func receiveAccess(b backing, state provider.PoolState, snap provider.Volume, steps []provider.Step) provider.Access {
	skip := newStep(provider.EffectModify, fmt.Sprintf("set the activation skip flag on %s",
		b.qualifiedName(snap.Name)),
		command("lvchange", "-qq", "--setactivationskip", "y", "--select", selectByUUID(snap.UUID),
			b.qualifiedName(snap.Name)))
	return provider.Access{
		Path:               "/dev/" + b.qualifiedName(snap.Name),
		Open:               steps,
		Close:              []provider.Step{skip, deactivateStep(b, snap)},
		UnzeroedChunkBytes: state.UnzeroedChunkKiB * 1024,
	}
}
