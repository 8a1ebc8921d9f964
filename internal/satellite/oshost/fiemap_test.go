//go:build linux

package oshost

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// TestUnshared checks that a range is shared only if it has the same exact physical position in both files.
func TestUnshared(t *testing.T) {
	base := []mapping{{0, 1000, 100, true}, {200, 1200, 100, true}}
	for name, c := range map[string]struct {
		now  []mapping
		want []hostio.Extent
	}{
		"same":                     {base, nil},
		"split into other extents": {[]mapping{{0, 1000, 40, true}, {40, 1040, 60, true}, {200, 1200, 100, true}}, nil},
		"partly overwritten": {
			[]mapping{{0, 1000, 40, true}, {40, 5000, 20, true}, {60, 1060, 40, true}, {200, 1200, 100, true}},
			[]hostio.Extent{{Offset: 40, Length: 20}},
		},
		"allocated and freed": {[]mapping{{0, 1000, 100, true}, {100, 7000, 50, true}}, []hostio.Extent{{
			Offset: 100,
			Length: 50,
		}, {Offset: 200, Length: 100}}},
		"not allocated yet": {[]mapping{{0, 1000, 100, false}, {200, 1200, 100, true}},
			[]hostio.Extent{{Offset: 0, Length: 100}}},
		"beyond the image": {[]mapping{{0, 1000, 100, true}, {200, 1200, 100, true}, {300, 9000, 100, true}},
			[]hostio.Extent{{Offset: 300, Length: 50}}},
	} {
		if diff := cmp.Diff(c.want, unsharedRanges(base, c.now, 350)); diff != "" {
			t.Errorf("%s:\n%s", name, diff)
		}
	}
}

// TestUnsharedFiles checks that all data of two independent files is unshared, on any file system that
// supports FIEMAP.
func TestUnsharedFiles(t *testing.T) {
	dir, host := t.TempDir(), New()
	var disks []hostio.Disk
	for _, name := range []string{"a", "b"} {
		f, err := os.Create(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		_, err = f.WriteAt(bytes.Repeat([]byte("x"), 1<<20), 1<<20)
		if err == nil {
			err = f.Truncate(8 << 20)
		}
		if err == nil {
			err = f.Close()
		}
		if err != nil {
			t.Fatal(err)
		}
		d, err := host.OpenDisk(t.Context(), f.Name(), false)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { d.Close() })
		disks = append(disks, d)
	}
	got, err := disks[0].(hostio.BlockSharer).UnsharedExtents(disks[1])
	if err != nil {
		t.Skip("the file system does not support FIEMAP:", err)
	}
	if diff := cmp.Diff([]hostio.Extent{{Offset: 1 << 20, Length: 1 << 20}}, got); diff != "" {
		t.Error(diff)
	}
}

// TestUnsharedClone checks that only the data written after a reflink copy is unshared.
func TestUnsharedClone(t *testing.T) {
	dir, host := t.TempDir(), New()
	old, err := os.Create(filepath.Join(dir, "old"))
	if err != nil {
		t.Fatal(err)
	}
	defer old.Close()
	clone, err := os.Create(filepath.Join(dir, "now"))
	if err != nil {
		t.Fatal(err)
	}
	defer clone.Close()
	if _, err := old.Write(bytes.Repeat([]byte("x"), 8<<20)); err != nil {
		t.Fatal(err)
	}
	if err := unix.IoctlFileClone(int(clone.Fd()), int(old.Fd())); err != nil {
		t.Skip("the file system does not support reflink:", err)
	}
	if _, err := clone.WriteAt(bytes.Repeat([]byte("y"), 1<<20), 3<<20); err != nil {
		t.Fatal(err)
	}
	a, err := host.OpenDisk(t.Context(), clone.Name(), false)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	b, err := host.OpenDisk(t.Context(), old.Name(), false)
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	got, err := a.(hostio.BlockSharer).UnsharedExtents(b)
	if diff := cmp.Diff([]hostio.Extent{{Offset: 3 << 20, Length: 1 << 20}}, got); diff != "" || err != nil {
		t.Error(err, diff)
	}
}
