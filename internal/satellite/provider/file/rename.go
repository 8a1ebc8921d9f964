package file

import (
	"context"
	"fmt"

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

// PreviewRename returns both rounds of PlanRename.
func (p Provider) PreviewRename(
	pool provider.Pool, want provider.Volume, have *provider.ObservedDevice,
) ([]provider.Step, error) {
	steps, err := p.PlanRename(pool, want, have)
	im, _ := imageOf(have) // PlanRename returns the same error
	if err != nil || len(im.Loops) == 0 {
		return steps, err
	}
	detached := *have
	im.Loops, detached.Private = nil, &im
	more, err := p.PlanRename(pool, want, &detached)
	return append(steps, more...), err
}

// SharesSpace reports whether two pools are in the same file system.
func (Provider) SharesSpace(pool, other provider.Pool, obs provider.Observation) bool {
	a, b := obs.Pools[pool.Name], obs.Pools[other.Name]
	return a.Identity == b.Identity && a.Space.TotalKiB == b.Space.TotalKiB
}

// PollUsage implements provider.Renamer.
func (Provider) PollUsage(ctx context.Context, h hostio.Host, pools []provider.Pool) (string, error) {
	var dirs []string
	for _, p := range pools {
		dirs = append(dirs, p.Backing)
	}
	found, err := measureSpace(ctx, h, dirs)
	var percents []int64
	for _, dir := range dirs {
		percents = append(percents, 100*found[dir].space.FreeKiB/max(found[dir].space.TotalKiB, 1))
	}
	return fmt.Sprint(percents), err
}
