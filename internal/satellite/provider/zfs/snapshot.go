package zfs

import (
	"fmt"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"
)

// KeySnapshotOptions is the property with additional words for zfs snapshot.
const KeySnapshotOptions = "StorDriver/ZfsSnapshotOptions"

var _ provider.Snapshotter = (*Provider)(nil)

// SnapshotName is the on-disk name of a snapshot of a volume.
func (*Provider) SnapshotName(volume, snapshot string) string { return volume + "@" + snapshot }

// PlanSnapshot takes a snapshot of a zvol, with an identity of its own in place of the
// one that it would inherit.
func (*Provider) PlanSnapshot(pool provider.Pool, state provider.PoolState, source provider.Volume, haveSource *provider.Observed, snap provider.Volume, have *provider.Observed) ([]provider.Step, error) {
	if err := checkSnapshot(pool, snap); err != nil {
		return nil, err
	}
	if takes, err := snap.ShouldTakeOver(have); takes || err != nil {
		return takeOver(pool, snap, takes), err
	}
	if have != nil {
		return nil, owned(pool, snap, have)
	}
	if haveSource == nil {
		return nil, apierror.New(v1.FailInvalidResourceState, "no snapshot can be taken of ZFS volume %s", dataset(pool, source)).
			Because("it is not there").Fix("Wait until the volume is created, then take the snapshot again.")
	}
	if err := owned(pool, source, haveSource); err != nil {
		return nil, err
	}
	if state.Err != nil {
		return nil, state.Err
	}
	opts, err := options(KeySnapshotOptions, toolopt.ZfsSnapshot(), pool.Props, source.Props)
	if err != nil {
		return nil, err
	}
	args := append([]string{"zfs", "snapshot", "-o", propUUID + "=" + snap.UUID}, opts.Words()...)
	return []provider.Step{step(provider.EffectCreate, fmt.Sprintf("take snapshot %s", dataset(pool, snap)), append(args, dataset(pool, snap))...)}, nil
}

// leaveToClones has ZFS remove a snapshot together with the last of its clones, and frees its
// name for another one meanwhile.
func leaveToClones(name, uuid, clones string) ([]provider.Step, error) {
	volume, snap, _ := strings.Cut(name, "@")
	to := volume + "@" + asidePrefix + uuid
	if len(to) > maxDataset {
		return nil, apierror.New(v1.FailInUse, "ZFS snapshot %s cannot be removed", name).
			Because("volumes were made from it (%s), and put aside its name would be longer than %d characters", clones, maxDataset).Fix("Delete these first.")
	}
	later := step(provider.EffectDestroy, fmt.Sprintf("remove snapshot %s as soon as nothing that was made from it is left: %s", name, clones), "zfs", "destroy", "-d", name)
	later.Destructive = true
	return []provider.Step{later, step(provider.EffectModify, fmt.Sprintf("free the name of snapshot '%s'", snap), "zfs", "rename", name, to)}, nil
}

// PlanRestore makes a clone of a snapshot. What it shares with the snapshot stays until both
// are gone, whichever is deleted first.
func (*Provider) PlanRestore(pool provider.Pool, state provider.PoolState, want provider.Volume, have *provider.Observed, snap provider.Volume, haveSnap *provider.Observed) ([]provider.Step, error) {
	if err := checkSnapshot(pool, snap); err != nil {
		return nil, err
	}
	if err := checkWant(pool, want); err != nil {
		return nil, err
	}
	if have != nil {
		return nil, owned(pool, want, have)
	}
	if haveSnap == nil {
		return nil, apierror.New(v1.FailNotFoundSnapshot, "ZFS volume %s cannot be made", dataset(pool, want)).
			Because("its snapshot %s is not there", dataset(pool, snap)).Fix("Bring the storage back, or delete the resource on this node.")
	}
	if err := whole(pool, snap, haveSnap); err != nil {
		return nil, err
	}
	if state.Err != nil {
		return nil, state.Err
	}
	var args []string
	if pool.Kind != v1.ProviderKindZfsThin {
		size := haveSnap.SizeKiB << 10
		if err := room(pool, state, want, footprint(size, defaultBlock)>>10); err != nil {
			return nil, err
		}
		args = append(args, "-o", fmt.Sprintf("refreservation=%d", size))
	}
	return clone(pool, want, haveSnap, args...), nil
}

func clone(pool provider.Pool, want provider.Volume, snap *provider.Observed, options ...string) []provider.Step {
	args := append([]string{"zfs", "clone", "-o", propUUID + "=" + want.UUID}, options...)
	from := pool.Backing + "/" + snap.Name
	return []provider.Step{
		step(provider.EffectCreate, fmt.Sprintf("make volume %s from snapshot %s", dataset(pool, want), from), append(args, from, dataset(pool, want))...),
		settle(provider.EffectCreate, fmt.Sprintf("wait for the device of %s", dataset(pool, want)), "--exit-if-exists=/dev/zvol/"+dataset(pool, want)),
	}
}

// PlanSnapshotDelete destroys the snapshot, and nothing that depends on it.
func (*Provider) PlanSnapshotDelete(pool provider.Pool, snap provider.Volume, have *provider.Observed) ([]provider.Step, error) {
	if err := checkSnapshot(pool, snap); err != nil || have == nil {
		return nil, err
	}
	if err := owned(pool, snap, have); err != nil {
		return nil, err
	}
	name, first := pool.Backing+"/"+have.Name, leaveCarrier(pool, snap, have)
	if !strings.Contains(have.Name, "@") {
		return first, nil
	}
	if deps := have.Notes[noteDependents]; deps != "" {
		steps, err := leaveToClones(name, snap.UUID, deps)
		return append(first, steps...), err
	}
	s := step(provider.EffectDestroy, fmt.Sprintf("remove snapshot %s", name), "zfs", "destroy", name)
	s.Destructive = true
	return append(first, s), nil
}

// checkSnapshot refuses names that zfs would refuse or read as several snapshots.
func checkSnapshot(pool provider.Pool, snap provider.Volume) error {
	if err := checkBacking(pool); err != nil {
		return err
	}
	volume, name, at := strings.Cut(snap.Name, "@")
	if why := badComponent(name); !at || why != "" || len(pool.Backing)+1+len(snap.Name) > maxDataset {
		if why == "" {
			why = "with the dataset before it, it is longer than 255 characters, or it has no '@'"
		}
		return apierror.New(v1.FailInvalidSnapshotName, "%s cannot be the name of a ZFS snapshot", snap.Name).
			Because("%s", why).Fix("Use another snapshot name.").Ref("StorPool", pool.Name)
	}
	return checkWant(pool, provider.Volume{Name: volume, UUID: snap.UUID, SizeKiB: 1})
}

// snapshotsOf are the snapshots of a volume by their names.
func snapshotsOf(p provider.Pool, r row, f facts) map[string]provider.Observed {
	out := map[string]provider.Observed{}
	for _, full := range f.snapshots[r.name] {
		s := f.rows[full]
		name := full[len(p.Backing)+1:]
		o := provider.Observed{Pool: p.Name, Name: name, SizeKiB: max(0, s.volsize) / 1024,
			AllocatedKiB: max(0, s.used) / 1024, Notes: map[string]string{}, Err: s.unreadable()}
		if clones := f.clonesOf[full]; len(clones) > 0 {
			o.Notes[noteDependents] = strings.Join(clones, ", ")
		}
		switch s.uuid {
		case "":
			o.Notes[noteForeign], o.Notes[provider.NoteUntagged] = "it has no property "+propUUID, "true"
		case r.uuid:
			o.Notes[noteForeign], o.Notes[provider.NoteUntagged] = "it inherits the property "+propUUID+" from its volume", "true"
		default:
			o.UUID = s.uuid
		}
		out[name] = o
	}
	return out
}
