package file

import "github.com/holdfast-storage/holdfast/internal/satellite/provider"

// unmarked tells whether an image is whole and has no sidecar at all: then it can be taken over.
func (im image) unmarked() bool {
	return im.Kind == "f" && im.Bytes > 0 && im.Phase == "" && im.BadSidecar == "" && im.deletedLoop() == nil
}

// takeOver gives an image that LINSTOR has made its sidecar, where that is to be done. The
// step fails where there is one by now; the image and its loop device stay as they are.
func (v volume) takeOver(have *provider.Observed, takes bool) []provider.Step {
	im, err := imageOf(have)
	if err != nil || !takes {
		return nil
	}
	mark := v.mark(phaseReady, im.Bytes/1024)
	mark.Write.Exclusive, mark.Bookkeeping, mark.Why = true, true, "take the image over from LINSTOR"
	return []provider.Step{mark}
}
