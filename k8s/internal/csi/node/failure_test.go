package node

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/container-storage-interface/spec/lib/go/csi"

	"github.com/holdfast-storage/holdfast/k8s/internal/csi/controller"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/mount"
	"github.com/holdfast-storage/holdfast/test/tools"
)

// volume is a real file system on a loop device, for which the test plays the kubelet.
type volume struct {
	*testing.T
	server          *Server
	dir, device, fs string
}

func newVolume(t *testing.T, fs string) volume {
	tools.Need(t, "losetup", "mkfs.ext4", "mkfs.xfs", "e2fsck", "xfs_io", "mount")
	v := volume{T: t, server: New(Config{Mounter: mount.Host{}}), dir: t.TempDir(), fs: fs}
	v.device = v.shell("truncate -s 300M disk && mkfs." + fs + " -q disk && losetup -f --show disk")
	t.Cleanup(func() { v.shell("umount -q old second new stage; losetup -d $DEVICE") })
	v.must(v.publish("old"))
	v.shell("echo kept >old/f && sync old/f old")
	return v
}

func (v volume) shell(script string) string {
	v.Helper()
	c := exec.Command("sh", "-c", script)
	c.Dir, c.Env = v.dir, append(os.Environ(), "DEVICE="+v.device)
	out, err := c.CombinedOutput()
	if err != nil {
		v.Fatalf("%s: %v: %s", script, err, out)
	}
	return strings.TrimSpace(string(out))
}

func (v volume) must(err error) {
	v.Helper()
	if err != nil {
		v.Fatal(err)
	}
}

func (v volume) publish(pod string) error {
	_, err := v.server.NodePublishVolume(v.Context(), &csi.NodePublishVolumeRequest{
		VolumeId:          "pvc-1",
		StagingTargetPath: filepath.Join(v.dir, "stage"),
		TargetPath:        filepath.Join(v.dir, pod),
		PublishContext:    map[string]string{controller.ContextDevice: v.device},
		VolumeCapability: &csi.VolumeCapability{
			AccessType: &csi.VolumeCapability_Mount{Mount: &csi.VolumeCapability_MountVolume{FsType: v.fs}},
		},
	})
	return err
}

func (v volume) unpublish(pod string) {
	v.Helper()
	_, err := v.server.NodeUnpublishVolume(v.Context(),
		&csi.NodeUnpublishVolumeRequest{VolumeId: "pvc-1", TargetPath: filepath.Join(v.dir, pod)})
	v.must(err)
}

// TestFailedFileSystem replaces a pod without unstaging its volume in between, as the kubelet does.
func TestFailedFileSystem(t *testing.T) {
	const shutDown = "xfs_io -x -c shutdown stage"
	for name, tt := range map[string]struct{ fs, fault string }{
		"xfs":            {"xfs", shutDown},
		"ext4 shut down": {"ext4", shutDown},
		"ext4 read-only": {"ext4", "mount -o remount,errors=remount-ro stage && " +
			"echo test >/sys/fs/ext4/${DEVICE#/dev/}/trigger_fs_error"},
	} {
		t.Run(name, func(t *testing.T) {
			v := newVolume(t, tt.fs)
			v.must(v.publish("second"))
			v.shell("echo healthy >old/g && test -e second/g")
			v.unpublish("second")

			v.shell(tt.fault)
			if err := v.publish("new"); err == nil || !strings.Contains(err.Error(), filepath.Join(v.dir, "old")) {
				t.Fatalf("while the old pod has the failed file system: %v", err)
			}
			health, err := v.server.NodeGetVolumeHealth(t.Context(), &csi.NodeGetVolumeHealthRequest{
				VolumeId: "pvc-1", VolumePublishPath: filepath.Join(v.dir, "old")})
			if err != nil || !strings.Contains(health.String(), "FileSystemFailed") {
				t.Errorf("health: %v, %v", health, err)
			}
			v.unpublish("old")
			v.must(v.publish("new"))
			if got := v.shell("echo more >>new/f && sync new/f && cat new/f"); got != "kept\nmore" {
				t.Errorf("the new pod reads %q", got)
			}

			v.shell(tt.fault)
			v.unpublish("new")
			_, err = v.server.NodeUnstageVolume(t.Context(), &csi.NodeUnstageVolumeRequest{
				VolumeId: "pvc-1", StagingTargetPath: filepath.Join(v.dir, "stage")})
			v.must(err)
			v.shell(`! grep "^$DEVICE " /proc/mounts`)
		})
	}
}

// TestFailedFileSystemHeldElsewhere keeps the file system alive without a visible mount, as another mount
// namespace does. Mounting the device then returns the same failed file system.
func TestFailedFileSystemHeldElsewhere(t *testing.T) {
	for _, fs := range []string{"xfs", "ext4"} {
		t.Run(fs, func(t *testing.T) {
			v := newVolume(t, fs)
			holder, err := os.Open(filepath.Join(v.dir, "old", "f"))
			v.must(err)
			defer holder.Close()
			v.shell("xfs_io -x -c shutdown stage && umount -l old")
			for range 2 {
				if err := v.publish("new"); err == nil {
					t.Fatal("the new pod got the failed file system")
				}
			}
			_ = holder.Close() // may report the shutdown
			v.must(v.publish("new"))
			v.shell("grep kept new/f && touch new/g")
		})
	}
}
