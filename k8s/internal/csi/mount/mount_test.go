package mount

import (
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/tools"
)

func TestMountCommands(t *testing.T) {
	for name, tt := range map[string]struct {
		r    Request
		o    deviceState
		want string
	}{
		"ext4": {
			r:    Request{FS: "ext4", Options: []string{"noatime"}},
			want: "e2fsck -p /dev/x; mount -t ext4 -o _netdev,noatime -w /dev/x /pod",
		},
		"device has grown": {
			r:    Request{FS: "ext4"},
			o:    deviceState{needsGrow: true},
			want: "e2fsck -f -p /dev/x; resize2fs /dev/x; mount -t ext4 -o _netdev -w /dev/x /pod",
		},
		"second pod": {
			r:    Request{FS: "ext4"},
			o:    deviceState{inUse: true, needsGrow: true},
			want: "mount -t ext4 -o _netdev -w /dev/x /pod",
		},
		"read-only": {
			r:    Request{FS: "ext4", ReadOnly: true},
			o:    deviceState{needsGrow: true},
			want: "mount -t ext4 -o _netdev,ro,norecovery -r /dev/x /pod",
		},
		"xfs, maybe a clone": {r: Request{FS: "xfs"}, want: "mount -t xfs -o _netdev,nouuid -w /dev/x /pod"},
		"staged": {
			r:    Request{FS: "xfs", StagingPath: "/stage", ReadOnly: true},
			want: "mount -o bind,ro /stage /pod",
		},
	} {
		tt.r.Device, tt.r.Target = "/dev/x", "/pod"
		steps, err := mountCommands(tt.r, tt.o)
		var got []string
		for _, c := range steps {
			got = append(got, strings.Join(c.args, " "))
		}
		if err != nil || strings.Join(got, "; ") != tt.want {
			t.Errorf("%s: got %q, %v; want %q", name, strings.Join(got, "; "), err, tt.want)
		}
	}
}

// loopDevice creates a file of the given size and attaches it to a loop device.
func loopDevice(t *testing.T, file string, size int64) string {
	t.Helper()
	f, err := os.OpenFile(file, os.O_CREATE|os.O_WRONLY, 0o600)
	if err == nil {
		err = f.Truncate(size)
	}
	if err == nil {
		err = f.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	device := strings.TrimSpace(mustRun(t, "losetup", "-f", "--show", file))
	t.Cleanup(func() { mustRun(t, "losetup", "-d", device) })
	return device
}

func mustRun(t *testing.T, args ...string) string {
	t.Helper()
	out, err := exec.Command(args[0], args[1:]...).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %v: %s", args, err, out)
	}
	return string(out)
}

// TestHost mounts real file systems. A file system that is smaller than its device is grown, and a device
// without a file system is left untouched.
func TestHost(t *testing.T) {
	tools.Need(t, "losetup", "mkfs.ext4", "e2fsck", "resize2fs", "mount")
	h, dir := Host{}, t.TempDir()
	file := filepath.Join(dir, "disk")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	mustRun(t, "mkfs.ext4", "-q", file, "32M")
	device := loopDevice(t, file, 64<<20)
	for _, r := range []Request{
		{Device: device, Target: filepath.Join(dir, "fs"), FS: "ext4"},
		{Device: device, Target: filepath.Join(dir, "raw")},
	} {
		if err := h.Mount(t.Context(), r); err != nil {
			t.Fatal(err)
		}
		if targets, err := h.Targets(device); err != nil || !reflect.DeepEqual(targets, []string{r.Target}) {
			t.Errorf("the device is mounted at %v, %v; want %s", targets, err, r.Target)
		}
		if u, err := h.Usage(r.Target); err != nil || u.Bytes < 50<<20 || u.Raw != (r.FS == "") {
			t.Errorf("usage of %s is %+v, %v; want the size of the device", r.Target, u, err)
		}
		if err := h.Grow(t.Context(), r.Target); err != nil {
			t.Errorf("Grow failed on a file system that is already grown: %v", err)
		}
		for range 2 {
			if err := h.Unmount(t.Context(), r.Target); err != nil {
				t.Error(err)
			}
		}
		if _, err := os.Stat(r.Target); !os.IsNotExist(err) {
			t.Errorf("the mount point still exists: %v", err)
		}
	}
	blank := loopDevice(t, filepath.Join(dir, "blank"), 8<<20)
	if err := h.Mount(t.Context(), Request{Device: blank, Target: filepath.Join(dir, "x"), FS: "ext4"}); err == nil {
		t.Error("a device without a file system was mounted")
	}
	if data, err := os.ReadFile(filepath.Join(dir, "blank")); err != nil || strings.Trim(string(data), "\x00") != "" {
		t.Errorf("the device was written to (%v)", err)
	}
}

// mountForTest mounts a volume until the end of the test.
func mountForTest(t *testing.T, r Request) {
	t.Helper()
	if err := (Host{}).Mount(t.Context(), r); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { mustRun(t, "umount", r.Target) })
}

// TestReadOnlyMounts checks that readers see all synced files. One reader shares the mount with a writer. The
// other mounts a snapshot of the mounted file system, in which the files are only in the journal.
func TestReadOnlyMounts(t *testing.T) {
	tools.Need(t, "losetup", "mkfs.ext4", "mkfs.xfs", "e2fsck", "xfs_logprint", "mount")
	for _, fs := range []string{"ext4", "xfs"} {
		t.Run(fs, func(t *testing.T) {
			const size = 300 << 20
			dir := t.TempDir()
			inDir := func(name string) string { return filepath.Join(dir, name) }
			device := loopDevice(t, inDir("disk"), size)
			mustRun(t, "mkfs."+fs, "-q", device)
			mountForTest(t, Request{Device: device, Target: inDir("stage"), FS: fs})
			mustRun(t, "sh", "-c", `for i in $(seq 20); do echo row | dd of="$0/f$i" conv=fsync status=none; done`,
				inDir("stage"))
			mustRun(t, "cp", "--sparse=always", inDir("disk"), inDir("snapshot"))
			snapshot := loopDevice(t, inDir("snapshot"), size)
			mountForTest(t, Request{
				Device:      device,
				Target:      inDir("reader"),
				FS:          fs,
				StagingPath: inDir("stage"),
				ReadOnly:    true,
			})
			mountForTest(t, Request{Device: snapshot, Target: inDir("restored"), FS: fs, ReadOnly: true})
			for _, target := range []string{"reader", "restored"} {
				if got := mustRun(t, "sh", "-c", `cat "$0"/f*`, inDir(target)); got != strings.Repeat("row\n", 20) {
					t.Errorf("%s has %q", target, got)
				}
				if err := os.WriteFile(inDir(target+"/new"), nil, 0o600); err == nil {
					t.Errorf("%s is writable", target)
				}
			}
			if dirty, err := needsReplay(t.Context(), fs, snapshot); dirty || err != nil {
				t.Errorf("a second reader would replay the journal again: %t, %v", dirty, err)
			}
		})
	}
}
