package zfs

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// KeyDeleteStrategy is the property that controls the deletion of a volume that snapshots depend on. With
// Delete, the volume is kept and the deletion fails. With Rename or Dynamic, the deletion is deferred: the
// volume is renamed, and removed once nothing depends on it.
const KeyDeleteStrategy = "StorDriver/Zfs/DeleteStrategy"

// propFormerName is the ZFS property that holds the former name of a volume whose deletion was deferred. The
// property alone proves nothing, because it is set before the rename and the deletion may be canceled in
// between. The volume must also have been renamed; see formerName.
const propFormerName = "holdfast:deleted"

// deletedPrefix is the name prefix of volumes whose deletion was deferred.
const deletedPrefix = "_deleted_"

// Keys of ObservedDevice.Notes for deferred deletions. noteDeletedName is set for a volume with dependents,
// and holds the name that the volume gets if its deletion is deferred. noteFormerName is set for a volume
// that has been renamed and for its snapshots, and holds their name before the rename.
const (
	noteDeletedName = "deleted-name"
	noteFormerName  = "was"
)

var _ provider.Sweeper = (*Provider)(nil)

// deletedName returns an unused name for a volume whose deletion is deferred.
func deletedName(p provider.Pool, name, uuid string, f scanResult) string {
	base := deletedPrefix + name + "_" + uuid
	free := base
	for i := 2; ; i++ {
		if _, taken := f.rows[p.Backing+"/"+free]; !taken {
			return free
		}
		free = fmt.Sprintf("%s_%d", base, i)
	}
}

// formerName returns the former name of a volume whose deletion Holdfast has deferred, or "" for any other
// volume. The current name must be the name that Holdfast derives from the former name and the UUID.
func formerName(name string, r datasetRow, uuid string) string {
	if uuid == "" || r.formerName == "" {
		return ""
	}
	if suffix := r.formerName + "_" + uuid; !strings.HasPrefix(name, deletedPrefix+suffix) &&
		name != receiveVolumePrefix+suffix {
		return ""
	}
	return r.formerName
}

// addUnderFormerName adds the snapshots of a renamed volume to out, under their former names. If a new volume
// has taken the former name and has a snapshot of the same name, that snapshot takes precedence, and the old
// snapshot is added under its current name.
func addUnderFormerName(formerVolume string, snapshots, out map[string]provider.ObservedDevice) {
	for name, o := range snapshots {
		_, snap, _ := strings.Cut(name, "@")
		former := formerVolume + "@" + snap
		if o.UUID == "" || out[former].UUID != "" {
			out[name] = o
			continue
		}
		o.Notes[noteFormerName] = former
		out[former] = o
	}
}

// deferDeletion renames a volume that cannot be deleted yet, if the delete strategy allows that.
func deferDeletion(pool provider.Pool, want provider.Volume, have *provider.ObservedDevice) ([]provider.Step, error) {
	name, deps := datasetName(pool, want), have.Notes[noteDependents]
	e := apierror.New(v1.FailInUse, "cannot remove ZFS volume %s", name)
	const deleteDependents = "Delete the dependents first: use 'snapshot delete' for Holdfast's snapshots, " +
		"and 'zfs destroy' for other snapshots and for clones. To keep a clone, run 'zfs promote' on it."
	if strategy := cmp.Or(want.Props[KeyDeleteStrategy], pool.Props[KeyDeleteStrategy]); strings.EqualFold(strategy,
		"Delete") {
		return nil, e.Because("snapshots or clones depend on it: %s", deps).
			Fix("%s Alternatively, change %s on the resource definition or the controller from Delete to Dynamic. "+
				"The volume is then renamed, and removed once nothing depends on it.",
				deleteDependents, KeyDeleteStrategy)
	}
	to := pool.Backing + "/" + have.Notes[noteDeletedName]
	if len(to) > maxDatasetLength || have.Notes[noteDeletedName] == "" {
		return nil, e.Because("snapshots or clones depend on it: %s; it cannot be renamed because the new name would "+
			"be longer than %d characters", deps, maxDatasetLength).Fix(deleteDependents)
	}
	// The renamed volume is never written again, so it needs no reservation.
	return []provider.Step{
		udevSettleStep(provider.EffectDetach, fmt.Sprintf("wait for udev to release %s", name)),
		newStep(provider.EffectModify, fmt.Sprintf("mark volume %s for later removal because snapshots depend on it",
			name),
			"zfs", "set", propFormerName+"="+want.Name, name),
		newStep(provider.EffectModify, fmt.Sprintf("rename volume %s so that its name can be reused", name), "zfs",
			"rename", name, to),
		newStep(provider.EffectModify, fmt.Sprintf("release the space reservation of %s", to), "zfs", "set",
			"refreservation=none", to),
	}, nil
}

// PlanSweep completes the deferred deletions of volumes that no longer have dependents. "zfs destroy" is run
// without options, so it fails if a dependent has appeared since the scan.
func (*Provider) PlanSweep(pools []provider.Pool, obs provider.Observation) [][]provider.Step {
	var out [][]provider.Step
	done := map[string]bool{}
	for _, p := range pools {
		if obs.Pools[p.Name].Err != nil {
			continue
		}
		devices := obs.Devices[p.Name]
		for _, key := range slices.Sorted(maps.Keys(devices)) {
			d := devices[key]
			name := p.Backing + "/" + d.Name
			isDeferred := !strings.Contains(d.Name, "@") && d.UUID != "" && d.Notes[noteFormerName] != ""
			stillNeeded := d.Notes[noteReceiveVolume] != "" || d.Notes[noteDependents] != ""
			if !isDeferred || stillNeeded || done[name] {
				continue
			}
			done[name] = true
			destroy := newStep(provider.EffectDestroy,
				fmt.Sprintf("remove deleted volume %s, which no longer has dependents", name), "zfs",
				"destroy", name)
			destroy.Destructive = true
			out = append(out, []provider.Step{
				udevSettleStep(provider.EffectDetach, fmt.Sprintf("wait for udev to release %s", name)), destroy,
			})
		}
	}
	return out
}
