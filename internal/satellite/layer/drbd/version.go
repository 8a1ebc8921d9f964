package drbd

import (
	"fmt"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// ParseAdmVersion reads the output of drbdadm --version. The kernel's version is
// unknown while the module is not loaded.
func ParseAdmVersion(out string) (drbd.Tools, error) {
	var t drbd.Tools
	for line := range strings.Lines(out) {
		key, val, _ := strings.Cut(strings.TrimSpace(line), "=")
		switch key {
		case "DRBD_KERNEL_VERSION":
			t.Kernel, _ = drbd.ParseVersion(val)
		case "DRBDADM_VERSION":
			t.Utils, _ = drbd.ParseVersion(val)
		}
	}
	if !t.Utils.Known() {
		return t, fmt.Errorf("drbdadm --version: no line DRBDADM_VERSION in %q", brief(out))
	}
	return t, nil
}

// ParseProcDRBD reads the module's version from /proc/drbd.
func ParseProcDRBD(text string) (drbd.Version, error) {
	for line := range strings.Lines(text) {
		if rest, ok := strings.CutPrefix(line, "version:"); ok {
			if v, ok := drbd.ParseVersion(strings.TrimSpace(rest)); ok {
				return v, nil
			}
		}
	}
	return drbd.Version{}, fmt.Errorf("/proc/drbd: no line with a version in %q", brief(text))
}
