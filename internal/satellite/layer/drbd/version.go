package drbd

import (
	"fmt"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// ParseAdmVersion parses the output of drbdadm --version. The kernel version is unknown while the module is
// not loaded.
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
		return t, fmt.Errorf("drbdadm --version: missing DRBDADM_VERSION line in %q", abbreviate(out))
	}
	return t, nil
}

// ParseProcDRBD parses the module version from the content of /proc/drbd.
func ParseProcDRBD(text string) (drbd.Version, error) {
	for line := range strings.Lines(text) {
		if rest, ok := strings.CutPrefix(line, "version:"); ok {
			if v, ok := drbd.ParseVersion(strings.TrimSpace(rest)); ok {
				return v, nil
			}
		}
	}
	return drbd.Version{}, fmt.Errorf("/proc/drbd: missing version line in %q", abbreviate(text))
}
