package lvm_test

import (
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/google/uuid"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/lvm"
	"github.com/holdfast-storage/holdfast/test/tools"
)

// TestScanIgnoresReportSettings activates no volume, so it needs no device-mapper.
func TestScanIgnoresReportSettings(t *testing.T) {
	tools.Need(t, "lvm", "losetup")
	dir := t.TempDir()
	t.Setenv("LVM_SYSTEM_DIR", dir)
	configure := func(setting string) {
		text := "global/activation=0 devices/obtain_device_list_from_udev=0 devices/hints=\"none\" " + setting
		if err := os.WriteFile(filepath.Join(dir, "lvm.conf"), []byte(text+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	configure("")
	image, vg, id := filepath.Join(dir, "disk"), "hft"+uuid.NewString()[:8], uuid.NewString()
	sh(t, "truncate", "--size", "64M", image)
	loop := sh(t, "losetup", "--find", "--show", image)
	defer sh(t, "losetup", "--detach", loop)
	sh(t, "vgcreate", "--addtag", "a", "--addtag", "b", vg, loop)
	sh(t, "lvcreate", "-an", "-Zn", "-L8m", "-n", "r_00000", "--addtag", "a", "--addtag", "holdfast.uuid."+id, vg)
	pools := []provider.Pool{{Name: "p", Kind: v1.ProviderKindLvm, Backing: vg,
		Props: map[string]string{lvm.KeyPVSelection: "--sort pv_free"}}}
	want, err := lvm.New().Scan(t.Context(), realHost{}, pools)
	if err != nil || want.Pools["p"].Err != nil || want.Devices["p"]["r_00000"].UUID != id {
		t.Fatalf("with the defaults: %+v, %v", want, err)
	}
	for _, setting := range []string{
		`report/list_item_separator=";"`, "report/prefixes=1", "report/binary_values_as_numeric=1",
		"report/compact_output=1", "report/columns_as_rows=1", "report/buffered=0", "log/command_names=1",
		`log/prefix="x"`, "log/report_command_log=1", `global/units="h"`,
	} {
		configure(setting)
		if got, err := lvm.New().Scan(t.Context(), realHost{}, pools); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, %v; want %+v", setting, got, err, want)
		}
	}
}
