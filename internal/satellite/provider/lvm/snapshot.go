package lvm

import (
	"fmt"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"
)

// KeySnapshotOptions fine-tunes how snapshots are taken.
const KeySnapshotOptions = "StorDriver/LvcreateSnapshotOptions"

var _ provider.Snapshotter = (*Provider)(nil)

// SnapshotName is the on-disk name of a snapshot of a volume.
func (*Provider) SnapshotName(volume, snapshot string) string { return volume + "_" + snapshot }

// PlanSnapshot takes a snapshot of a thin volume. It is left inactive, so that nothing
// on the node takes the copy for the original, and lvm does not activate it with the
// others.
func (*Provider) PlanSnapshot(pool provider.Pool, state provider.PoolState, source provider.Volume, haveSource *provider.Observed, snap provider.Volume, have *provider.Observed) ([]provider.Step, error) {
	b, err := parseBacking(pool)
	if err != nil {
		return nil, err
	}
	if pool.Kind != v1.ProviderKindLvmThin {
		return nil, apierror.New(v1.FailSnapshotsNotSupported, "storage pool %s takes no snapshots", pool.Name).
			Because("its volumes are thick").Fix("Use a pool of kind LVM_THIN for snapshots.").Ref("StorPool", pool.Name)
	}
	if err := checkWant(pool, b, provider.Volume{Name: snap.Name, UUID: snap.UUID, SizeKiB: 1}); err != nil {
		return nil, err
	}
	if takes, err := snap.ShouldTakeOver(have); takes || err != nil {
		return takeOver(b, snap, have, takes), err
	}
	if have != nil {
		return nil, owned(b, snap, have)
	}
	if haveSource == nil {
		return nil, apierror.New(v1.FailInvalidResourceState, "no snapshot can be taken of logical volume %s", b.lv(source.Name)).
			Because("it is not there").Fix("Wait until the volume is created, then take the snapshot again.")
	}
	if err := owned(b, source, haveSource); err != nil {
		return nil, err
	}
	if state.Err != nil {
		return nil, state.Err
	}
	if err := notSuspended(b, haveSource); err != nil {
		return nil, err
	}
	opts, err := property(KeySnapshotOptions, toolopt.LvcreateSnapshot(), source.Props, pool.Props)
	if err != nil {
		return nil, err
	}
	args := append([]string{"--yes", "--snapshot", "--setactivationskip", "y", "--addtag", tagUUID + snap.UUID, "--name", snap.Name}, opts.Words()...)
	return []provider.Step{step(provider.EffectCreate, fmt.Sprintf("take snapshot %s of volume %s", snap.Name, b.lv(source.Name)),
		command("lvcreate", append(args, b.lv(source.Name))...))}, nil
}

// PlanSnapshotDelete removes a snapshot as it would a volume: thin ones depend on
// nothing and nothing depends on them.
func (p *Provider) PlanSnapshotDelete(pool provider.Pool, snap provider.Volume, have *provider.Observed) ([]provider.Step, error) {
	return p.PlanDelete(pool, snap, have)
}

// PlanRestore makes a thin volume that shares the blocks of a snapshot. Neither depends on
// the other.
func (*Provider) PlanRestore(pool provider.Pool, state provider.PoolState, want provider.Volume, have *provider.Observed, snap provider.Volume, haveSnap *provider.Observed) ([]provider.Step, error) {
	b, err := parseBacking(pool)
	if err != nil {
		return nil, err
	}
	if err := checkWant(pool, b, want); err != nil {
		return nil, err
	}
	if have != nil {
		return nil, owned(b, want, have)
	}
	if haveSnap == nil {
		return nil, apierror.New(v1.FailNotFoundSnapshot, "logical volume %s cannot be made", b.lv(want.Name)).
			Because("its snapshot %s is not there", b.lv(snap.Name)).Fix("Bring the storage back, or delete the resource on this node.")
	}
	if err := owned(b, snap, haveSnap); err != nil {
		return nil, err
	}
	if state.Err != nil {
		return nil, state.Err
	}
	return []provider.Step{step(provider.EffectCreate, fmt.Sprintf("make volume %s from snapshot %s", want.Name, b.lv(snap.Name)),
		command("lvcreate", "--yes", "--snapshot", "--setactivationskip", "n", "--addtag", tagUUID+want.UUID, "--name", want.Name, b.lv(snap.Name)))}, nil
}
