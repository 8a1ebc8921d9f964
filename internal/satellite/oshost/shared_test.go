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

// TestUnshared: only what lies at one and the same place in both files, and is there as it is, counts
// as the same.
func TestUnshared(t *testing.T) {
	base := []mapping{{0, 1000, 100, true}, {200, 1200, 100, true}}
	for name, c := range map[string]struct {
		now  []mapping
		want []hostio.Extent
	}{
		"same":             {base, nil},
		"in other pieces":  {[]mapping{{0, 1000, 40, true}, {40, 1040, 60, true}, {200, 1200, 100, true}}, nil},
		"written inside":   {[]mapping{{0, 1000, 40, true}, {40, 5000, 20, true}, {60, 1060, 40, true}, {200, 1200, 100, true}}, []hostio.Extent{{Offset: 40, Length: 20}}},
		"new and freed":    {[]mapping{{0, 1000, 100, true}, {100, 7000, 50, true}}, []hostio.Extent{{Offset: 100, Length: 50}, {Offset: 200, Length: 100}}},
		"no place yet":     {[]mapping{{0, 1000, 100, false}, {200, 1200, 100, true}}, []hostio.Extent{{Offset: 0, Length: 100}}},
		"beyond the image": {[]mapping{{0, 1000, 100, true}, {200, 1200, 100, true}, {300, 9000, 100, true}}, []hostio.Extent{{Offset: 300, Length: 50}}},
	} {
		if diff := cmp.Diff(c.want, unshared(base, c.now, 350)); diff != "" {
			t.Errorf("%s:\n%s", name, diff)
		}
	}
}

// TestUnsharedFiles: all that two files of their own hold counts as different, on any file system
// that says where files lie.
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
	got, err := disks[0].(hostio.Sharer).Unshared(disks[1])
	if err != nil {
		t.Skip("this file system does not say where files lie:", err)
	}
	if diff := cmp.Diff([]hostio.Extent{{Offset: 1 << 20, Length: 1 << 20}}, got); diff != "" {
		t.Error(diff)
	}
}

// TestUnsharedClone: of a file that was copied with reflink only what was written since counts.
func TestUnsharedClone(t *testing.T) {
	dir, host := t.TempDir(), New()
	old, err := os.Create(filepath.Join(dir, "old"))
	if err != nil {
		t.Fatal(err)
	}
	defer old.Close()
	now, err := os.Create(filepath.Join(dir, "now"))
	if err != nil {
		t.Fatal(err)
	}
	defer now.Close()
	if _, err := old.Write(bytes.Repeat([]byte("x"), 8<<20)); err != nil {
		t.Fatal(err)
	}
	if err := unix.IoctlFileClone(int(now.Fd()), int(old.Fd())); err != nil {
		t.Skip("this file system has no reflink:", err)
	}
	if _, err := now.WriteAt(bytes.Repeat([]byte("y"), 1<<20), 3<<20); err != nil {
		t.Fatal(err)
	}
	a, err := host.OpenDisk(t.Context(), now.Name(), false)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	b, err := host.OpenDisk(t.Context(), old.Name(), false)
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	got, err := a.(hostio.Sharer).Unshared(b)
	if diff := cmp.Diff([]hostio.Extent{{Offset: 3 << 20, Length: 1 << 20}}, got); diff != "" || err != nil {
		t.Error(err, diff)
	}
}
