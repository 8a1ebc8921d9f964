package scenario

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// wipeController removes the controller's database, its backups, its CA and its tokens.
const wipeController = `rm -rf /var/lib/holdfast /var/lib/linstor /var/lib/holdfast-controller`

// disturbances prints the kernel's messages about resyncs, lost connections and I/O errors since the marker.
const disturbances = `dmesg | sed -n '/lab: wiping the controller/,$p' |
	grep -aE 'Began resync|conn\( Connected ->|disk\( UpToDate ->|susp-io\(|I/O error' || true`

// controllerDiskWiped wipes the controller's disk under load, and rebuilds the database from the nodes.
func controllerDiskWiped(ctx context.Context, t *testing.T, l *vm.Lab) {
	const passphrase = "correct horse battery"
	c, writer := bringUpReplicated(ctx, t, l), l.Node(2)
	c.allowSlowSnapshots(ctx, t)
	c.runCLI(ctx, t, "encryption", "create-passphrase", "--passphrase", passphrase)
	c.runCLI(ctx, t, "resource-group", "spawn-resources", threeReplicaGroup, "vol", "64M")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	sums := map[string]string{}
	for name, layers := range map[string]string{"pair": "drbd,storage", "secret": "drbd,luks,storage"} {
		c.defineResource(ctx, t, name, "32M", layers)
		c.placeReplica(ctx, t, name, l.Node(1))
		c.placeReplica(ctx, t, name, l.Node(2))
		c.awaitDisks(ctx, t, name, upToDate, upToDate, diskless)
		sums[name] = createTestFile(ctx, t, writer, c.device(ctx, t, writer, name), "/run/fill", 8)
		mustRun(ctx, t, writer, "umount", "/run/fill")
		c.runCLI(ctx, t, "snapshot", "create", name, "before")
	}
	c.startLoad(ctx, t, writer, "vol")
	c.runCLI(ctx, t, "snapshot", "create", "vol", "busy")
	c.awaitListed(ctx, t, "vol", 3)
	want := c.objects(ctx, t)

	shellOnAll(ctx, t, l, "echo 'lab: wiping the controller' >/dev/kmsg")
	noError(t, l.Node(1).KillDaemon(ctx, vm.BinaryController))
	mustShell(ctx, t, l.Node(1), wipeController)
	// The records must survive a restart of a satellite.
	noError(t, l.Node(3).KillDaemon(ctx, vm.BinarySatellite))
	noError(t, l.Node(3).StartSatellite(ctx))
	noError(t, l.StartController(ctx))
	c.await(ctx, t, "an empty controller", func() (bool, string) {
		out, err := l.Node(1).Run(ctx, vm.BinaryClient, "node", "list")
		return err == nil && !strings.Contains(out, "n1"), out
	})
	for _, n := range l.Nodes() {
		mustRun(ctx, t, n, vm.BinarySatellite, "leave", "--force")
		c.runCLI(ctx, t, "node", "create", n.Name(), n.Addr(vm.NetA))
	}
	t.Logf("preview:\n%s", c.runCLI(ctx, t, "--no-color", "recover"))
	c.runCLI(ctx, t, "recover", "--confirm")
	c.runCLI(ctx, t, "encryption", "enter-passphrase", "--passphrase", passphrase)
	c.awaitOnline(ctx, t)
	c.await(ctx, t, "the former objects:\n"+want, func() (bool, string) {
		got := c.objects(ctx, t)
		return got == want, got
	})
	c.awaitWrites(ctx, t, writer)
	if found := strings.Join(c.onEach(ctx, t, disturbances), ""); found != "" {
		t.Errorf("the recovery has disturbed DRBD:\n%s", found)
	}
	c.stopLoad(ctx, t, writer)
	for _, n := range l.Nodes() {
		c.verifyLoad(ctx, t, n, "vol")
	}
	for name, sum := range sums {
		c.checkRecoveredData(ctx, t, name, sum)
	}
}

// checkRecoveredData checks a resource's file on all nodes and in its snapshot. Restoring an encrypted snapshot
// shows that its key was recovered.
func (c cluster) checkRecoveredData(ctx context.Context, t *testing.T, name, sum string) {
	t.Helper()
	for _, n := range c.lab.Nodes() {
		checkSum(t, name+" on "+n.Name(), mountAndChecksum(ctx, t, n, c.device(ctx, t, n, name)), sum)
	}
	restored, n := name+"-restored", c.lab.Node(1)
	c.runCLI(ctx, t, "resource-definition", "create", restored)
	for _, object := range []string{"volume-definition", "resource"} {
		c.runCLI(ctx, t, "snapshot", object, "restore", "--from-resource", name, "--from-snapshot", "before",
			"--to-resource", restored)
	}
	c.awaitDisks(ctx, t, restored, upToDate, upToDate)
	checkSum(t, "the snapshot of "+name, mountAndChecksum(ctx, t, n, c.device(ctx, t, n, restored)), sum)
}

// objects describes the identities of the storage pools, replicas, volumes and snapshots that the API lists.
func (c cluster) objects(ctx context.Context, t *testing.T) string {
	t.Helper()
	var lines []string
	for _, noun := range []string{"storage-pool", "volume", "snapshot"} {
		var objects []struct {
			UUID    string   `json:"uuid"`
			Name    string   `json:"name"`
			Node    string   `json:"node_name"`
			Nodes   []string `json:"nodes"`
			Flags   []string `json:"flags"`
			Volumes []struct {
				UUID string `json:"uuid"`
				Path string `json:"device_path"`
			} `json:"volumes"`
		}
		noError(t, decodeList(c.runCLI(ctx, t, "-m", "--output-version", "v1", noun, "list"), &objects))
		for _, o := range objects {
			text, err := json.Marshal(o)
			noError(t, err)
			lines = append(lines, fmt.Sprintf("%s %s", noun, text))
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}
