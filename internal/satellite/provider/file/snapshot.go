package file

import (
	"context"
	"fmt"
	"path"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

var _ provider.Snapshotter = Provider{}

// SnapshotName is the on-disk name of a snapshot of a volume.
func (Provider) SnapshotName(volume, snapshot string) string { return volume + "_" + snapshot }

// PlanSnapshot gives the steps that copy a volume's image, sharing its blocks where the file
// system can, to a snapshot: a volume of its own that is never attached and goes by PlanDelete.
// The phases are those of a new volume, so a copy that was cut off is made again
// and never taken for a whole one. The kernel holds back writes to the image while it
// copies; what other programs keep back of them is not in the snapshot.
func (Provider) PlanSnapshot(pool provider.Pool, state provider.PoolState, source provider.Volume, haveSource *provider.Observed, snap provider.Volume, have *provider.Observed) ([]provider.Step, error) {
	src, err := newVolume(pool, source)
	if err != nil {
		return nil, err
	}
	dst, err := newVolume(pool, snap)
	if err != nil {
		return nil, err
	}
	if takes, err := snap.ShouldTakeOver(have); takes || err != nil {
		return dst.takeOver(have, takes), err
	}
	im := image{Phase: phaseReserved}
	if have != nil {
		if im, err = dst.own(have); err != nil {
			return nil, err
		}
		if im.Phase == phaseReady {
			return nil, dst.lost(im)
		}
	}
	from, err := src.whole(haveSource)
	if err != nil {
		return nil, err
	}
	if state.Err != nil {
		return nil, state.Err
	}
	if err := roomFor(pool, state, haveSource); err != nil {
		return nil, err
	}
	return dst.copyOf(state, src.img, haveSource, from, im, have == nil, "snapshot"), nil
}

// PlanRestore gives the steps that copy a snapshot's image, sharing its blocks, to a new
// volume; none once that is whole. The phases are those of a snapshot.
func (Provider) PlanRestore(pool provider.Pool, state provider.PoolState, want provider.Volume, have *provider.Observed, snap provider.Volume, haveSnap *provider.Observed) ([]provider.Step, error) {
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
		if im, err = dst.own(have); err != nil || im.Phase == phaseReady {
			return nil, err
		}
	}
	from, err := src.whole(haveSnap)
	if err != nil {
		return nil, err
	}
	if state.Err != nil {
		return nil, state.Err
	}
	if err := roomFor(pool, state, haveSnap); err != nil {
		return nil, err
	}
	return dst.copyOf(state, src.img, haveSnap, from, im, have == nil, "volume"), nil
}

// lost says of a snapshot that was complete that its image is gone or truncated.
func (v volume) lost(im image) error {
	if im.Kind != "" && im.Bytes/1024 < im.SizeKiB {
		return apierror.New(v1.FailNotFoundSnapshot, "The image %s of a snapshot is truncated.", v.img).
			Because("it has %d KiB instead of %d KiB", im.Bytes/1024, im.SizeKiB).
			Fix("Restore the file from a backup, or delete the snapshot on this node.")
	}
	if im.Kind != "" {
		return nil
	}
	return apierror.New(v1.FailNotFoundSnapshot, "The image %s of a snapshot has disappeared.", v.img).
		Because("something other than Holdfast removed the file").Fix("Restore the file from a backup, or delete the snapshot on this node.")
}

// roomFor refuses a copy that does not fit into the pool before it is begun.
func roomFor(pool provider.Pool, state provider.PoolState, source *provider.Observed) error {
	if state.FullCopyReason == "" || source.AllocatedKiB <= state.Space.FreeKiB {
		return nil
	}
	return apierror.New(v1.FailNotEnoughFreeSpace, "There is no room for a copy of '%s' in storage pool '%s'.", source.Name, pool.Name).
		Because("it takes %d MiB and %d MiB are free; %s", source.AllocatedKiB>>10, state.Space.FreeKiB>>10, state.FullCopyReason).
		Fix("Free or add space in the pool's directory.").Ref("StorPool", pool.Name)
}

// copyPace is what a disk is expected to copy at least, in KiB a second: reading and writing.
const copyPace = 100 << 10

// copying returns the steps that fill the image with the content of another image.
//
// A full copy is written to a new temporary file and then replaces the empty image. The image
// therefore never holds part of the data, and a cp that outlives a killed satellite writes to a
// file that no longer has a name.
func (v volume) copying(state provider.PoolState, from string, source *provider.Observed) []provider.Step {
	if state.FullCopyReason == "" {
		cmd := hostio.Command("cp", "--reflink=always", "--no-target-directory", from, v.img)
		return []provider.Step{{Cmd: &cmd, Why: "copy the image, sharing its blocks", Effect: provider.EffectModify}}
	}
	seconds := time.Duration(max(1, source.AllocatedKiB/copyPace)) * time.Second
	why := fmt.Sprintf("copy all data of the image, %d MiB; that takes about %s, as %s",
		source.AllocatedKiB>>10, seconds, state.FullCopyReason)
	cp := hostio.Command("cp", "--sparse=always", "--no-target-directory", from, v.partial)
	mv := hostio.Command("mv", "--no-target-directory", v.partial, v.img)
	return []provider.Step{
		v.removePartial(),
		{Cmd: &cp, Why: why, Effect: provider.EffectModify, CopySource: source.Path},
		{Cmd: &mv, Why: "give the complete copy its name", Effect: provider.EffectModify},
	}
}

// removePartial removes the temporary file of an interrupted copy.
func (v volume) removePartial() provider.Step {
	return provider.Step{Remove: v.partial, Why: "remove any interrupted copy", Effect: provider.EffectModify}
}

// copyOf makes an image as a copy of another one, from how far it has come.
func (v volume) copyOf(state provider.PoolState, img string, source *provider.Observed, from image, im image, first bool, what string) []provider.Step {
	var steps []provider.Step
	switch {
	case first:
		steps = append(steps, v.reserve())
	case im.Kind == "" && im.Phase == phaseAllocating:
		im.Phase = phaseReserved
		steps = append(steps, v.mark(phaseReserved, 0))
	}
	if im.Kind == "" {
		steps = append(steps, v.createEmpty("create the empty image of the "+what))
	}
	if im.Phase == phaseReserved {
		steps = append(steps, v.mark(phaseAllocating, 0))
	}
	flush := hostio.Command("sync", v.img)
	return append(append(steps, v.copying(state, img, source)...),
		provider.Step{Cmd: &flush, Why: "make the copy durable", Effect: provider.EffectModify},
		v.mark(phaseReady, from.Bytes/1024))
}

// PlanSnapshotDelete removes a snapshot as it would a volume.
func (p Provider) PlanSnapshotDelete(pool provider.Pool, snap provider.Volume, have *provider.Observed) ([]provider.Step, error) {
	return p.PlanDelete(pool, snap, have)
}

// noReflink says why a type of file system cannot share blocks between files; empty
// where it can, or where only trying tells.
func noReflink(kind string) string {
	switch kind {
	case "ext2", "ext3", "ext4", "tmpfs", "f2fs", "jfs", "reiserfs", "vfat", "exfat", "ramfs", "squashfs", "minix", "hfs", "hfsplus", "udf", "ufs":
		return "its directory is on " + kind + ", which cannot share blocks between files"
	}
	return ""
}

// whole makes sure that a volume is ours and complete.
func (v volume) whole(have *provider.Observed) (image, error) {
	if have == nil {
		return image{}, faultNotWhole(v, "it is not there")
	}
	im, err := v.own(have)
	if err != nil {
		return im, err
	}
	if im.Phase != phaseReady {
		return im, faultNotWhole(v, "it is not complete")
	}
	if im.Kind == "" || im.Bytes/1024 < im.SizeKiB {
		return im, apierror.New(v1.FailInvalidResourceState, "No copy can be made of %s.", v.img).
			Because("something other than Holdfast has removed or truncated it").
			Fix("Restore the file from a backup, or use another snapshot.")
	}
	return im, nil
}

func faultNotWhole(v volume, why string) error {
	return apierror.New(v1.FailInvalidResourceState, "No copy can be made of %s.", v.img).
		Because("%s", why).Fix("Wait until it is created, then repeat the command.")
}

// CanReflink tells whether the file system of a pool directory can share blocks
// between files, which only trying can tell. It leaves nothing behind.
func CanReflink(ctx context.Context, h hostio.Host, dir string) (bool, error) {
	probe := path.Join(dir, ".holdfast-reflink-probe")
	twin := probe + "-copy"
	if err := h.WriteFile(ctx, hostio.File{Path: probe, Data: make([]byte, 4096)}); err != nil {
		return false, fmt.Errorf("probe %s for reflinks: %w", dir, err)
	}
	res, err := h.Run(ctx, hostio.Command("cp", "--reflink=always", "--no-target-directory", probe, twin))
	for _, p := range []string{twin, probe} {
		if rmErr := h.Remove(ctx, p); err == nil && rmErr != nil {
			err = rmErr
		}
	}
	if err != nil {
		return false, fmt.Errorf("probe %s for reflinks: %w", dir, err)
	}
	return res.ExitCode == 0, nil
}
