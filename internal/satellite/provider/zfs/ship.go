package zfs

import (
	"fmt"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

var _ provider.IncrementalReceiver = (*Provider)(nil)

// A ZFS snapshot cannot exist without its volume. A received snapshot therefore gets a dedicated volume,
// called its receive volume. The data is written to the receive volume and the snapshot is taken last, so the
// snapshot exists only once it is complete. The holdfast:deleted property of the receive volume holds the
// name of the snapshot, such as vol_00000@back. When the snapshot is deleted, the property is reduced to the
// volume name. The receive volume then counts as a deferred deletion and is removed by PlanSweep.
const (
	receiveVolumePrefix     = "_received_"
	receiveVolumeUUIDPrefix = "for-"
)

// noteReceiveVolume is the key in ObservedDevice.Notes for the name of a received snapshot's receive volume.
// While the snapshot is incomplete, its observed name is that of the receive volume.
const noteReceiveVolume = "receive-volume"

// receiveVolumeOf returns the receive volume for a received snapshot.
func receiveVolumeOf(snap provider.Volume) provider.Volume {
	volume, _, _ := strings.Cut(snap.Name, "@")
	uuid := receiveVolumeUUIDPrefix + snap.UUID
	return provider.Volume{
		UUID:    uuid,
		Name:    receiveVolumePrefix + volume + "_" + uuid,
		SizeKiB: snap.SizeKiB,
		Props:   snap.Props,
	}
}

// receivedSnapshot reports whether a volume is a receive volume, and returns its snapshot. The snapshot's
// noteFormerName holds the name by which the controller knows it.
func receivedSnapshot(p provider.Pool, name string, r datasetRow, f scanResult) (provider.ObservedDevice, bool) {
	uuid, received := strings.CutPrefix(r.uuid, receiveVolumeUUIDPrefix)
	_, snap, hasSnapshot := strings.Cut(r.formerName, "@")
	looksLikeReceiveVolume := received && hasSnapshot && r.kind == "volume"
	if !looksLikeReceiveVolume || name != receiveVolumeOf(provider.Volume{UUID: uuid, Name: r.formerName}).Name {
		return provider.ObservedDevice{}, false
	}
	o, complete := snapshotsOf(p, r, f)[name+"@"+snap]
	if !complete {
		o = provider.ObservedDevice{Pool: p.Name, Name: name, UUID: uuid, SizeKiB: max(0, r.volsize) / 1024,
			AllocatedKiB: max(0, r.used) / 1024, Notes: map[string]string{}, Err: r.parseError()}
	}
	o.Notes[noteFormerName], o.Notes[noteReceiveVolume] = r.formerName, name
	return o, true
}

// checkComplete returns an error if a snapshot is missing, is not the expected snapshot, or has not been
// received completely.
func checkComplete(pool provider.Pool, snap provider.Volume, have *provider.ObservedDevice) error {
	if have == nil {
		return apierror.New(v1.FailNotFoundSnapshot, "cannot read ZFS snapshot %s", datasetName(pool, snap)).
			Because("it does not exist").Fix("Take a new snapshot.")
	}
	if err := checkOwnership(pool, snap, have); err != nil {
		return err
	}
	if !strings.Contains(have.Name, "@") {
		return apierror.New(v1.FailNotFoundSnapshot, "cannot read ZFS snapshot %s", datasetName(pool, snap)).
			Because("its data has not been received completely").Fix("Restore it from the backup again.")
	}
	return nil
}

// PlanRead exposes the snapshots of the volume as devices only while one of them is read. At other times they
// would interfere with tools that scan all devices.
func (*Provider) PlanRead(
	pool provider.Pool, snap provider.Volume, have *provider.ObservedDevice,
) (provider.Access, error) {
	if err := checkSnapshot(pool, snap); err != nil {
		return provider.Access{}, err
	}
	if err := checkComplete(pool, snap, have); err != nil {
		return provider.Access{}, err
	}
	name := pool.Backing + "/" + have.Name
	volume, _, _ := strings.Cut(name, "@")
	path := "/dev/zvol/" + name
	return provider.Access{
		Path: path,
		Open: []provider.Step{
			newStep(provider.EffectAttach, fmt.Sprintf("expose the snapshots of %s as devices", volume), "zfs", "set",
				"snapdev=visible", volume),
			udevSettleStep(provider.EffectAttach, fmt.Sprintf("wait for the device of %s", name),
				"--exit-if-exists="+path),
		},
		Close: []provider.Step{
			newStep(provider.EffectDetach, fmt.Sprintf("hide the snapshots of %s again", volume), "zfs", "inherit",
				"snapdev", volume),
		},
	}, nil
}

// PlanReceive creates the receive volume, a thin volume that reads as zeros, and takes the snapshot after all
// data has been written.
func (*Provider) PlanReceive(
	pool provider.Pool, state provider.PoolState, snap provider.Volume, have *provider.ObservedDevice,
) (provider.Access, error) {
	if err := checkSnapshot(pool, snap); err != nil {
		return provider.Access{}, err
	}
	receiveVolume := receiveVolumeOf(snap)
	_, name, _ := strings.Cut(snap.Name, "@")
	actualSnap := provider.Volume{UUID: snap.UUID, Name: receiveVolume.Name + "@" + name}
	if err := checkSnapshot(pool, actualSnap); err != nil {
		return provider.Access{}, err
	}
	access := provider.Access{
		Path: "/dev/zvol/" + datasetName(pool, receiveVolume),
		Close: []provider.Step{
			newStep(provider.EffectCreate, fmt.Sprintf("save the received data as snapshot %s",
				datasetName(pool, actualSnap)), "zfs", "snapshot", "-o", propUUID+"="+snap.UUID,
				datasetName(pool, actualSnap))},
	}
	if have == nil {
		pool.Kind = v1.ProviderKindZfsThin // A snapshot only needs space for its data.
		var err error
		access.Open, err = planCreate(pool, state, receiveVolume, propFormerName+"="+snap.Name)
		return access, err
	}
	if err := checkOwnership(pool, snap, have); err != nil {
		return provider.Access{}, err
	}
	if strings.Contains(have.Name, "@") {
		return provider.Access{}, nil
	}
	return access, nil
}

// PlanReceiveIncremental creates the receive volume as a clone of an earlier snapshot. The space of that
// snapshot stays in use until both snapshots are deleted.
func (p *Provider) PlanReceiveIncremental(
	pool provider.Pool, state provider.PoolState, snap provider.Volume, have *provider.ObservedDevice,
	base provider.Volume,
	haveBase *provider.ObservedDevice,
) (provider.Access, error) {
	access, err := p.PlanReceive(pool, state, snap, have)
	if err != nil || have != nil {
		return access, err
	}
	if err := checkComplete(pool, base, haveBase); err != nil {
		return provider.Access{}, err
	}
	access.Open = cloneSteps(pool, receiveVolumeOf(snap), haveBase, "-o", propFormerName+"="+snap.Name)
	return access, nil
}

// releaseReceiveVolume marks the receive volume of a snapshot that is being deleted, so that the volume is
// removed once nothing depends on it.
func releaseReceiveVolume(pool provider.Pool, snap provider.Volume, have *provider.ObservedDevice) []provider.Step {
	receiveVolume := have.Notes[noteReceiveVolume]
	if receiveVolume == "" {
		return nil
	}
	volume, _, _ := strings.Cut(snap.Name, "@")
	s := newStep(provider.EffectModify,
		fmt.Sprintf("mark volume %s/%s, which exists only for the snapshot, for removal",
			pool.Backing, receiveVolume),
		"zfs", "set", propFormerName+"="+volume, pool.Backing+"/"+receiveVolume)
	s.Destructive = true
	return []provider.Step{s}
}
