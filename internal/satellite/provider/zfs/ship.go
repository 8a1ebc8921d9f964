package zfs

import (
	"fmt"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

var _ provider.IncrementalReceiver = (*Provider)(nil)

// A ZFS snapshot cannot exist without its volume. A received snapshot therefore gets a dedicated volume,
// called its carrier. The data is written to the carrier and the snapshot is taken last, so the snapshot
// exists only once it is complete. The carrier's holdfast:deleted property holds the name of the snapshot,
// such as vol_00000@back. When the snapshot is deleted, the property is reduced to the volume name, and the
// carrier is removed like any volume that was set aside.
const (
	carrierPrefix     = "_received_"
	carrierUUIDPrefix = "for-"
)

// noteCarrier holds the name of the carrier of a received snapshot. While the snapshot is incomplete, its
// observed name is that of the carrier.
const noteCarrier = "carrier"

// carrierOf returns the carrier volume for a received snapshot.
func carrierOf(snap provider.Volume) provider.Volume {
	volume, _, _ := strings.Cut(snap.Name, "@")
	uuid := carrierUUIDPrefix + snap.UUID
	return provider.Volume{
		UUID:    uuid,
		Name:    carrierPrefix + volume + "_" + uuid,
		SizeKiB: snap.SizeKiB,
		Props:   snap.Props,
	}
}

// carriedSnapshot reports whether a volume is a carrier, and returns its snapshot. The snapshot's
// noteFormerName holds the name under which it is requested.
func carriedSnapshot(p provider.Pool, name string, r row, f scanResult) (provider.Observed, bool) {
	uuid, received := strings.CutPrefix(r.uuid, carrierUUIDPrefix)
	_, snap, hasSnapshot := strings.Cut(r.aside, "@")
	looksLikeCarrier := received && hasSnapshot && r.kind == "volume"
	if !looksLikeCarrier || name != carrierOf(provider.Volume{UUID: uuid, Name: r.aside}).Name {
		return provider.Observed{}, false
	}
	o, complete := snapshotsOf(p, r, f)[name+"@"+snap]
	if !complete {
		o = provider.Observed{Pool: p.Name, Name: name, UUID: uuid, SizeKiB: max(0, r.volsize) / 1024,
			AllocatedKiB: max(0, r.used) / 1024, Notes: map[string]string{}, Err: r.parseError()}
	}
	o.Notes[noteFormerName], o.Notes[noteCarrier] = r.aside, name
	return o, true
}

// checkComplete returns an error if a snapshot is missing, is not the expected snapshot, or has not been
// received completely.
func checkComplete(pool provider.Pool, snap provider.Volume, have *provider.Observed) error {
	if have == nil {
		return apierror.New(v1.FailNotFoundSnapshot, "cannot read ZFS snapshot %s", dataset(pool, snap)).
			Because("it does not exist").Fix("Take a new snapshot.")
	}
	if err := checkOwnership(pool, snap, have); err != nil {
		return err
	}
	if !strings.Contains(have.Name, "@") {
		return apierror.New(v1.FailNotFoundSnapshot, "cannot read ZFS snapshot %s", dataset(pool, snap)).
			Because("its data has not been received completely").Fix("Restore it from the backup again.")
	}
	return nil
}

// PlanRead exposes the snapshots of the volume as devices only while one of them is read. At other times they
// would interfere with tools that scan all devices.
func (*Provider) PlanRead(pool provider.Pool, snap provider.Volume, have *provider.Observed) (provider.Access, error) {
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
			step(provider.EffectAttach, fmt.Sprintf("expose the snapshots of %s as devices", volume), "zfs", "set",
				"snapdev=visible", volume),
			settle(provider.EffectAttach, fmt.Sprintf("wait for the device of %s", name), "--exit-if-exists="+path),
		},
		Close: []provider.Step{
			step(provider.EffectDetach, fmt.Sprintf("hide the snapshots of %s again", volume), "zfs", "inherit",
				"snapdev", volume),
		},
	}, nil
}

// PlanReceive creates the carrier, a thin volume that reads as zeros, and takes the snapshot after all data
// has been written.
func (*Provider) PlanReceive(
	pool provider.Pool, state provider.PoolState, snap provider.Volume, have *provider.Observed,
) (provider.Access, error) {
	if err := checkSnapshot(pool, snap); err != nil {
		return provider.Access{}, err
	}
	carrier := carrierOf(snap)
	_, name, _ := strings.Cut(snap.Name, "@")
	carrierSnap := provider.Volume{UUID: snap.UUID, Name: carrier.Name + "@" + name}
	if err := checkSnapshot(pool, carrierSnap); err != nil {
		return provider.Access{}, err
	}
	access := provider.Access{
		Path: "/dev/zvol/" + dataset(pool, carrier),
		Close: []provider.Step{
			step(provider.EffectCreate, fmt.Sprintf("save the received data as snapshot %s",
				dataset(pool, carrierSnap)), "zfs", "snapshot", "-o", propUUID+"="+snap.UUID,
				dataset(pool, carrierSnap))},
	}
	if have == nil {
		pool.Kind = v1.ProviderKindZfsThin // A snapshot only needs space for its data.
		var err error
		access.Open, err = create(pool, state, carrier, propAside+"="+snap.Name)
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

// PlanReceiveIncremental creates the carrier as a clone of an earlier snapshot. The space of that snapshot
// stays in use until both are deleted.
func (p *Provider) PlanReceiveIncremental(
	pool provider.Pool, state provider.PoolState, snap provider.Volume, have *provider.Observed, base provider.Volume,
	haveBase *provider.Observed,
) (provider.Access, error) {
	access, err := p.PlanReceive(pool, state, snap, have)
	if err != nil || have != nil {
		return access, err
	}
	if err := checkComplete(pool, base, haveBase); err != nil {
		return provider.Access{}, err
	}
	access.Open = clone(pool, carrierOf(snap), haveBase, "-o", propAside+"="+snap.Name)
	return access, nil
}

// releaseCarrier marks the carrier of a snapshot that is being deleted, so that it is removed once nothing
// depends on it.
func releaseCarrier(pool provider.Pool, snap provider.Volume, have *provider.Observed) []provider.Step {
	carrier := have.Notes[noteCarrier]
	if carrier == "" {
		return nil
	}
	volume, _, _ := strings.Cut(snap.Name, "@")
	s := step(provider.EffectModify, fmt.Sprintf("mark volume %s/%s, which exists only for the snapshot, for removal",
		pool.Backing, carrier),
		"zfs", "set", propAside+"="+volume, pool.Backing+"/"+carrier)
	s.Destructive = true
	return []provider.Step{s}
}
