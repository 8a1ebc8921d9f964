package zfs

import (
	"fmt"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

var _ provider.IncrementalReceiver = (*Provider)(nil)

// A ZFS snapshot cannot be without its volume. One that comes from elsewhere therefore gets a
// volume of its own, its carrier: that is written to, and the snapshot is taken of it last, so that
// there is one only when it is complete. The carrier's property holdfast:deleted has the name of the
// snapshot that it is for, as in vol_00000@back. When the snapshot goes, the property loses what is
// behind the volume's name, and the carrier is removed like any volume that was put aside.
const (
	carrierPrefix = "_received_"
	carrierUUID   = "for-"
)

// noteCarrier is the carrier of a snapshot that came from elsewhere. One that is still written to
// bears the carrier's name itself.
const noteCarrier = "carrier"

// carrierOf is the volume for a snapshot that comes from elsewhere.
func carrierOf(snap provider.Volume) provider.Volume {
	volume, _, _ := strings.Cut(snap.Name, "@")
	uuid := carrierUUID + snap.UUID
	return provider.Volume{UUID: uuid, Name: carrierPrefix + volume + "_" + uuid, SizeKiB: snap.SizeKiB, Props: snap.Props}
}

// carried is the snapshot that a volume is the carrier of, under the name that it is to have.
func carried(p provider.Pool, name string, r row, f facts) (provider.Observed, bool) {
	uuid, received := strings.CutPrefix(r.uuid, carrierUUID)
	_, snap, at := strings.Cut(r.aside, "@")
	if !received || !at || r.kind != "volume" || name != carrierOf(provider.Volume{UUID: uuid, Name: r.aside}).Name {
		return provider.Observed{}, false
	}
	o, complete := snapshotsOf(p, r, f)[name+"@"+snap]
	if !complete {
		o = provider.Observed{Pool: p.Name, Name: name, UUID: uuid, SizeKiB: max(0, r.volsize) / 1024,
			AllocatedKiB: max(0, r.used) / 1024, Notes: map[string]string{}, Err: r.unreadable()}
	}
	o.Notes[noteWas], o.Notes[noteCarrier] = r.aside, name
	return o, true
}

// whole refuses a snapshot that is not there, is not the wanted one, or has not arrived yet.
func whole(pool provider.Pool, snap provider.Volume, have *provider.Observed) error {
	if have == nil {
		return apierror.New(v1.FailNotFoundSnapshot, "ZFS snapshot %s cannot be read", dataset(pool, snap)).
			Because("it is not there").Fix("Take a new snapshot.")
	}
	if err := owned(pool, snap, have); err != nil {
		return err
	}
	if !strings.Contains(have.Name, "@") {
		return apierror.New(v1.FailNotFoundSnapshot, "ZFS snapshot %s cannot be read", dataset(pool, snap)).
			Because("its data has not arrived completely").Fix("Restore it from the backup again.")
	}
	return nil
}

// PlanRead shows the snapshots of the volume as devices while one of them is read. At other times
// they would only be in the way of what looks through all devices.
func (*Provider) PlanRead(pool provider.Pool, snap provider.Volume, have *provider.Observed) (provider.Access, error) {
	if err := checkSnapshot(pool, snap); err != nil {
		return provider.Access{}, err
	}
	if err := whole(pool, snap, have); err != nil {
		return provider.Access{}, err
	}
	name := pool.Backing + "/" + have.Name
	volume, _, _ := strings.Cut(name, "@")
	path := "/dev/zvol/" + name
	return provider.Access{Path: path,
		Open: []provider.Step{
			step(provider.EffectAttach, fmt.Sprintf("show the snapshots of %s as devices", volume), "zfs", "set", "snapdev=visible", volume),
			settle(provider.EffectAttach, fmt.Sprintf("wait for the device of %s", name), "--exit-if-exists="+path),
		},
		Close: []provider.Step{step(provider.EffectDetach, fmt.Sprintf("hide the snapshots of %s again", volume), "zfs", "inherit", "snapdev", volume)},
	}, nil
}

// PlanReceive makes the carrier, a thin volume that reads as zeroes, and takes the snapshot of it
// when all has been written.
func (*Provider) PlanReceive(pool provider.Pool, state provider.PoolState, snap provider.Volume, have *provider.Observed) (provider.Access, error) {
	if err := checkSnapshot(pool, snap); err != nil {
		return provider.Access{}, err
	}
	carrier := carrierOf(snap)
	_, name, _ := strings.Cut(snap.Name, "@")
	kept := provider.Volume{UUID: snap.UUID, Name: carrier.Name + "@" + name}
	if err := checkSnapshot(pool, kept); err != nil {
		return provider.Access{}, err
	}
	way := provider.Access{Path: "/dev/zvol/" + dataset(pool, carrier), Close: []provider.Step{
		step(provider.EffectCreate, fmt.Sprintf("keep what was received as snapshot %s", dataset(pool, kept)), "zfs", "snapshot", "-o", propUUID+"="+snap.UUID, dataset(pool, kept))}}
	if have == nil {
		pool.Kind = v1.ProviderKindZfsThin // a snapshot takes what is in it
		var err error
		way.Open, err = create(pool, state, carrier, propAside+"="+snap.Name)
		return way, err
	}
	if err := owned(pool, snap, have); err != nil {
		return provider.Access{}, err
	}
	if strings.Contains(have.Name, "@") {
		return provider.Access{}, nil
	}
	return way, nil
}

// PlanReceiveIncremental makes the carrier as a clone of an earlier snapshot. The space of that snapshot stays
// in use until both are deleted.
func (p *Provider) PlanReceiveIncremental(pool provider.Pool, state provider.PoolState, snap provider.Volume, have *provider.Observed, base provider.Volume, haveBase *provider.Observed) (provider.Access, error) {
	way, err := p.PlanReceive(pool, state, snap, have)
	if err != nil || have != nil {
		return way, err
	}
	if err := whole(pool, base, haveBase); err != nil {
		return provider.Access{}, err
	}
	way.Open = clone(pool, carrierOf(snap), haveBase, "-o", propAside+"="+snap.Name)
	return way, nil
}

// leaveCarrier has the carrier of a snapshot that is to go removed when nothing depends on it.
func leaveCarrier(pool provider.Pool, snap provider.Volume, have *provider.Observed) []provider.Step {
	carrier := have.Notes[noteCarrier]
	if carrier == "" {
		return nil
	}
	volume, _, _ := strings.Cut(snap.Name, "@")
	s := step(provider.EffectModify, fmt.Sprintf("mark volume %s/%s, which is there for the snapshot alone, to be removed", pool.Backing, carrier),
		"zfs", "set", propAside+"="+volume, pool.Backing+"/"+carrier)
	s.Destructive = true
	return []provider.Step{s}
}
