package zfs

import (
	"fmt"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"
)

// KeySnapshotOptions is the property with additional arguments for zfs snapshot.
const KeySnapshotOptions = "StorDriver/ZfsSnapshotOptions"

var _ provider.Snapshotter = (*Provider)(nil)

// SnapshotName returns the on-disk name of a snapshot of a volume.
func (*Provider) SnapshotName(volume, snapshot string) string { return volume + "@" + snapshot }

// PlanSnapshot takes a snapshot of a zvol and gives it its own UUID in place of the UUID that it would
// inherit.
func (*Provider) PlanSnapshot(
	pool provider.Pool, state provider.PoolState, source provider.Volume, haveSource *provider.ObservedDevice,
	snap provider.Volume, have *provider.ObservedDevice,
) ([]provider.Step, error) {
	if err := checkSnapshot(pool, snap); err != nil {
		return nil, err
	}
	if takeOver, err := snap.ShouldTakeOver(have); takeOver || err != nil {
		return takeOverSteps(pool, snap, takeOver), err
	}
	if have != nil {
		return nil, checkOwnership(pool, snap, have)
	}
	if haveSource == nil {
		return nil, apierror.New(v1.FailInvalidResourceState, "cannot take a snapshot of ZFS volume %s",
			datasetName(pool, source)).
			Because("it does not exist").Fix("Wait until the volume has been created, then take the snapshot again.")
	}
	if err := checkOwnership(pool, source, haveSource); err != nil {
		return nil, err
	}
	if state.Err != nil {
		return nil, state.Err
	}
	opts, err := parseOptions(KeySnapshotOptions, toolopt.ZfsSnapshot(), pool.Props, source.Props)
	if err != nil {
		return nil, err
	}
	args := append([]string{"zfs", "snapshot", "-o", propUUID + "=" + snap.UUID}, opts.Args()...)
	return []provider.Step{
		newStep(provider.EffectCreate, fmt.Sprintf("take snapshot %s", datasetName(pool, snap)),
			append(args, datasetName(pool, snap))...),
	}, nil
}

// deferSnapshotDestroy makes ZFS destroy a snapshot together with its last clone, and renames the snapshot so
// that its name can be reused in the meantime.
func deferSnapshotDestroy(name, uuid, clones string) ([]provider.Step, error) {
	volume, snap, _ := strings.Cut(name, "@")
	to := volume + "@" + deletedPrefix + uuid
	if len(to) > maxDatasetLength {
		return nil, apierror.New(v1.FailInUse, "cannot remove ZFS snapshot %s", name).
			Because("it has clones (%s) and cannot be renamed, because the new name would be longer than %d characters",
				clones, maxDatasetLength).Fix("Delete the clones first.")
	}
	destroy := newStep(provider.EffectDestroy,
		fmt.Sprintf("remove snapshot %s as soon as its clones have been deleted: %s", name, clones), "zfs",
		"destroy", "-d", name)
	destroy.Destructive = true
	return []provider.Step{
		destroy,
		newStep(provider.EffectModify, fmt.Sprintf("rename snapshot '%s' so that its name can be reused", snap),
			"zfs", "rename", name, to),
	}, nil
}

// PlanRestore creates a clone of a snapshot. The blocks that they share stay allocated until both are
// deleted, in either order.
func (*Provider) PlanRestore(
	pool provider.Pool, state provider.PoolState, want provider.Volume, have *provider.ObservedDevice,
	snap provider.Volume,
	haveSnap *provider.ObservedDevice,
) ([]provider.Step, error) {
	if err := checkSnapshot(pool, snap); err != nil {
		return nil, err
	}
	if err := validateVolume(pool, want); err != nil {
		return nil, err
	}
	if have != nil {
		return nil, checkOwnership(pool, want, have)
	}
	if haveSnap == nil {
		return nil, apierror.New(v1.FailNotFoundSnapshot, "cannot create ZFS volume %s", datasetName(pool, want)).
			Because("its source snapshot %s does not exist", datasetName(pool, snap)).
			Fix("Make the storage available again, or delete the resource on this node.")
	}
	if err := checkComplete(pool, snap, haveSnap); err != nil {
		return nil, err
	}
	if state.Err != nil {
		return nil, state.Err
	}
	var args []string
	if pool.Kind != v1.ProviderKindZfsThin {
		size := haveSnap.SizeKiB << 10
		if err := checkSpace(pool, state, want, footprintBytes(size, defaultBlockBytes)>>10); err != nil {
			return nil, err
		}
		args = append(args, "-o", fmt.Sprintf("refreservation=%d", size))
	}
	return cloneSteps(pool, want, haveSnap, args...), nil
}

func cloneSteps(
	pool provider.Pool, want provider.Volume, snap *provider.ObservedDevice, options ...string,
) []provider.Step {
	args := append([]string{"zfs", "clone", "-o", propUUID + "=" + want.UUID}, options...)
	from := pool.Backing + "/" + snap.Name
	return []provider.Step{
		newStep(provider.EffectCreate, fmt.Sprintf("create volume %s from snapshot %s", datasetName(pool, want), from),
			append(args, from, datasetName(pool, want))...),
		udevSettleStep(provider.EffectCreate, fmt.Sprintf("wait for the device of %s", datasetName(pool, want)),
			"--exit-if-exists=/dev/zvol/"+datasetName(pool, want)),
	}
}

// PlanSnapshotDelete destroys the snapshot, but never anything that depends on it.
func (*Provider) PlanSnapshotDelete(
	pool provider.Pool, snap provider.Volume, have *provider.ObservedDevice,
) ([]provider.Step, error) {
	if err := checkSnapshot(pool, snap); err != nil || have == nil {
		return nil, err
	}
	if err := checkOwnership(pool, snap, have); err != nil {
		return nil, err
	}
	name, releaseSteps := pool.Backing+"/"+have.Name, releaseReceiveVolume(pool, snap, have)
	if !strings.Contains(have.Name, "@") {
		return releaseSteps, nil
	}
	if deps := have.Notes[noteDependents]; deps != "" {
		steps, err := deferSnapshotDestroy(name, snap.UUID, deps)
		return append(releaseSteps, steps...), err
	}
	s := newStep(provider.EffectDestroy, fmt.Sprintf("remove snapshot %s", name), "zfs", "destroy", name)
	s.Destructive = true
	return append(releaseSteps, s), nil
}

// checkSnapshot rejects names that zfs would reject or interpret as several snapshots.
func checkSnapshot(pool provider.Pool, snap provider.Volume) error {
	if err := checkBacking(pool); err != nil {
		return err
	}
	volume, name, hasAt := strings.Cut(snap.Name, "@")
	if reason := invalidComponentReason(name); !hasAt || reason != "" ||
		len(pool.Backing)+1+len(snap.Name) > maxDatasetLength {
		if reason == "" {
			reason = "its full name is longer than 255 characters or contains no '@'"
		}
		return apierror.New(v1.FailInvalidSnapshotName, "%s is not a valid ZFS snapshot name", snap.Name).
			Because("%s", reason).Fix("Use another snapshot name.").Ref("StorPool", pool.Name)
	}
	return validateVolume(pool, provider.Volume{Name: volume, UUID: snap.UUID, SizeKiB: 1})
}

// snapshotsOf returns the snapshots of a volume by name.
func snapshotsOf(p provider.Pool, r datasetRow, f scanResult) map[string]provider.ObservedDevice {
	out := map[string]provider.ObservedDevice{}
	for _, full := range f.snapshots[r.name] {
		s := f.rows[full]
		name := full[len(p.Backing)+1:]
		o := provider.ObservedDevice{Pool: p.Name, Name: name, SizeKiB: max(0, s.volsize) / 1024,
			AllocatedKiB: max(0, s.used) / 1024, Notes: map[string]string{}, Err: s.parseError()}
		if clones := f.clonesBySnapshot[full]; len(clones) > 0 {
			o.Notes[noteDependents] = strings.Join(clones, ", ")
		}
		switch s.uuid {
		case "":
			o.Notes[noteForeign], o.Notes[provider.NoteUntagged] = "it has no property "+propUUID, "true"
		case r.uuid:
			o.Notes[noteForeign], o.Notes[provider.NoteUntagged] = "it inherits the property "+propUUID+
				" from its volume", "true"
		default:
			o.UUID = s.uuid
		}
		out[name] = o
	}
	return out
}
