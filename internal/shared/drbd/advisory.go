package drbd

import "fmt"

// Advisory is a known problem with an installed DRBD version.
type Advisory struct {
	// ID is a stable identifier for suppressing the advisory and for finding it in the documentation.
	ID string
	// Blocking is set if the problem makes the DRBD layer unusable. Otherwise the advisory is a warning.
	Blocking bool
	Text     string
	Fix      string
}

var (
	minModuleVersion    = Version{9, 0, 0}
	minQuorumVersion    = Version{9, 0, 18}
	divergenceFixedIn92 = Version{9, 2, 21}
	divergenceFixedIn93 = Version{9, 3, 5}
	branch93            = Version{9, 3, 0}
	minUtilsVersion     = Version{9, 0, 0}
	lastExtentFixedIn   = Version{9, 36, 0}
	divergenceAdvice    = fmt.Sprintf("Update the module to %s, %s or newer; until then avoid diskless primaries, "+
		"and verify replicas regularly.", divergenceFixedIn92, NewestModule)
)

// Advisories returns the known problems with the DRBD versions on a node.
func Advisories(t Tools) []Advisory {
	out := ModuleAdvisories(t.Kernel)
	if !t.Utils.Known() {
		return append(out, Advisory{ID: "utils-missing", Blocking: true,
			Text: "drbd-utils is not installed.", Fix: "Install the package drbd-utils."})
	}
	if !t.Utils.AtLeast(minUtilsVersion) {
		return append(out, Advisory{ID: "utils-old", Blocking: true,
			Text: fmt.Sprintf("The drbd-utils version is %s; resources need version 9.", t.Utils),
			Fix:  "Install drbd-utils 9 or newer."})
	}
	// drbdmeta apply-al skips the last extent of the activity log (drbd-utils ChangeLog, 9.36.0).
	if t.Utils.AtLeast(utils933) && !t.Utils.AtLeast(lastExtentFixedIn) {
		return append(out, Advisory{ID: "utils-divergence",
			Text: fmt.Sprintf("With drbd-utils %s, replicas can silently diverge at the end of a volume "+
				"after a crash of the Primary.", t.Utils),
			Fix: "Update drbd-utils to " + NewestUtils + " or newer; until then scrub the resources after a crash."})
	}
	return out
}

// ModuleAdvisories returns the known problems with a version of the kernel module.
func ModuleAdvisories(k Version) []Advisory {
	var out []Advisory
	add := func(id string, blocking bool, fix, format string, args ...any) {
		out = append(out, Advisory{ID: id, Blocking: blocking, Text: fmt.Sprintf(format, args...), Fix: fix})
	}
	switch {
	case !k.Known():
		add("module-missing", true, "Install DRBD 9 for this kernel, and load it with modprobe drbd.",
			"The DRBD kernel module is not loaded.")
	case !k.AtLeast(minModuleVersion):
		add("module-old", true, "Install DRBD 9 for this kernel; the in-tree module is DRBD 8.",
			"The DRBD kernel module is %s; resources need DRBD 9.", k)
	default:
		if !k.AtLeast(minQuorumVersion) {
			add("module-no-quorum", false, "Update the module to 9.0.18 or newer.",
				"The DRBD kernel module %s has no usable quorum, so quorum is disabled for resources on this node.", k)
		}
		if hasDivergenceBug(k) {
			add("module-divergence", false, divergenceAdvice,
				"With the DRBD kernel module %s, replicas can silently diverge after a connection loss, "+
					"especially if a diskless node is Primary.", k)
		}
	}
	return out
}

// hasDivergenceBug reports whether a module version has one of the bugs that lose acknowledged writes on a replica.
// DRBD's ChangeLog lists them under 9.2.19, 9.2.20 and 9.2.21.
func hasDivergenceBug(k Version) bool {
	if k.AtLeast(branch93) {
		return !k.AtLeast(divergenceFixedIn93)
	}
	return !k.AtLeast(divergenceFixedIn92)
}
