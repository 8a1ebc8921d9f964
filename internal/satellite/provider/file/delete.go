package file

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// PlanDelete removes a volume in two rounds. Detaching gets its own round because the kernel reports success
// for a loop device that is in use and only marks it to be detached after its last user closes it
// (LO_FLAGS_AUTOCLEAR). The next scan shows such a device as AutoClear, and its image is kept.
func (Provider) PlanDelete(
	pool provider.Pool, want provider.Volume, have *provider.ObservedDevice,
) ([]provider.Step, error) {
	v, err := newVolume(pool, want)
	if err != nil || have == nil {
		return nil, err
	}
	im, err := v.checkOwnership(have)
	if err != nil {
		return nil, err
	}
	return planDelete(v, im)
}

func planDelete(v volume, im image) ([]provider.Step, error) {
	if a := im.openLoop(); a != nil {
		return nil, inUseError(v.img, a.Device)
	}
	if a := im.deletedLoop(); a != nil && im.FileType != "" {
		// The file that is now at the image path is not the file that Holdfast created.
		return nil, imageReplacedError(v.img, a.Device)
	}
	var steps []provider.Step
	for _, a := range im.Loops {
		c := hostio.Command("losetup", "--detach", a.Device)
		steps = append(steps, provider.Step{
			Cmd:         &c,
			Why:         "detach the image from its loop device",
			Effect:      provider.EffectDetach,
			Destructive: a.Deleted,
		})
	}
	if len(steps) > 0 {
		return steps, nil
	}
	return removalSteps(v, im), nil
}

// PreviewDelete returns both rounds of PlanDelete. If have.Open is false, the device is assumed to be
// released by then, regardless of its current users.
func (Provider) PreviewDelete(
	pool provider.Pool, want provider.Volume, have *provider.ObservedDevice,
) ([]provider.Step, error) {
	v, err := newVolume(pool, want)
	if err != nil || have == nil {
		return nil, err
	}
	im, err := v.checkOwnership(have)
	if err != nil {
		return nil, err
	}
	steps, err := planDelete(v, im.releasedUnless(have.Open))
	if err != nil || len(im.Loops) == 0 {
		return steps, err
	}
	return append(steps, removalSteps(v, im)...), nil
}

// removalSteps removes the image of a detached volume, and then its sidecar.
func removalSteps(v volume, im image) []provider.Step {
	var steps []provider.Step
	if im.Phase == phaseAllocating {
		steps = append(steps, v.removePartial())
	}
	if im.FileType != "" {
		steps = append(steps, provider.Step{Remove: v.img, Why: "remove the image",
			Effect: provider.EffectDestroy, Destructive: true})
	}
	return append(steps, provider.Step{Remove: v.sidecarFile, Why: "remove the ownership file of the volume",
		Effect: provider.EffectDestroy})
}

// releasedUnless returns the image as it is without users, unless isOpen is set.
func (im image) releasedUnless(isOpen bool) image {
	im.Loops = slices.Clone(im.Loops) // The observation is shared with the reconciler.
	for i := range im.Loops {
		im.Loops[i].Open = im.Loops[i].Open && isOpen
	}
	return im
}
