package arch_test

import (
	"strings"
	"testing"
)

// Opening one of DRBD's files in debugfs can deadlock the kernel; see diskstats.CounterReader.
func TestNoDebugfs(t *testing.T) {
	for _, s := range sources(t) {
		if !strings.HasPrefix(s.path, "test/") && strings.Contains(readText(t, s.path), "/sys/kernel/debug") {
			t.Errorf("%s uses debugfs; get the information from drbdsetup", s.path)
		}
	}
}
