package scenario

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

const (
	satelliteArchive = "../../dist/images/holdfast-satellite.tar"
	manifests        = "../../k8s/deploy/base/"
)

// unpackImage turns the image archive $1 into the file system $2/image.ext4, with its configuration in /config.json.
const unpackImage = `cd "$2"; mkdir archive root; tar -C archive -xf "$1"
for blob in $(grep -o 'blobs/sha256/[0-9a-f]*' archive/manifest.json); do
	if [ -e root/config.json ]; then tar -C root --keep-directory-symlink -xzf "archive/$blob"; else cp "archive/$blob" root/config.json; fi
done
mke2fs -q -t ext4 -O ^has_journal -d root image.ext4 "$(($(du -sm root | cut -f1) + 64))M"`

// satelliteImage runs the satellites from the shipped image, with the namespaces and host paths of their
// pod, on nodes with udev. Checksums are taken outside the container.
func satelliteImage(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpFromImage(ctx, t, l)
	spawn := func(name, layers, count string) {
		c.runCLI(ctx, t, "resource-group", "create", name, "--place-count", count, "--storage-pool", pool,
			"--layer-list", layers)
		c.runCLI(ctx, t, "resource-group", "set-property", name, "FileSystem/Type", "ext4")
		c.runCLI(ctx, t, "resource-group", "spawn-resources", name, name, "32M")
		c.awaitCreated(ctx, t, name, count)
	}
	const fill = "dd if=/dev/urandom of=/mnt/data bs=1M count=16 status=none; "
	replicated := func(name, want string) {
		t.Helper()
		c.awaitDisks(ctx, t, name, upToDate, upToDate)
		for _, n := range l.Nodes() {
			if got := checksum(ctx, t, n, c.device(ctx, t, n, name), ""); got != want {
				t.Errorf("%s on %s has %s, want %s", name, n.Name(), got, want)
			}
		}
	}
	for name, layers := range map[string]string{"clear": "drbd,storage", "secret": "drbd,luks,storage"} {
		spawn(name, layers, "2")
		want := checksum(ctx, t, l.Node(1), c.device(ctx, t, l.Node(1), name), fill)
		c.awaitDisks(ctx, t, name, upToDate, upToDate)
		c.runCLI(ctx, t, "volume-definition", "set-size", name, "0", "64M")
		mustShell(ctx, t, l.Node(2), fmt.Sprintf("[ $(blockdev --getsize64 %s) -ge %d ]",
			c.device(ctx, t, l.Node(2), name), 64<<20))
		replicated(name, want)
	}

	metrics := mustShell(ctx, t, l.Node(2),
		`exec 3<>/dev/tcp/127.0.0.1/9942; printf 'GET /metrics HTTP/1.0\r\n\r\n' >&3; cat <&3`)
	if !strings.Contains(metrics, "drbd_device_quorum{") {
		t.Errorf("the satellite's metrics are:\n%s", metrics)
	}

	// The CSI driver restores an unreplicated volume into a replicated class with these requests.
	spawn("single", "storage", "1")
	owner := l.Node(1)
	if len(c.volumes(ctx, t, l.Node(2))) > len(c.volumes(ctx, t, owner)) {
		owner = l.Node(2)
	}
	want := checksum(ctx, t, owner, "/dev/vg/single_00000", fill)
	c.runCLI(ctx, t, "snapshot", "create", "single", "snap")
	c.runCLI(ctx, t, "resource-definition", "create", "restored", "--resource-group", "clear", "--layer-list",
		"drbd,storage")
	for _, object := range []string{"volume-definition", "resource"} {
		c.runCLI(ctx, t, "snapshot", object, "restore", "--from-resource", "single", "--from-snapshot", "snap",
			"--to-resource", "restored")
	}
	c.runCLI(ctx, t, "resource-definition", "auto-place", "restored")
	replicated("restored", want)

	c.runCLI(ctx, t, "snapshot", "delete", "single", "snap")
	for _, name := range []string{"clear", "secret", "single", "restored"} {
		c.runCLI(ctx, t, "resource-definition", "delete", name)
	}
	c.emptyTrash(ctx, t)
	for i, left := range c.onEach(ctx, t, "lvs --noheadings -o lv_name; dmsetup ls; find /dev/mapper /dev/vg || true") {
		if strings.Contains(left, "_00000") {
			t.Errorf("%s still has:\n%s", l.Node(i+1).Name(), left)
		}
	}
}

// awaitCreated waits until count replicas of a resource are ready. A request stops waiting, with a
// warning, before an emulated cryptsetup has finished.
func (c cluster) awaitCreated(ctx context.Context, t *testing.T, resource, count string) {
	t.Helper()
	c.await(ctx, t, "the creation of "+resource, func() (bool, string) {
		out := c.runCLI(ctx, t, "-m", "explain", "resource", resource)
		return strconv.Itoa(strings.Count(out, `"observed": "ready`)) == count, out
	})
}

// checksum mounts a device, runs commands, and returns the checksum of the file "data".
func checksum(ctx context.Context, t *testing.T, n *vm.Node, device, commands string) string {
	t.Helper()
	return mustShell(ctx, t, n, "mount "+device+" /mnt; "+commands+"sha256sum </mnt/data; umount /mnt")
}

func startFromImage(ctx context.Context, t *testing.T, l *vm.Lab) {
	t.Helper()
	archive, err := filepath.Abs(satelliteArchive)
	noError(t, err)
	if _, err := os.Stat(archive); err != nil {
		t.Skip("not run: needs 'make images':", err)
	}
	dir := t.TempDir()
	if out, err := exec.CommandContext(ctx, "sh", "-ec", unpackImage, "sh", archive, dir).CombinedOutput(); err != nil {
		t.Fatalf("unpack the image: %v: %s", err, out)
	}
	pod := `mkdir -p /pod; mount -o loop /image.ext4 /pod; mount -t proc proc /pod/proc; mount -t sysfs sysfs /pod/sys
` + preparePod(t) + `exec env -i $(jq -r '.config.Env[]' /pod/config.json) /usr/sbin/chroot /pod $(jq -r '.config.Entrypoint[]' /pod/config.json)`
	noError(t, l.Each(ctx, func(ctx context.Context, n *vm.Node) error {
		f, err := os.Open(filepath.Join(dir, "image.ext4"))
		if err != nil {
			return err
		}
		defer f.Close()
		if err := n.Put(ctx, "/image.ext4", 0o600, f); err != nil {
			return err
		}
		_, err = n.Daemon(ctx, vm.BinarySatellite, nil, "unshare", "--mount", "--ipc", "--pid", "--fork",
			"sh", "-ec", pod)
		return err
	}))
}

func readManifest(t *testing.T, name string, into any) {
	t.Helper()
	data, err := os.ReadFile(manifests + name)
	noError(t, err)
	noError(t, yaml.Unmarshal(data, into))
}

// preparePod returns the commands that give /pod the volumes of the satellite's pod, and run its init container.
func preparePod(t *testing.T) string {
	t.Helper()
	type container struct {
		Command      []string
		VolumeMounts []struct{ Name, MountPath string }
	}
	type podSpec struct {
		InitContainers, Containers []container
		Volumes                    []struct {
			Name     string
			HostPath struct{ Path string }
		}
	}
	var daemonSet struct {
		Spec struct{ Template struct{ Spec podSpec } }
	}
	var configMap struct{ Data map[string]string }
	readManifest(t, "satellite.yaml", &daemonSet)
	readManifest(t, "satellite-metrics.yaml", &configMap)
	pod, paths := daemonSet.Spec.Template.Spec, map[string]string{}
	for _, v := range pod.Volumes {
		paths[v.Name] = cmp.Or(v.HostPath.Path, "/run/configmap")
	}
	var commands strings.Builder
	for _, m := range pod.Containers[0].VolumeMounts {
		fmt.Fprintf(&commands, "mkdir -p %[1]s /pod%[2]s; mount --rbind %[1]s /pod%[2]s\n", paths[m.Name], m.MountPath)
	}
	for name, text := range configMap.Data {
		fmt.Fprintf(&commands, "cat >/run/configmap/%s <<'END'\n%sEND\n", name, text)
	}
	fmt.Fprintf(&commands, "chroot /pod sh <<'END'\n%sEND\n", pod.InitContainers[0].Command[2])
	return commands.String()
}

// bringUpFromImage starts the satellites from the image, and creates nodes, pools and the master passphrase.
func bringUpFromImage(ctx context.Context, t *testing.T, l *vm.Lab) cluster {
	t.Helper()
	c := cluster{lab: l}
	startFromImage(ctx, t, l)
	noError(t, l.StartController(ctx))
	for _, n := range l.Nodes() {
		c.runCLI(ctx, t, "node", "create", n.Name(), n.Addr(vm.NetA))
	}
	c.awaitOnline(ctx, t)
	for _, n := range l.Nodes() {
		disk := strings.TrimSpace(mustRun(ctx, t, n, "readlink", "-f", n.Disk(1)))
		c.runCLI(ctx, t, "physical-storage", "create-device-pool", "lvmthin", n.Name(), disk, "--pool-name", "vg/pool",
			"--storage-pool", pool)
	}
	c.runCLI(ctx, t, "encryption", "create-passphrase", "--passphrase", "hush")
	return c
}
