package scenario

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// spawnGrowDelete creates, resizes and deletes a volume with three replicas.
func spawnGrowDelete(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUp(ctx, t, l)
	c.spawn(ctx, t, "vol", "100M")
	c.awaitVolumes(ctx, t, map[string]int{"vol": 100})
	c.runCLI(ctx, t, "volume-definition", "set-size", "vol", "0", "200M")
	c.awaitVolumes(ctx, t, map[string]int{"vol": 200})
	c.runCLI(ctx, t, "resource-definition", "delete", "vol")
	c.awaitVolumes(ctx, t, nil)
}

// powerOffOne powers a node off during a spawn. It must catch up when it returns, with no duplicate or
// missing volume.
func powerOffOne(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUp(ctx, t, l)
	c.spawn(ctx, t, "before", "100M")
	c.awaitVolumes(ctx, t, map[string]int{"before": 100})
	c.spawnUntilCut(ctx, t, "during", func() { l.Node(3).PowerOff() })
	noError(t, l.Node(3).PowerOn(ctx))
	noError(t, l.Node(3).StartSatellite(ctx))
	c.awaitOnline(ctx, t)
	c.spawnMissing(ctx, t, "during")
	c.awaitVolumes(ctx, t, map[string]int{"before": 100, "during": 100})
}

// powerOffAll powers all nodes off during a spawn. Confirmed resources must exist afterward, and the
// unconfirmed request can be retried.
func powerOffAll(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUp(ctx, t, l)
	c.spawn(ctx, t, "before", "100M")
	c.awaitVolumes(ctx, t, map[string]int{"before": 100})
	c.spawnUntilCut(ctx, t, "during", l.PowerOffAll)
	noError(t, l.PowerOnAll(ctx))
	c.startDaemons(ctx, t)
	c.awaitOnline(ctx, t)
	c.spawnMissing(ctx, t, "during")
	c.awaitVolumes(ctx, t, map[string]int{"before": 100, "during": 100})
}

// spawnUntilCut starts a spawn and calls cut when node 2 starts to create the volume. The result of the
// request is ignored.
func (c cluster) spawnUntilCut(ctx context.Context, t *testing.T, name string, cut func()) {
	t.Helper()
	ended := make(chan error, 1)
	go func() {
		_, err := c.lab.Node(1).Run(ctx, vm.BinaryClient, "resource-group", "spawn-resources", group, name, "100M")
		ended <- err
	}()
	mustShell(ctx, t, c.lab.Node(2), "for i in $(seq 600); do pgrep -x lvcreate >/dev/null && exit; lvs vg/"+name+
		"_00000 >/dev/null 2>&1 && exit; done; exit 1")
	cut()
	t.Logf("the interrupted spawn returned: %v", <-ended)
}

// spawnMissing repeats a spawn if the interrupted request did not create the resource definition.
func (c cluster) spawnMissing(ctx context.Context, t *testing.T, name string) {
	t.Helper()
	var lists []struct {
		Name string `json:"name"`
	}
	out := c.runCLI(ctx, t, "-m", "--output-version", "v1", "resource-definition", "list")
	if err := decodeList(out, &lists); err != nil {
		t.Fatalf("read the resource definitions: %v in %s", err, out)
	}
	for _, d := range lists {
		if d.Name == name {
			return
		}
	}
	c.spawn(ctx, t, name, "100M")
}

// foreignUntouched checks that Holdfast never modifies volumes, volume groups and files that merely have
// names like its own.
func foreignUntouched(ctx context.Context, t *testing.T, l *vm.Lab) {
	const foreign = `
vgcreate -qq other /dev/disk/by-id/virtio-$(hostname)-data2
lvcreate -qq -y -L 16M -n vol_00000 other
lvcreate -qq -V 16M --thinpool pool -n foreign_00000 vg
lvcreate -qq -V 16M --thinpool pool -n taken_00000 vg
udevadm settle
for d in other/vol_00000 vg/foreign_00000 vg/taken_00000; do
	dd if=/dev/urandom of=/dev/$d bs=1M count=16 oflag=direct status=none
done
mkdir -p /var/lib/foreign
echo mine >/var/lib/foreign/vol_00000.img`
	const fingerprint = `
cd /dev
sha256sum other/vol_00000 vg/foreign_00000 vg/taken_00000 /var/lib/foreign/vol_00000.img
lvs --noheadings -o lv_uuid,lv_size,lv_tags other/vol_00000 vg/foreign_00000 vg/taken_00000`
	c := bringUp(ctx, t, l)
	shellOnAll(ctx, t, l, foreign)
	before := c.onEach(ctx, t, fingerprint)
	c.spawn(ctx, t, "vol", "100M")
	// On every node, a foreign volume has the name that Holdfast wants. Holdfast must report an error, in the
	// response or in the resource's state, and must not adopt, resize or remove that volume.
	out, err := l.Node(1).Run(ctx, vm.BinaryClient, "--no-color", "resource-group", "spawn-resources", group,
		"taken", "100M")
	if !strings.Contains(fmt.Sprint(err, out), "vg/taken_00000") {
		t.Errorf("spawning over a foreign volume returned %v %s; want the name of the volume", err, out)
	}
	c.runCLI(ctx, t, "volume-definition", "set-size", "vol", "0", "200M")
	// The failed resource can be deleted without affecting the foreign volume.
	c.runCLI(ctx, t, "resource-definition", "delete", "taken")
	c.runCLI(ctx, t, "resource-definition", "delete", "vol")
	c.emptyTrash(ctx, t)
	c.await(ctx, t, "the removal of volume vol", func() (bool, string) {
		got := c.volumes(ctx, t, l.Node(2))
		return len(got) == 2, fmt.Sprint(got)
	})
	after := c.onEach(ctx, t, fingerprint)
	for i, n := range l.Nodes() {
		if before[i] != after[i] {
			t.Errorf("%s: foreign objects changed:\nbefore\n%s\nafter\n%s", n.Name(), before[i], after[i])
		}
	}
}

// onEach runs a script on each VM in turn and returns the outputs.
func (c cluster) onEach(ctx context.Context, t *testing.T, text string) []string {
	t.Helper()
	var out []string
	for _, n := range c.lab.Nodes() {
		out = append(out, mustShell(ctx, t, n, text))
	}
	return out
}
