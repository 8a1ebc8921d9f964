//go:build linux

package oshost

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-storage/holdfast/test/tools"
)

// testFS is a real file system on a loop device.
type testFS struct {
	t                  *testing.T
	image, device, dir string
}

func (m testFS) run(argv ...string) string {
	m.t.Helper()
	out, err := exec.Command(argv[0], argv[1:]...).CombinedOutput()
	if err != nil {
		m.t.Fatalf("%v: %v: %s", argv, err, out)
	}
	return strings.TrimSpace(string(out))
}

func mount(t *testing.T, kind, options string) testFS {
	t.Helper()
	tools.Need(t, "losetup", "mount", "mkfs."+kind)
	m := testFS{t: t, image: filepath.Join(t.TempDir(), "image"), dir: t.TempDir()}
	m.run("truncate", "-s", "320M", m.image)
	m.run("mkfs."+kind, "-q", m.image)
	out, err := exec.Command("losetup", "-f", "--show", m.image).CombinedOutput()
	if err != nil {
		t.Skipf("no loop devices: %s", out)
	}
	m.device = strings.TrimSpace(string(out))
	t.Cleanup(func() { m.run("losetup", "-d", m.device) })
	if out, err := exec.Command("mount", "-o", options, m.device, m.dir).CombinedOutput(); err != nil {
		t.Skipf("cannot mount %s: %s", kind, out)
	}
	t.Cleanup(func() { _ = m.ioctl(ioctlThaw); m.run("umount", m.dir) })
	return m
}

func (m testFS) ioctl(request uint) error {
	f, err := os.Open(m.dir)
	if err != nil {
		m.t.Fatal(err)
	}
	defer f.Close()
	return unix.IoctlSetInt(int(f.Fd()), request, 0)
}

// wantFrozen checks the state by attempting a freeze, which the kernel rejects if the file system is already
// frozen.
func (m testFS) wantFrozen(want bool) {
	m.t.Helper()
	err := m.ioctl(ioctlFreeze)
	if got := errors.Is(err, unix.EBUSY); got != want {
		m.t.Fatalf("frozen is %v (%v), want %v", got, err, want)
	}
	if err == nil {
		_ = m.ioctl(ioctlThaw)
	}
}

func TestFreezeWritesCachedData(t *testing.T) {
	for _, kind := range []string{"ext4", "xfs"} {
		t.Run(kind, func(t *testing.T) {
			m, f := mount(t, kind, "rw"), Freezer{Dir: t.TempDir()}
			if err := os.WriteFile(filepath.Join(m.dir, "file"), []byte("never synced"), 0o600); err != nil {
				t.Fatal(err)
			}
			thaw, err := f.Freeze(t.Context(), m.device, time.Hour)
			if err != nil || thaw == nil {
				t.Fatalf("not frozen: %v", err)
			}
			if err := f.ThawAbandoned(); err != nil {
				t.Error(err)
			}
			m.wantFrozen(true)
			m.run("grep", "-q", "never synced", m.image)
			if err := errors.Join(thaw(t.Context()), thaw(t.Context())); err != nil {
				t.Error(err)
			}
			m.wantFrozen(false)
		})
	}
}

func TestSyncWritesCachedData(t *testing.T) {
	m := mount(t, "ext4", "rw")
	err := os.WriteFile(filepath.Join(m.dir, "file"), []byte("never synced"), 0o600)
	if err := errors.Join(err, Freezer{}.Sync(t.Context(), m.device)); err != nil {
		t.Fatal(err)
	}
	m.run("grep", "-q", "-m1", "never synced", m.image)
}

func TestFreezeSkipsReadOnlyAndFrozen(t *testing.T) {
	for name, prepare := range map[string]func(t *testing.T) testFS{
		"read-only": func(t *testing.T) testFS { return mount(t, "ext4", "ro") },
		"frozen by the user": func(t *testing.T) testFS {
			m := mount(t, "ext4", "rw")
			_ = m.ioctl(ioctlFreeze)
			return m
		},
	} {
		t.Run(name, func(t *testing.T) {
			m, f := prepare(t), Freezer{Dir: t.TempDir()}
			if thaw, err := f.Freeze(t.Context(), m.device, time.Hour); thaw != nil ||
				errors.Join(err, f.ThawAbandoned()) != nil {
				t.Fatalf("Freeze froze the file system or failed: %v", err)
			}
			m.wantFrozen(name == "frozen by the user")
		})
	}
}

func TestThawWithReadOnlyRecords(t *testing.T) {
	m, f := mount(t, "ext4", "rw"), Freezer{Dir: t.TempDir()}
	m.run("touch", filepath.Join(f.Dir, filepath.Base(m.device)))
	m.run("mount", "-o", "bind,ro", f.Dir, f.Dir)
	defer m.run("umount", f.Dir)
	if err := m.ioctl(ioctlFreeze); err != nil {
		t.Fatal(err)
	}
	if err := f.ThawAbandoned(); !errors.Is(err, unix.EROFS) {
		t.Errorf("got %v, want an error about the remaining record", err)
	}
	m.wantFrozen(false)
}

func TestFreezeAlwaysThaws(t *testing.T) {
	for name, tt := range map[string]struct {
		limit  string
		signal os.Signal
	}{
		"time limit": {"2s", nil}, "terminated": {"1h", unix.SIGTERM}, "killed": {"1h", unix.SIGKILL},
	} {
		t.Run(name, func(t *testing.T) {
			m, f := mount(t, "ext4", "rw"), Freezer{Dir: t.TempDir()}
			cmd := exec.Command(os.Args[0], FreezeCommand, filepath.Join(f.Dir, filepath.Base(m.device)), tt.limit)
			p, err := startHelper(cmd)
			if err != nil {
				t.Fatal(err)
			}
			h := watchFreeze(p)
			defer func() { _ = h.release(context.Background()) }()
			if tt.signal != nil {
				<-h.frozen
				_ = cmd.Process.Signal(tt.signal)
			}
			<-h.exited
			m.wantFrozen(tt.signal == unix.SIGKILL)
			if err := f.ThawAbandoned(); err != nil {
				t.Fatal(err)
			}
			m.wantFrozen(false)
		})
	}
}
