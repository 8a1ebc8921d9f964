package file

import "github.com/holdfast-storage/holdfast/internal/satellite/provider"

// isUntagged reports whether an image is intact and has no sidecar at all, so that it can be taken over.
func (im image) isUntagged() bool {
	intact := im.FileType == "f" && im.Bytes > 0 && im.deletedLoop() == nil
	hasSidecar := im.Phase != "" || im.SidecarProblem != ""
	return intact && !hasSidecar
}

// takeOverSteps returns the step that writes the sidecar for an image that LINSTOR created, or no steps if
// takeOver is false. The step fails if a sidecar has appeared in the meantime. The image and its loop device
// are not changed.
func (v volume) takeOverSteps(have *provider.ObservedDevice, takeOver bool) []provider.Step {
	im, err := imageOf(have)
	if err != nil || !takeOver {
		return nil
	}
	step := v.writeSidecar(phaseReady, im.Bytes/1024)
	step.Write.Exclusive = true
	step.RecordOnly = true
	step.Why = "take over the image from LINSTOR"
	return []provider.Step{step}
}
