package physical_test

import (
	"context"
	"flag"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/physical"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/plantest"
)

// The -update flag rewrites the golden files. plantest.CheckGolden looks it up by name.
var _ = flag.Bool("update", false, "rewrite golden files")

func readTestdata(t testing.TB, name string) string {
	t.Helper()
	b, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func list(t testing.TB, output string) ([]physical.Disk, error) {
	return physical.ListUnused(context.Background(), &plantest.Host{
		T:         t,
		Responses: []plantest.Response{{Tool: "lsblk", Stdout: output}},
	})
}

func TestList(t *testing.T) {
	disks, err := list(t, readTestdata(t, "lsblk.json"))
	if err != nil {
		t.Fatal(err)
	}
	var got []v1.PhysicalStorageNode
	for _, d := range disks {
		got = append(got, d.ToAPI())
	}
	want := []v1.PhysicalStorageNode{
		{
			Device:     "/dev/sda",
			Size:       4000787030016,
			Rotational: true,
			Model:      "ST4000NM0035",
			Serial:     "ZC1234",
			WWN:        "0x5000c500a1b2c3d4",
		},
		{Device: "/dev/nvme0n1", Size: 1920383410176, Model: "SAMSUNG MZQL21T9", Serial: "S64", WWN: "eui.3634"},
		{Device: "/dev/sde", Size: 1 << 30},
	}
	if d := cmp.Diff(want, got); d != "" {
		t.Error(d)
	}
}

// In this output, recorded on a test node, one of three disks is empty.
func TestListRecorded(t *testing.T) {
	disks, err := list(t, readTestdata(t, "lsblk-recorded.json"))
	if err != nil {
		t.Fatal(err)
	}
	if len(disks) != 1 || disks[0].Path != "/dev/vdc" {
		t.Errorf("unexpected disks %v", disks)
	}
}

// Truncated or malformed output is an error.
func TestListUnknown(t *testing.T) {
	good := readTestdata(t, "lsblk.json")
	for name, output := range map[string]string{
		"empty": "", "truncated": good[:400], "no list": "{}", "no name": `{"blockdevices":[{"path":"/dev/sda"}]}`,
		"invalid boolean": strings.Replace(good, `"rota":true`, `"rota":"maybe"`, 1),
	} {
		if disks, err := list(t, output); err == nil {
			t.Errorf("%s: %d disks and no error", name, len(disks))
		}
	}
}

func FuzzList(f *testing.F) {
	f.Add(readTestdata(f, "lsblk.json"))
	f.Add(`{"blockdevices":[{"kname":"sda","path":"/dev/sda","type":"disk","size":2147483648,"pkname":"sda"}]}`)
	f.Fuzz(func(t *testing.T, output string) {
		disks, err := list(t, output)
		if err != nil {
			return
		}
		for _, d := range disks {
			if d.SizeBytes < 1<<30 || d.Path == "" || len(d.Children) > 0 {
				t.Fatalf("an unsuitable disk is listed: %+v", d)
			}
		}
	})
}

func TestBadSizeAffectsItsOwnDisk(t *testing.T) {
	good := readTestdata(t, "lsblk.json")
	want, _ := list(t, good)
	got, err := list(t, strings.Replace(good, "8589934592", `"8G"`, 1))
	offered := slices.ContainsFunc(got, func(d physical.Disk) bool { return d.SizeBytes == 0 })
	if err != nil || len(got) < len(want)-1 || offered {
		t.Errorf("disks %+v, error %v", got, err)
	}
}
