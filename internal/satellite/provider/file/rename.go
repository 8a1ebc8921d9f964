package file

import (
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

var _ provider.Renamer = Provider{}

// PlanRename writes the new sidecar before it renames the image, and removes the old sidecar only when the rename
// is durable. The image therefore has an owner after a crash at any point.
func (Provider) PlanRename(
	pool provider.Pool, want provider.Volume, have *provider.ObservedDevice,
) ([]provider.Step, error) {
	to, err := newVolume(pool, want)
	if err != nil {
		return nil, err
	}
	want.Name = have.Name
	from, err := newVolume(pool, want)
	if err != nil {
		return nil, err
	}
	im, err := from.checkOwnership(have)
	if err != nil {
		return nil, err
	}
	if len(im.Loops) > 0 || im.Phase != phaseReady {
		// This round only detaches, or removes an image that has never held data.
		return planDelete(from, im.releasedUnless(have.Open))
	}
	var steps []provider.Step
	if im.FileType != "" {
		mv := hostio.Command("mv", "--no-target-directory", from.img, to.img)
		steps = append(steps, to.writeSidecar(phaseReady, im.SizeKiB),
			provider.Step{Cmd: &mv, Why: "rename the image", Effect: provider.EffectDetach})
	}
	flush := hostio.Command("sync", pool.Backing)
	return append(steps, provider.Step{Cmd: &flush, Why: "make the new name durable", Effect: provider.EffectModify},
		provider.Step{Remove: from.sidecarFile, Why: "remove the old ownership file",
			Effect: provider.EffectDetach}), nil
}
