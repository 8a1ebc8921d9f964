package agent

import (
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// checkReplay returns an error for an instruction that would repeat a block copy. A volume gets its copy only with its
// first instructions, so such an instruction is from a stale database, and the volume may have been written to since.
// The current instruction is the proof, and is saved across restarts. The caller must hold mu.
func (a *Agent) checkReplay(spec link.Resource) error {
	it, ok := a.items[spec.Name]
	if !ok {
		return nil
	}
	for _, v := range spec.Volumes {
		isComplete := func(current link.Volume) bool { return current.UUID == v.UUID && current.Copy == nil }
		if v.Copy != nil && slices.ContainsFunc(it.spec.Volumes, isComplete) {
			return apierror.New(v1.FailInvalidResourceState,
				"The copy into volume %d of resource '%s' is not repeated.", v.Number, spec.Name).
				Because("it has completed, so the controller's database is older than the node").
				Fix("Run 'holdfast recover' in safe mode.")
		}
	}
	return nil
}
