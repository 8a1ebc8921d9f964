package drbd

// The releases of DRBD that Holdfast ships and is tested with. The advisories, the Kubernetes module loader and the
// release check use them, and the Makefile reads NewestUtils for the images.
const (
	// NewestModule is the module that the loader compiles and that the lab runs. It must have no advisory.
	NewestModule = "9.3.5"
	// NewestUtils is the drbd-utils of released images and of the full lab run.
	NewestUtils = "9.36.2"
	// OldestUtils is Debian's drbd-utils, with which the release check repeats the smoke set.
	OldestUtils = "9.22.0"
)
