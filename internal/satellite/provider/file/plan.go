package file

import (
	"fmt"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// Crash safety. A volume is created in the following steps, each of which is durable or safe to repeat. The
// columns show what a scan finds if the node crashes right after the step.
//
//	step                        sidecar     image          next plan
//	1 write sidecar, exclusive  reserved    missing        continues with 2
//	2 write image, exclusive    reserved    empty          continues with 3
//	3 write sidecar             allocating  empty          continues with 4
//	4 truncate or fallocate     allocating  any size       continues with 4
//	5 sync image                allocating  full           continues with 4
//	6 write sidecar             ready       full, durable  continues with 7
//	7 losetup                   ready       attached       is empty
//
// A foreign file cannot be mistaken for the image. Steps 1 and 2 fail if the path exists, and in the
// "reserved" phase a non-empty image counts as foreign, so a file that holds data is never adopted. Step 4
// never shrinks a file: truncate is called with ">", and fallocate cannot shrink. A power loss may undo step 4
// until step 5 has completed, which the "allocating" phase allows for. After step 6, an image that is too short
// or missing was truncated or removed externally. Data is then lost, and only the user can decide what to do.
//
// Before the "ready" phase an image holds no data, so a volume that no longer fits in the pool is removed again.
//
// Growing repeats steps 4 to 6 with the new size and then updates the loop device. The sidecar keeps the old
// size until the new size is durable.
//
// Deleting first detaches the loop device in a separate round (see PlanDelete). It then removes the image
// before the sidecar, so that an image never exists without a record of its owner.
//
// A loop device is identified only by its backing file. Between a scan and "losetup --set-capacity /dev/loopN",
// another process may therefore detach and reuse N. The command then resizes that device to match its own file,
// which is harmless. For "losetup --detach", the kernel limits the same race to devices that are not in use.

// Plan implements provider.Provider.
func (Provider) Plan(
	pool provider.Pool, state provider.PoolState, want provider.Volume, have *provider.ObservedDevice,
) ([]provider.Step, error) {
	v, err := newVolume(pool, want)
	if err != nil {
		return nil, err
	}
	if have == nil {
		if state.Err != nil {
			return nil, state.Err
		}
		if err := v.checkSpace(state, v.sizeKiB); err != nil {
			return nil, err
		}
		return v.createSteps(state), nil
	}
	if takeOver, err := want.ShouldTakeOver(have); takeOver || err != nil {
		// LINSTOR can attach an image twice. The comparison before a switch must already show that.
		if im, _ := imageOf(have); err == nil && len(im.Loops) > 1 {
			return nil, multipleLoopsError(v.img, im.Loops)
		}
		return v.takeOverSteps(have, takeOver), err
	}
	im, err := v.checkOwnership(have)
	if err != nil {
		return nil, err
	}
	imageRemoved := im.Phase == phaseReady && im.FileType == "" && im.deletedLoop() == nil
	if imageRemoved && v.MayCreate {
		// A deletion was canceled after the image was removed but before the sidecar was.
		im.Phase = phaseAllocating
	}
	if im.Phase != phaseReady {
		return v.resumeCreation(state, im)
	}
	return v.reconcileReady(state, im)
}

// volume is the desired state of a volume, with its file paths.
type volume struct {
	provider.Volume
	pool        provider.Pool
	sizeKiB     int64 // Rounded up to granularityKiB.
	img         string
	sidecarFile string
	partialFile string // The temporary file of an incomplete full copy.
}

func newVolume(pool provider.Pool, want provider.Volume) (volume, error) {
	dir, err := dirOf(pool)
	if err != nil {
		return volume{}, err
	}
	switch {
	case !isValidName(want.Name):
		return volume{}, invalidVolumeError(want, fmt.Sprintf("%q is not a valid file name", want.Name))
	case want.UUID == "":
		return volume{}, invalidVolumeError(want, "it has no UUID")
	case want.SizeKiB < 0:
		return volume{}, invalidVolumeError(want, fmt.Sprintf("its size is %d KiB", want.SizeKiB))
	}
	return volume{
		Volume:      want,
		pool:        pool,
		sizeKiB:     max(roundUpKiB(want.SizeKiB), granularityKiB),
		img:         imagePath(dir, want.Name),
		sidecarFile: sidecarPath(dir, want.Name),
		partialFile: partialPath(dir, want.Name),
	}, nil
}

// checkOwnership returns the observed image if it belongs to this volume, and an error otherwise.
func (v volume) checkOwnership(have *provider.ObservedDevice) (image, error) {
	im, err := imageOf(have)
	switch {
	case err != nil:
		return im, err
	case im.SidecarProblem != "":
		return im, invalidSidecarError(v.img, v.sidecarFile, im.SidecarProblem)
	case have.UUID == "" && im.FileType == "" && im.deletedLoop() != nil:
		return im, orphanLoopError(v.img, im.deletedLoop().Device)
	case have.UUID == "":
		return im, foreignFileError(v.img,
			"there is no ownership file "+v.sidecarFile+", so Holdfast did not create it")
	case have.UUID != v.UUID:
		return im, uuidMismatchError(v.img, v.sidecarFile, have, v.Volume)
	case im.FileType != "" && im.FileType != "f":
		return im, foreignFileError(v.img, "it is not a regular file")
	case im.Phase == phaseReserved && im.FileType != "" && im.Bytes != 0:
		return im, foreignFileError(v.img, "it appeared before Holdfast created its own image of that name")
	}
	return im, nil
}

// resumeCreation continues creating a volume that has never been complete.
func (v volume) resumeCreation(state provider.PoolState, im image) ([]provider.Step, error) {
	if len(im.Loops) > 0 {
		return nil, unexpectedLoopError(v.img, im.Loops[0].Device, "the image is not complete yet")
	}
	if state.Err != nil {
		return nil, state.Err
	}
	if v.checkSpace(state, v.sizeKiB-im.Bytes/1024) != nil || freeKiB(state) < sidecarKiB {
		return v.removeUnfinished(im), nil
	}
	var steps []provider.Step
	if im.FileType == "" && im.Phase == phaseAllocating {
		// Return to the "reserved" phase, in which a file that appears in the meantime is not adopted.
		im.Phase = phaseReserved
		steps = append(steps, v.writeSidecar(phaseReserved, 0))
	}
	return append(steps, v.remainingSteps(state, im)...), nil
}

// removeUnfinished removes a partially created volume that cannot be completed.
func (v volume) removeUnfinished(im image) []provider.Step {
	var steps []provider.Step
	if im.FileType != "" {
		steps = append(steps, provider.Step{Remove: v.img, Effect: provider.EffectDestroy,
			Why: "remove the unfinished image because the pool is full"})
	}
	return append(steps, provider.Step{Remove: v.sidecarFile, Effect: provider.EffectDestroy,
		Why: "remove the ownership file of the unfinished volume"})
}

// reconcileReady attaches and grows a complete volume as necessary.
func (v volume) reconcileReady(state provider.PoolState, im image) ([]provider.Step, error) {
	if a := im.deletedLoop(); a != nil {
		return nil, imageReplacedError(v.img, a.Device)
	}
	switch {
	case im.FileType == "":
		return nil, missingImageError(v.img)
	case im.Bytes/1024 < im.SizeKiB:
		return nil, truncatedImageError(v.img, im)
	case len(im.Loops) > 1:
		return nil, multipleLoopsError(v.img, im.Loops)
	case len(im.Loops) == 1 && im.Loops[0].Restricted:
		return nil, unexpectedLoopError(v.img, im.Loops[0].Device,
			"the loop device covers only part of the image or is read-only")
	}
	var steps []provider.Step
	if v.sizeKiB > im.SizeKiB {
		if state.Err != nil {
			return nil, state.Err
		}
		if err := v.checkSpace(state, v.sizeKiB-im.Bytes/1024); err != nil {
			return nil, err
		}
		steps = append(steps, v.allocate(im.SizeKiB)...)
	}
	dev := im.device()
	switch {
	case dev == nil || dev.AutoClear:
		steps = append(steps, v.attach(state))
	case dev.SizeKiB < v.sizeKiB:
		steps = append(steps, v.resizeLoop(dev.Device))
	}
	return steps, nil
}
