package file

import (
	"fmt"
	"strconv"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// reserveKiB is the space that stays free in a pool for sidecars and for the file system's metadata of a new
// image.
const reserveKiB = 1024

// sidecarKiB is the minimum free space needed to write sidecars.
const sidecarKiB = 64

// noteFree is the key of the pool note that holds the free space of the file system in KiB, including the
// reserve.
const noteFree = "free_kib"

// freeKiB returns the free space of the file system.
func freeKiB(state provider.PoolState) int64 {
	if n, err := strconv.ParseInt(state.Notes[noteFree], 10, 64); err == nil {
		return n + state.TrashKiB
	}
	return state.Space.FreeKiB
}

// maxVolumeKiB returns the size of the largest volume that fits in the free space, allowing for the reserve.
func maxVolumeKiB(freeKiB int64) int64 {
	limit := (freeKiB - reserveKiB) * 1024 / 1025
	return max(0, limit-limit%granularityKiB)
}

// checkSpace returns an error if the pool cannot provide moreKiB of additional space for the volume.
func (v volume) checkSpace(state provider.PoolState, moreKiB int64) error {
	if moreKiB <= 0 {
		return nil
	}
	need := int64(reserveKiB)
	if !isThin(v.pool) {
		// Extent trees take well under a thousandth of the space that they map.
		need += moreKiB + moreKiB/1024
	}
	if free := freeKiB(state); free < need {
		return poolFullError(v.pool, v.Volume, need, free)
	}
	return nil
}

// createSteps returns all steps that create and attach a new volume.
func (v volume) createSteps(state provider.PoolState) []provider.Step {
	return append([]provider.Step{v.reserve()}, v.remainingSteps(state, image{Phase: phaseReserved})...)
}

// reserve creates the sidecar. The step fails if the sidecar exists.
func (v volume) reserve() provider.Step {
	st := v.writeSidecar(phaseReserved, 0)
	st.Write.Exclusive = true
	st.Effect, st.Why = provider.EffectCreate, "reserve the name of the volume"
	return st
}

// createEmpty creates the image. The step fails if the image exists.
func (v volume) createEmpty(why string) provider.Step {
	return provider.Step{Write: &hostio.File{Path: v.img, Exclusive: true}, Precondition: v.requireMounted(),
		Why: why, Effect: provider.EffectCreate}
}

// remainingSteps returns the remaining steps for a volume that is not ready.
func (v volume) remainingSteps(state provider.PoolState, im image) []provider.Step {
	steps := make([]provider.Step, 0, 6)
	if im.FileType == "" {
		steps = append(steps, v.createEmpty("create the empty image"))
	}
	if im.Phase == phaseReserved {
		steps = append(steps, v.writeSidecar(phaseAllocating, 0))
	}
	steps = append(steps, v.allocate(0)...)
	return append(steps, v.attach(state))
}

// writeSidecar returns the step that records the phase and size in the sidecar.
func (v volume) writeSidecar(p phase, sizeKiB int64) provider.Step {
	return provider.Step{
		Write:        sidecar{UUID: v.UUID, Phase: p, SizeKiB: sizeKiB}.file(v.sidecarFile),
		Precondition: v.requireMounted(),
		Why:          fmt.Sprintf("mark the volume as %s", p),
		Effect:       provider.EffectModify,
	}
}

// allocate extends the image from its durable size fromKiB to the desired size, and records the new size.
func (v volume) allocate(fromKiB int64) []provider.Step {
	var size hostio.Cmd
	if isThin(v.pool) {
		// ">" means "at least", so the command can never shrink an image.
		size = hostio.Command("truncate", "--no-create", fmt.Sprintf("--size=>%d", v.sizeKiB*1024), v.img)
	} else {
		size = hostio.Command("fallocate", fmt.Sprintf("--offset=%d", fromKiB*1024),
			fmt.Sprintf("--length=%d", (v.sizeKiB-fromKiB)*1024), v.img)
	}
	flush := hostio.Command("sync", v.img)
	return []provider.Step{
		{Cmd: &size, Why: fmt.Sprintf("extend the image to %d KiB", v.sizeKiB), Effect: provider.EffectModify},
		{Cmd: &flush, Why: "make the image's size durable", Effect: provider.EffectModify},
		v.writeSidecar(phaseReady, v.sizeKiB),
	}
}

// attach attaches the image to a loop device. With --nooverlap, an image that is already attached keeps its
// device, so the step is idempotent. If direct I/O is rejected despite the file system type, as on disks with
// 4 KiB sectors, losetup exits with 1 but leaves the device attached, and the next scan finds it.
//
// The sector size is fixed because it must never change. By default, the kernel uses 4 KiB sectors for images
// that share blocks with a snapshot, and an XFS that was created with smaller sectors then cannot be mounted.
func (v volume) attach(state provider.PoolState) provider.Step {
	argv := []string{"losetup", "--find", "--show", "--nooverlap", "--sector-size=512"}
	if supportsDirectIO(state.Notes[noteFileSystem]) {
		argv = append(argv, "--direct-io=on")
	}
	c := hostio.Command(append(argv, v.img)...)
	return provider.Step{Cmd: &c, Why: "attach the image to a loop device", Effect: provider.EffectAttach}
}

func (v volume) resizeLoop(device string) provider.Step {
	c := hostio.Command("losetup", "--set-capacity", device)
	return provider.Step{Cmd: &c, Why: "resize the loop device to match the image", Effect: provider.EffectModify}
}
