package physical_test

import (
	"context"
	"flag"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/physical"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/plantest"
)

// update makes the golden files anew; plantest.Golden looks it up.
var _ = flag.Bool("update", false, "rewrite golden files")

func file(t testing.TB, name string) string {
	t.Helper()
	b, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func list(t testing.TB, answer string) ([]physical.Disk, error) {
	return physical.List(context.Background(), &plantest.Host{T: t, Answers: []plantest.Answer{{Tool: "lsblk", Stdout: answer}}})
}

func TestList(t *testing.T) {
	disks, err := list(t, file(t, "lsblk.json"))
	if err != nil {
		t.Fatal(err)
	}
	var got []v1.PhysicalStorageNode
	for _, d := range disks {
		got = append(got, d.Node())
	}
	want := []v1.PhysicalStorageNode{
		{Device: "/dev/sda", Size: 4000787030016, Rotational: true, Model: "ST4000NM0035", Serial: "ZC1234", WWN: "0x5000c500a1b2c3d4"},
		{Device: "/dev/nvme0n1", Size: 1920383410176, Model: "SAMSUNG MZQL21T9", Serial: "S64", WWN: "eui.3634"},
		{Device: "/dev/sde", Size: 1 << 30},
	}
	if d := cmp.Diff(want, got); d != "" {
		t.Error(d)
	}
}

// In the recorded answer of a lab node one of three disks is empty.
func TestListRecorded(t *testing.T) {
	disks, err := list(t, file(t, "lsblk-recorded.json"))
	if err != nil {
		t.Fatal(err)
	}
	if len(disks) != 1 || disks[0].Path != "/dev/vdc" {
		t.Errorf("the disks are %v", disks)
	}
}

// Nothing is known about devices after an answer that is cut off or strange.
func TestListUnknown(t *testing.T) {
	good := file(t, "lsblk.json")
	for name, answer := range map[string]string{
		"empty": "", "cut off": good[:400], "no list": "{}", "no name": `{"blockdevices":[{"path":"/dev/sda"}]}`,
		"strange flag": strings.Replace(good, `"rota":true`, `"rota":"maybe"`, 1),
	} {
		if disks, err := list(t, answer); err == nil {
			t.Errorf("%s: %d disks and no error", name, len(disks))
		}
	}
}

func FuzzList(f *testing.F) {
	f.Add(file(f, "lsblk.json"))
	f.Add(`{"blockdevices":[{"kname":"sda","path":"/dev/sda","type":"disk","size":2147483648,"pkname":"sda"}]}`)
	f.Fuzz(func(t *testing.T, answer string) {
		disks, err := list(t, answer)
		if err != nil {
			return
		}
		for _, d := range disks {
			if d.SizeBytes < 1<<30 || d.Path == "" || len(d.Names) > 0 {
				t.Fatalf("unfit disk is listed: %+v", d)
			}
		}
	})
}

func TestBadSizeAffectsItsOwnDisk(t *testing.T) {
	good := file(t, "lsblk.json")
	want, _ := list(t, good)
	got, err := list(t, strings.Replace(good, "8589934592", `"8G"`, 1))
	offered := slices.ContainsFunc(got, func(d physical.Disk) bool { return d.SizeBytes == 0 })
	if err != nil || len(got) < len(want)-1 || offered {
		t.Errorf("disks %+v, error %v", got, err)
	}
}
