package drbd_test

import (
	"strings"
	"testing"

	drbdlayer "github.com/holdfast-storage/holdfast/internal/satellite/layer/drbd"
)

func TestParseAdmVersion(t *testing.T) {
	if v, err := drbdlayer.ParseProcDRBD("no version here"); err == nil {
		t.Errorf("parsed version %v from text that has none", v)
	}
	if tools, err := drbdlayer.ParseAdmVersion("DRBD_KERNEL_VERSION=0\nDRBDADM_VERSION=9.22.0\n"); err != nil ||
		tools.Kernel.Known() || tools.Utils != debianTools.Utils {
		t.Errorf("without a module: %+v, %v", tools, err)
	}
}

func TestShow(t *testing.T) {
	for name, want := range map[string]string{"show.json": "r0:s3cr3t", "show-r1-two-paths.json": "r1:abc"} {
		got, err := drbdlayer.ParseShow(readRecorded(t, name))
		res, secret, _ := strings.Cut(want, ":")
		if err != nil || got[res].Secret != secret || got[res].NodeID < 0 {
			t.Errorf("%s: node ID %d, %v", name, got[res].NodeID, err)
		}
	}
	if _, err := drbdlayer.ParseShow([]byte(`[{"connections":"s3cr3t"}]`)); err == nil ||
		strings.Contains(err.Error(), "s3cr3t") {
		t.Errorf("got %v", err)
	}
}
