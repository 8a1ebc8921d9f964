package vm

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestConfigFromEnvNamesTheWrongVariable(t *testing.T) {
	empty := t.TempDir()
	tests := map[string]struct {
		env  map[string]string
		want string
	}{
		"unknown accelerator": {map[string]string{"HOLDFAST_LAB_ACCEL": "xen"}, "HOLDFAST_LAB_ACCEL"},
		"missing modules directory": {map[string]string{"HOLDFAST_LAB_MODULES": filepath.Join(empty, "none")},
			"HOLDFAST_LAB_MODULES"},
		"empty modules directory": {map[string]string{"HOLDFAST_LAB_MODULES": empty}, "HOLDFAST_LAB_MODULES"},
		"incomplete drbd-utils":   {map[string]string{"HOLDFAST_LAB_DRBD_UTILS": empty}, "HOLDFAST_LAB_DRBD_UTILS"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			t.Setenv("HOLDFAST_LAB_CACHE", empty)
			t.Setenv("HOLDFAST_LAB_ACCEL", tc.env["HOLDFAST_LAB_ACCEL"])
			t.Setenv("HOLDFAST_LAB_MODULES", tc.env["HOLDFAST_LAB_MODULES"])
			t.Setenv("HOLDFAST_LAB_DRBD_UTILS", tc.env["HOLDFAST_LAB_DRBD_UTILS"])
			if _, err := ConfigFromEnv(slog.New(slog.DiscardHandler)); err == nil ||
				!strings.Contains(err.Error(), tc.want) {
				t.Errorf("error is %v, want it to name %s", err, tc.want)
			}
		})
	}
}

// A PID file can outlive its process, and the PID can be reused.
func TestKillRecordedSparesOtherProcesses(t *testing.T) {
	dir := t.TempDir()
	pid := []byte(strings.TrimSpace(readLink(t, "/proc/self")))
	if err := os.WriteFile(filepath.Join(dir, "n1.pid"), pid, 0o644); err != nil {
		t.Fatal(err)
	}
	if err := killRecorded(dir); err != nil {
		t.Fatal(err)
	}
}

func readLink(t *testing.T, path string) string {
	t.Helper()
	target, err := os.Readlink(path)
	if err != nil {
		t.Fatal(err)
	}
	return target
}

func TestNamespaceDependsOnCacheDir(t *testing.T) {
	a, b := namespaceOf(Config{CacheDir: "/a"}), namespaceOf(Config{CacheDir: "/b"})
	if a == b {
		t.Errorf("both caches have namespace %s", a)
	}
}

func TestMissingBinaries(t *testing.T) {
	dir := t.TempDir()
	if got := len(MissingBinaries(dir)); got != len(binaries) {
		t.Errorf("%d binaries are missing from an empty directory, want %d", got, len(binaries))
	}
	for _, name := range binaries {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if got := MissingBinaries(dir); got != nil {
		t.Errorf("binaries are reported missing from a complete directory: %v", got)
	}
}
