package lvm

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// unwipedTag marks a new thick volume until it has been zeroed. Its extents may hold the data of deleted volumes, so
// scans report no device for it.
const unwipedTag = "holdfast.unwiped"

// wipeSteps zeroes an active volume that has unwipedTag. The output of blkdiscard shows that it makes progress.
func wipeSteps(b backing, want provider.Volume) []provider.Step {
	name := b.qualifiedName(want.Name)
	zero := newStep(provider.EffectModify, "zero the new volume "+name,
		hostio.Command("blkdiscard", "--zeroout", "--verbose", "--step", "64M", "/dev/"+name))
	zero.Lengthy = true
	return []provider.Step{
		zero,
		newStep(provider.EffectModify, "flush the new volume "+name, hostio.Command("sync", "/dev/"+name)),
		untagStep(b, want),
	}
}

func untagStep(b backing, want provider.Volume) provider.Step {
	name := b.qualifiedName(want.Name)
	return newStep(provider.EffectModify, "mark volume "+name+" as usable",
		command("lvchange", "-qq", "--deltag", unwipedTag, "--select", selectByUUID(want.UUID), name))
}

// resumeWipe repeats a wipe that was interrupted.
func resumeWipe(b backing, want provider.Volume, have *provider.ObservedDevice) ([]provider.Step, error) {
	name := b.qualifiedName(want.Name)
	switch {
	case !want.MayCreate:
		// A version that does not know the tag may have put the volume to use.
		return []provider.Step{activateStep(b, want), untagStep(b, want)}, nil
	case have.Open:
		// blkdiscard outlives a satellite that is killed, and would overwrite the first writes of the user.
		return nil, apierror.New(v1.FailInUse, "cannot zero logical volume %s now", name).
			Because("it is open, probably by an earlier attempt").Fix("Wait. The satellite continues automatically.")
	}
	return append([]provider.Step{activateStep(b, want)}, wipeSteps(b, want)...), nil
}
