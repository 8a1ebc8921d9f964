package file

import (
	"fmt"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

var _ provider.Snapshotter = Provider{}

// SnapshotName returns the on-disk name of a snapshot of a volume.
func (Provider) SnapshotName(volume, snapshot string) string { return volume + "_" + snapshot }

// PlanSnapshot returns the steps that copy a volume's image to a snapshot, sharing blocks if the file system
// supports it. A snapshot is a separate volume that is never attached and is deleted with PlanDelete. It goes
// through the same phases as a new volume, so an interrupted copy is repeated and never mistaken for a
// complete one. The kernel blocks writes to the image during the copy; data that processes still buffer is
// not in the snapshot.
func (Provider) PlanSnapshot(
	pool provider.Pool, state provider.PoolState, source provider.Volume, haveSource *provider.ObservedDevice,
	snap provider.Volume, have *provider.ObservedDevice,
) ([]provider.Step, error) {
	dst, err := newVolume(pool, snap)
	if err != nil {
		return nil, err
	}
	if takeOver, err := snap.ShouldTakeOver(have); takeOver || err != nil {
		return dst.takeOverSteps(have, takeOver), err
	}
	im := image{Phase: phaseReserved}
	if have != nil {
		if im, err = dst.checkOwnership(have); err != nil {
			return nil, err
		}
		if im.Phase == phaseReady {
			return nil, dst.checkSnapshotIntact(im)
		}
	}
	// Only a new snapshot needs its source. An adopted snapshot may not have one.
	src, err := newVolume(pool, source)
	if err != nil {
		return nil, err
	}
	from, err := src.checkComplete(haveSource)
	if err != nil {
		return nil, err
	}
	if state.Err != nil {
		return nil, state.Err
	}
	if err := checkSpaceForCopy(pool, state, haveSource); err != nil {
		return nil, err
	}
	return dst.copySteps(state, src.img, haveSource, from, im, have == nil, "snapshot"), nil
}

// PlanRestore returns the steps that copy a snapshot's image to a new volume, sharing its blocks, or no steps
// if that volume is complete. The phases are the same as for a snapshot.
func (Provider) PlanRestore(
	pool provider.Pool, state provider.PoolState, want provider.Volume, have *provider.ObservedDevice,
	snap provider.Volume,
	haveSnap *provider.ObservedDevice,
) ([]provider.Step, error) {
	dst, err := newVolume(pool, want)
	if err != nil {
		return nil, err
	}
	src, err := newVolume(pool, snap)
	if err != nil {
		return nil, err
	}
	im := image{Phase: phaseReserved}
	if have != nil {
		if im, err = dst.checkOwnership(have); err != nil || im.Phase == phaseReady {
			return nil, err
		}
	}
	from, err := src.checkComplete(haveSnap)
	if err != nil {
		return nil, err
	}
	if state.Err != nil {
		return nil, state.Err
	}
	if err := checkSpaceForCopy(pool, state, haveSnap); err != nil {
		return nil, err
	}
	return dst.copySteps(state, src.img, haveSnap, from, im, have == nil, "volume"), nil
}

// checkSnapshotIntact returns an error if the image of a completed snapshot is missing or truncated.
func (v volume) checkSnapshotIntact(im image) error {
	if im.FileType != "" && im.Bytes/1024 < im.SizeKiB {
		return apierror.New(v1.FailNotFoundSnapshot, "The snapshot image %s is truncated.", v.img).
			Because("it has %d KiB instead of %d KiB", im.Bytes/1024, im.SizeKiB).
			Fix("Restore the file from a backup, or delete the snapshot on this node.")
	}
	if im.FileType != "" {
		return nil
	}
	return apierror.New(v1.FailNotFoundSnapshot, "The snapshot image %s has disappeared.", v.img).
		Because("something other than Holdfast removed the file").
		Fix("Restore the file from a backup, or delete the snapshot on this node.")
}

// checkSpaceForCopy rejects a full copy that would not fit in the pool, before it starts.
func checkSpaceForCopy(pool provider.Pool, state provider.PoolState, source *provider.ObservedDevice) error {
	if state.FullCopyReason == "" || source.AllocatedKiB <= state.Space.FreeKiB {
		return nil
	}
	return apierror.New(v1.FailNotEnoughFreeSpace, "There is not enough space for a copy of '%s' in storage pool '%s'.",
		source.Name, pool.Name).
		Because("it needs %d MiB, but only %d MiB are free; %s",
			source.AllocatedKiB>>10, state.Space.FreeKiB>>10, state.FullCopyReason).
		Wrap(&provider.ShortageError{Pool: source.Pool, MissingKiB: source.AllocatedKiB - state.Space.FreeKiB}).
		Fix("Free or add space in the pool's directory.").Ref("StorPool", pool.Name)
}

// copyRateKiB is the minimum expected rate of copying on one disk, in KiB per second, including both reading
// and writing.
const copyRateKiB = 100 << 10

// copyDataSteps returns the steps that fill the image with the content of another image.
//
// A full copy is written to a new temporary file, which then replaces the empty image. The image therefore
// never holds partial data, and a cp that outlives a killed satellite writes to a file that has been
// unlinked.
func (v volume) copyDataSteps(state provider.PoolState, from string, source *provider.ObservedDevice) []provider.Step {
	if state.FullCopyReason == "" {
		cmd := hostio.Command("cp", "--reflink=always", "--no-target-directory", from, v.img)
		return []provider.Step{{Cmd: &cmd, Why: "copy the image, sharing its blocks", Effect: provider.EffectModify}}
	}
	seconds := time.Duration(max(1, source.AllocatedKiB/copyRateKiB)) * time.Second
	why := fmt.Sprintf("copy all %d MiB of the image, which takes about %s because %s",
		source.AllocatedKiB>>10, seconds, state.FullCopyReason)
	cp := hostio.Command("cp", "--sparse=always", "--no-target-directory", from, v.partialFile)
	mv := hostio.Command("mv", "--no-target-directory", v.partialFile, v.img)
	return []provider.Step{
		v.removePartial(),
		{Cmd: &cp, Why: why, Effect: provider.EffectModify, CopySource: source.Path},
		{Cmd: &mv, Why: "rename the completed copy into place", Effect: provider.EffectModify},
	}
}

// removePartial removes the temporary file of an interrupted copy.
func (v volume) removePartial() provider.Step {
	return provider.Step{Remove: v.partialFile, Why: "remove any interrupted copy", Effect: provider.EffectModify}
}

// copySteps returns the steps that create an image as a copy of another image, resuming from its current
// phase.
func (v volume) copySteps(
	state provider.PoolState, img string, source *provider.ObservedDevice, from image, im image, isNew bool,
	noun string,
) []provider.Step {
	var steps []provider.Step
	switch {
	case isNew:
		steps = append(steps, v.reserve())
	case im.FileType == "" && im.Phase == phaseAllocating:
		im.Phase = phaseReserved
		steps = append(steps, v.writeSidecar(phaseReserved, 0))
	}
	if im.FileType == "" {
		steps = append(steps, v.createEmpty("create the empty image of the "+noun))
	}
	if im.Phase == phaseReserved {
		steps = append(steps, v.writeSidecar(phaseAllocating, 0))
	}
	flush := hostio.Command("sync", v.img)
	return append(append(steps, v.copyDataSteps(state, img, source)...),
		provider.Step{Cmd: &flush, Why: "make the copy durable", Effect: provider.EffectModify},
		v.writeSidecar(phaseReady, from.Bytes/1024))
}

// PlanSnapshotDelete removes a snapshot in the same way as a volume.
func (p Provider) PlanSnapshotDelete(
	pool provider.Pool, snap provider.Volume, have *provider.ObservedDevice,
) ([]provider.Step, error) {
	return p.PlanDelete(pool, snap, have)
}

// noReflinkReason explains why a type of file system cannot share blocks between files. It returns "" if the
// type supports reflinks or if only a test can show that.
func noReflinkReason(kind string) string {
	switch kind {
	case "ext2", "ext3", "ext4", "tmpfs", "f2fs", "jfs", "reiserfs", "vfat", "exfat", "ramfs", "squashfs", "minix",
		"hfs", "hfsplus", "udf", "ufs":
		return "its directory is on " + kind + ", which cannot share blocks between files"
	}
	return ""
}

// checkComplete returns the image of a volume if it belongs to the volume and is complete.
func (v volume) checkComplete(have *provider.ObservedDevice) (image, error) {
	if have == nil {
		return image{}, incompleteError(v, "it does not exist")
	}
	im, err := v.checkOwnership(have)
	if err != nil {
		return im, err
	}
	if im.Phase != phaseReady {
		return im, incompleteError(v, "it is not complete")
	}
	if im.FileType == "" || im.Bytes/1024 < im.SizeKiB {
		return im, apierror.New(v1.FailInvalidResourceState, "Cannot copy %s.", v.img).
			Because("something other than Holdfast has removed or truncated it").
			Fix("Restore the file from a backup, or use another snapshot.")
	}
	return im, nil
}

func incompleteError(v volume, why string) error {
	return apierror.New(v1.FailInvalidResourceState, "Cannot copy %s.", v.img).
		Because("%s", why).Fix("Wait until it has been created, then repeat the command.")
}
