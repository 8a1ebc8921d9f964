package zfs

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// KeyDeleteStrategy is the property that controls the deletion of a volume that snapshots depend on. With
// Delete, the volume is kept and the deletion fails. With Rename or Dynamic, the volume is set aside: it is
// renamed, and removed once nothing depends on it.
const KeyDeleteStrategy = "StorDriver/Zfs/DeleteStrategy"

// propAside holds the former name of a volume that was set aside. It counts only together with the volume's
// UUID and its new name, because it is set before the rename and the deletion may be canceled in between.
const propAside = "holdfast:deleted"

// asidePrefix is the name prefix of volumes that were set aside.
const asidePrefix = "_deleted_"

// Keys of the notes about volumes that are set aside. noteAside is an unused name for a volume that may have
// to be set aside. noteFormerName is the former name of a volume that was set aside, or of one of its
// snapshots.
const (
	noteAside      = "aside"
	noteFormerName = "was"
)

var _ provider.Sweeper = (*Provider)(nil)

// asideName returns an unused name under which a volume can be set aside.
func asideName(p provider.Pool, name, uuid string, f scanResult) string {
	base := asidePrefix + name + "_" + uuid
	free := base
	for i := 2; ; i++ {
		if _, taken := f.rows[p.Backing+"/"+free]; !taken {
			return free
		}
		free = fmt.Sprintf("%s_%d", base, i)
	}
}

// formerName returns the former name of a volume that Holdfast has set aside, or "" for any other volume.
func formerName(name string, r row, uuid string) string {
	if uuid == "" || r.aside == "" {
		return ""
	}
	if suffix := r.aside + "_" + uuid; !strings.HasPrefix(name, asidePrefix+suffix) && name != carrierPrefix+suffix {
		return ""
	}
	return r.aside
}

// addUnderFormerName adds the snapshots of a volume that was set aside to out, under their former names. A
// new volume with the former name may have its own snapshots, which take precedence.
func addUnderFormerName(formerVolume string, snapshots, out map[string]provider.Observed) {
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

// setAside renames a volume that cannot be deleted yet, if the delete strategy allows that.
func setAside(pool provider.Pool, want provider.Volume, have *provider.Observed) ([]provider.Step, error) {
	name, deps := dataset(pool, want), have.Notes[noteDependents]
	e := apierror.New(v1.FailInUse, "cannot remove ZFS volume %s", name)
	const deleteDependents = "Delete them first: snapshots with snapshot delete, and others with zfs destroy. " +
		"zfs promote makes a clone independent of its origin."
	if strategy := cmp.Or(want.Props[KeyDeleteStrategy], pool.Props[KeyDeleteStrategy]); strings.EqualFold(strategy,
		"Delete") {
		return nil, e.Because("snapshots or clones depend on it: %s", deps).
			Fix("%s Alternatively, change %s on the resource definition or the controller from Delete to Dynamic. "+
				"The volume is then renamed, and removed once nothing depends on it.",
				deleteDependents, KeyDeleteStrategy)
	}
	to := pool.Backing + "/" + have.Notes[noteAside]
	if len(to) > maxDataset || have.Notes[noteAside] == "" {
		return nil, e.Because("snapshots or clones depend on it: %s; it cannot be renamed because the new name would "+
			"be longer than %d characters", deps, maxDataset).Fix(deleteDependents)
	}
	// A volume that is set aside is never written again, so it needs no reservation.
	return []provider.Step{
		settle(provider.EffectDetach, fmt.Sprintf("wait for udev to release %s", name)),
		step(provider.EffectModify, fmt.Sprintf("mark volume %s for later removal because snapshots depend on it",
			name),
			"zfs", "set", propAside+"="+want.Name, name),
		step(provider.EffectModify, fmt.Sprintf("set volume %s aside", name), "zfs", "rename", name, to),
		step(provider.EffectModify, fmt.Sprintf("release the space reservation of %s", to), "zfs", "set",
			"refreservation=none", to),
	}, nil
}

// PlanSweep removes the set-aside volumes that no longer have dependents. zfs destroy without options fails
// if a dependent has appeared since the scan.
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
			isAsideVolume := !strings.Contains(d.Name, "@") && d.UUID != "" && d.Notes[noteFormerName] != ""
			stillNeeded := d.Notes[noteCarrier] != "" || d.Notes[noteDependents] != ""
			if !isAsideVolume || stillNeeded || done[name] {
				continue
			}
			done[name] = true
			destroy := step(provider.EffectDestroy,
				fmt.Sprintf("remove volume %s, which was set aside and no longer has dependents", name), "zfs",
				"destroy", name)
			destroy.Destructive = true
			out = append(out, []provider.Step{
				settle(provider.EffectDetach, fmt.Sprintf("wait for udev to release %s", name)), destroy,
			})
		}
	}
	return out
}
