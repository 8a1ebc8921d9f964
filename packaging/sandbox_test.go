package packaging_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestUnitsAllowNeededAddressFamilies guards against a sandbox that breaks a daemon only under systemd.
// Go's net.InterfaceAddrs, and tools such as ip, udevadm and drbdsetup, use netlink.
func TestUnitsAllowNeededAddressFamilies(t *testing.T) {
	units, err := filepath.Glob("systemd/holdfast-*.service")
	if err != nil || len(units) == 0 {
		t.Fatalf("units %v, %v", units, err)
	}
	setting := regexp.MustCompile(`(?m)^RestrictAddressFamilies=(.*)$`)
	for _, unit := range units {
		text, err := os.ReadFile(unit)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range setting.FindAllStringSubmatch(string(text), -1) {
			list, denies := strings.CutPrefix(m[1], "~")
			for _, family := range []string{"AF_UNIX", "AF_INET", "AF_INET6", "AF_NETLINK"} {
				if slices.Contains(strings.Fields(list), family) == denies {
					t.Errorf("%s does not allow %s", unit, family)
				}
			}
		}
	}
}
