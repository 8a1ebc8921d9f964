package zfs

// A zvol cannot be deactivated. With volmode=none, ZFS ignores an open device or hangs, depending on its version, and a
// rename leaves /dev/zdN in place. The property readonly covers every path to the device, and survives a crash.

import "github.com/holdfast-storage/holdfast/internal/satellite/provider"

// propStopped is "yes" for as long as readonly may be on because of PlanStop, and not by an administrator's choice.
const propStopped = "holdfast:stopped"

// noteStopped is the key of ObservedDevice.Notes that is set for a volume with propStopped.
const noteStopped = "stopped"

var _ provider.Stopper = (*Provider)(nil)

// PlanStop makes the volume read-only.
func (*Provider) PlanStop(pool provider.Pool, want provider.Volume, have *provider.ObservedDevice) []provider.Step {
	if have.ReadOnly {
		return nil
	}
	name := datasetName(pool, want)
	return []provider.Step{
		newStep(provider.EffectModify, "mark volume "+name+" as stopped", "zfs", "set", propStopped+"=yes", name),
		newStep(provider.EffectDetach, "make volume "+name+" read-only", "zfs", "set", "readonly=on", name),
		// Older versions apply the property only once all users have closed the device.
		udevSettleStep(provider.EffectDetach, "wait for udev to release "+name),
	}
}

func planResume(pool provider.Pool, want provider.Volume, have *provider.ObservedDevice) []provider.Step {
	name := datasetName(pool, want)
	// Older versions update the kernel's flag when the device is opened, and mount reads that flag before it opens it.
	refresh := newStep(provider.EffectAttach, "refresh the device of "+name, "blockdev", "--getsize64", have.Path)
	refresh.OKExitCodes = []int{1} // udev may not have created the link yet
	return []provider.Step{
		newStep(provider.EffectAttach, "make volume "+name+" writable", "zfs", "set", "readonly=off", name),
		refresh,
		newStep(provider.EffectModify, "mark volume "+name+" as usable", "zfs", "set", propStopped+"=no", name),
	}
}
