package file

import "github.com/holdfast-storage/holdfast/internal/satellite/provider"

// isUntagged reports whether an image is intact and has no sidecar at all, so that it can be taken over.
func (im image) isUntagged() bool {
	intact := im.Kind == "f" && im.Bytes > 0 && im.deletedLoop() == nil
	hasSidecar := im.Phase != "" || im.BadSidecar != ""
	return intact && !hasSidecar
}

// takeOverSteps writes the sidecar for an image that LINSTOR created, if takeOverSteps is set. The step fails if a
// sidecar has appeared in the meantime. The image and its loop device are not changed.
func (v volume) takeOverSteps(have *provider.Observed, takeOver bool) []provider.Step {
	im, err := imageOf(have)
	if err != nil || !takeOver {
		return nil
	}
	step := v.writeSidecar(phaseReady, im.Bytes/1024)
	step.Write.Exclusive, step.Bookkeeping, step.Why = true, true, "take over the image from LINSTOR"
	return []provider.Step{step}
}
