package lvm

import (
	"fmt"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"
)

// KeySnapshotOptions is the property with additional lvcreate options for snapshots.
const KeySnapshotOptions = "StorDriver/LvcreateSnapshotOptions"

var _ provider.Snapshotter = (*Provider)(nil)

// SnapshotName returns the on-disk name of a snapshot of a volume.
func (*Provider) SnapshotName(volume, snapshot string) string { return volume + "_" + snapshot }

// PlanSnapshot takes a snapshot of a volume. A thin snapshot is left inactive, with the activation skip
// flag set, so that nothing on the node mistakes it for the original, unless KeySnapshotOptions has
// --ignoreactivationskip.
func (*Provider) PlanSnapshot(
	pool provider.Pool, state provider.PoolState, source provider.Volume, haveSource *provider.ObservedDevice,
	snap provider.Volume, have *provider.ObservedDevice,
) ([]provider.Step, error) {
	b, err := parseBacking(pool)
	if err != nil {
		return nil, err
	}
	if err := validateVolume(pool, b, provider.Volume{Name: snap.Name, UUID: snap.UUID, SizeKiB: 1}); err != nil {
		return nil, err
	}
	if takeOver, err := snap.ShouldTakeOver(have); takeOver || err != nil {
		return takeOverSteps(b, snap, have, takeOver), err
	}
	if have != nil {
		return nil, checkOwnership(b, snap, have)
	}
	if haveSource == nil {
		return nil, apierror.New(v1.FailInvalidResourceState, "cannot take a snapshot of logical volume %s",
			b.qualifiedName(source.Name)).
			Because("it does not exist").Fix("Wait until the volume has been created, then take the snapshot again.")
	}
	if err := checkOwnership(b, source, haveSource); err != nil {
		return nil, err
	}
	if state.Err != nil {
		return nil, state.Err
	}
	if err := checkNotSuspended(b, haveSource); err != nil {
		return nil, err
	}
	if pool.Kind == v1.ProviderKindLvm {
		return planThickSnapshot(pool, b, state, haveSource, snap)
	}
	opts, err := parseOptions(KeySnapshotOptions, toolopt.LvcreateSnapshot(), source.Props, pool.Props)
	if err != nil {
		return nil, err
	}
	args := append([]string{"--yes", "--snapshot", "--setactivationskip", "y", "--addtag", uuidTagPrefix + snap.UUID,
		"--name", snap.Name}, opts.Args()...)
	return []provider.Step{newStep(provider.EffectCreate, fmt.Sprintf("take snapshot %s of volume %s",
		snap.Name, b.qualifiedName(source.Name)),
		command("lvcreate", append(args, b.qualifiedName(source.Name))...))}, nil
}

// PlanSnapshotDelete removes a snapshot in the same way as a volume. Thin snapshots have no dependencies in
// either direction.
func (p *Provider) PlanSnapshotDelete(
	pool provider.Pool, snap provider.Volume, have *provider.ObservedDevice,
) ([]provider.Step, error) {
	return p.PlanDelete(pool, snap, have)
}

// PlanRestore creates a thin volume that shares the blocks of a snapshot. Neither depends on the other.
func (*Provider) PlanRestore(
	pool provider.Pool, state provider.PoolState, want provider.Volume, have *provider.ObservedDevice,
	snap provider.Volume,
	haveSnap *provider.ObservedDevice,
) ([]provider.Step, error) {
	b, err := parseBacking(pool)
	if err != nil {
		return nil, err
	}
	if err := validateVolume(pool, b, want); err != nil {
		return nil, err
	}
	if have != nil {
		return nil, checkOwnership(b, want, have)
	}
	if pool.Kind != v1.ProviderKindLvmThin {
		return nil, apierror.New(v1.FailSnapshotsNotSupported, "storage pool %s cannot restore snapshots", pool.Name).
			Because("its volumes are thick provisioned").Fix("Clone the resource instead.").Ref("StorPool", pool.Name)
	}
	if haveSnap == nil {
		return nil, apierror.New(v1.FailNotFoundSnapshot, "cannot create logical volume %s",
			b.qualifiedName(want.Name)).
			Because("its source snapshot %s does not exist", b.qualifiedName(snap.Name)).
			Fix("Make the storage available again, or delete the resource on this node.")
	}
	if err := checkOwnership(b, snap, haveSnap); err != nil {
		return nil, err
	}
	if state.Err != nil {
		return nil, state.Err
	}
	return []provider.Step{newStep(provider.EffectCreate, fmt.Sprintf("create volume %s from snapshot %s",
		want.Name, b.qualifiedName(snap.Name)),
		command("lvcreate", "--yes", "--snapshot", "--setactivationskip", "n", "--addtag",
			uuidTagPrefix+want.UUID, "--name",
			want.Name, b.qualifiedName(snap.Name)))}, nil
}
