package scenario

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// writtenAtOnce returns one of five scenarios that together add 100 volumes under a writer and create 100 resources.
// Each volume is written as soon as its request has returned. Four clients do that concurrently.
func writtenAtOnce(part int) Scenario {
	const resources, volumes = 4, 5
	run := func(ctx context.Context, t *testing.T, l *vm.Lab) {
		c := bringUpForNewVolumes(ctx, t, l, part%2 == 1)
		var clients sync.WaitGroup
		for i := range resources {
			clients.Go(func() {
				t.Run(fmt.Sprint("client", i), func(t *testing.T) {
					c.addUnderWriter(ctx, t, part*resources+i, volumes)
					for minor := 2000 + i*volumes; minor < 2000+(i+1)*volumes; minor++ {
						name := "new" + strconv.Itoa(minor)
						c.createOnLastNodes(ctx, t, name, minor)
						c.writeAndCompare(ctx, t, l.Node(2+minor%2), minor, name+"_00000")
					}
				})
			})
		}
		clients.Wait()
		c.expectNoStall(ctx, t)
	}
	return Scenario{Name: fmt.Sprint("replicated/written-at-once-", part), Binaries: true, Run: run,
		Modules: []string{"drbd", "drbd_transport_tcp"}}
}

// newVolumes is a cluster whose backing disks can be read.
type newVolumes struct {
	cluster
	// diskFormat turns the name of a volume into the path of its backing disk.
	diskFormat string
	// api saves starting the CLI, which takes seconds under emulation.
	api *client.Client
}

// longTimeSlices saves two thirds of the context switches, each of which empties the caches of an emulated CPU.
const longTimeSlices = `cd /sys/kernel/debug/sched
echo NO_WAKEUP_PREEMPTION >features; echo 12000000 >min_granularity_ns; echo 48000000 >latency_ns`

// bringUpForNewVolumes creates LVM or file pools, which differ in the timing of their steps.
func bringUpForNewVolumes(ctx context.Context, t *testing.T, l *vm.Lab, usesLVM bool) newVolumes {
	if l.Emulated() {
		shellOnAll(ctx, t, l, longTimeSlices)
	}
	shellOnAll(ctx, t, l, "setsid dmesg --follow >/run/dmesg 2>&1 </dev/null &") // the kernel's buffer wraps around
	if usesLVM {
		c := bringUp(ctx, t, l)
		return newVolumes{c, "/dev/vg/%s", c.hostClient(ctx, t)}
	}
	c := cluster{lab: l}
	shellOnAll(ctx, t, l, "mkfs.ext4 -q /dev/vdb; mkdir /srv/pool; mount /dev/vdb /srv/pool")
	c.startDaemons(ctx, t)
	for _, n := range l.Nodes() {
		c.runCLI(ctx, t, "node", "create", n.Name(), n.Addr(vm.NetA))
		c.runCLI(ctx, t, "storage-pool", "create", "filethin", n.Name(), pool, "/srv/pool")
	}
	c.awaitOnline(ctx, t)
	return newVolumes{c, "/srv/pool/%s.img", c.hostClient(ctx, t)}
}

// createOnLastNodes leaves n1, which runs the controller, without a disk.
func (c newVolumes) createOnLastNodes(ctx context.Context, t *testing.T, name string, minor int) {
	t.Helper()
	definition := v1.ResourceDefinitionCreate{ResourceDefinition: &v1.ResourceDefinition{Name: name}}
	_, err := c.api.ResourceDefinitions.Create(ctx, definition)
	noError(t, err)
	c.addVolume(ctx, t, name, minor)
	props := map[string]string{"StorPoolName": pool}
	_, err = c.api.Resources.Create(ctx, name, []v1.ResourceCreate{
		{Resource: &v1.Resource{NodeName: "n2", Props: props}},
		{Resource: &v1.Resource{NodeName: "n3", Props: props}},
	})
	noError(t, err)
}

func (c newVolumes) addVolume(ctx context.Context, t *testing.T, name string, minor int, opts ...client.Option) {
	t.Helper()
	_, err := c.api.VolumeDefinitions.Create(ctx, name, v1.VolumeDefinitionCreate{
		VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 8 << 10}, DRBDMinorNumber: new(int32(minor))}, opts...)
	noError(t, err)
}

// addUnderWriter adds volumes to a resource in use. variant selects the Primary, and whether there is an initial sync.
func (c newVolumes) addUnderWriter(ctx context.Context, t *testing.T, variant, volumes int) {
	name, user, minor := "vol"+strconv.Itoa(variant), c.lab.Node(1+variant%3), 3000+10*variant
	c.createOnLastNodes(ctx, t, name, minor)
	c.runCLI(ctx, t, "resource", "make-available", "n1", name)
	c.runCLI(ctx, t, "resource-definition", "set-property", name, "DrbdOptions/ForceInitialSync",
		strconv.FormatBool(variant%2 == 1))
	writer := fmt.Sprintf("export dev=/dev/drbd%d state=/run/writer%[1]d", minor)
	mustShell(ctx, t, user, writer+startSlowWriter)
	for number := 1; number <= volumes; number++ {
		c.addVolume(ctx, t, name, minor+number)
		c.writeAndCompare(ctx, t, user, minor+number, fmt.Sprintf("%s_%05d", name, number))
	}
	mustShell(ctx, t, user, writer+stopSlowWriter)
}

// startSlowWriter writes 16 KiB per second. It starts no process per write, which is expensive under emulation.
const startSlowWriter = `
touch $state; mkfifo $state.idle; exec 3<>$dev 4<>$state.idle
setsid bash -eo pipefail -c 'while [ -e $state ]; do
	for i in {1..100}; do [ -e $state ] || break; printf %16384d $RANDOM; read -t 1 -u 4 || true; done |
		dd of=$dev bs=4k iflag=fullblock oflag=direct status=none
done; touch $state.done' >$state.log 2>&1 </dev/null &
echo $! >$state.pid`

const stopSlowWriter = `
rm $state; timeout 60 tail --pid=$(<$state.pid) -f /dev/null
cat $state.log >&2; test -e $state.done`

// writeAndCompare writes to a device on user, and reads the data from the backing disks of n2 and n3.
func (c newVolumes) writeAndCompare(ctx context.Context, t *testing.T, user *vm.Node, minor int, volume string) {
	t.Helper()
	want := mustShell(ctx, t, user, fmt.Sprintf(`exec 3<>/dev/drbd%d; head -c 1M /dev/urandom >/run/data%[1]d
dd if=/run/data%[1]d of=/dev/drbd%[1]d bs=1M oflag=direct conv=nocreat status=none; md5sum </run/data%[1]d`, minor))
	disk := fmt.Sprintf(c.diskFormat, volume)
	for _, n := range c.lab.Nodes()[1:] {
		got := mustShell(ctx, t, n, fmt.Sprintf("dd if=%s bs=1M count=1 iflag=direct status=none | md5sum", disk))
		if got != want {
			t.Fatalf("%s has %s in %s, but %s wrote %s", n.Name(), got, volume, user.Name(), want)
		}
	}
	t.Logf("both disks have what %s wrote to %s", user.Name(), volume)
}

func (c newVolumes) expectNoStall(ctx context.Context, t *testing.T) {
	t.Helper()
	for _, n := range c.lab.Nodes()[1:] {
		mustShell(ctx, t, n, "pgrep -x dmesg; ! grep -E 'new current UUID: 0{16}|unexpected repl_state' /run/dmesg >&2")
		if log := n.DaemonLog(ctx, vm.BinarySatellite, math.MaxInt); strings.Contains(log, "reconnect to") {
			t.Errorf("DRBD has stalled on %s:\n%s", n.Name(), log)
		}
	}
}

// unfinishedVolume loses the Primary and the controller when only the other nodes have a new volume.
func unfinishedVolume(ctx context.Context, t *testing.T, l *vm.Lab) {
	const minor = 2000
	c, first, successor := bringUpForNewVolumes(ctx, t, l, true), l.Node(1), l.Node(2)
	c.createOnLastNodes(ctx, t, "vol", minor)
	c.runCLI(ctx, t, "resource", "make-available", "n1", "vol")
	writer := fmt.Sprintf("export dev=/dev/drbd%d state=/run/writer", minor)
	mustShell(ctx, t, first, writer+startSlowWriter+"\nsync")
	mustShell(ctx, t, first, "mount --bind /bin/false $(command -v drbdadm)")
	c.addVolume(ctx, t, "vol", minor+1, client.Wait(false))
	mustShell(ctx, t, successor, `timeout 120 bash -c "until drbdsetup status vol | grep peer-disk:Inconsistent
do sleep 1; done"`)
	// The Primary will return with a volume that its peers no longer have.
	mustShell(ctx, t, first, `timeout 60 bash -c 'until grep -rq \"adding\" /var/lib/holdfast-satellite
do sleep 1; done'
sync`)
	first.PowerOff()
	// An early promotion must fail, instead of making the blank volume UpToDate.
	mustShell(ctx, t, successor, `timeout 120 bash -c "until drbdsetup primary vol; do sleep 1; done"
drbdsetup secondary vol
test ! -e /sys/block/drbd2001`)
	c.writeAndCompare(ctx, t, successor, minor, "vol_00000")

	mustShell(ctx, t, successor, writer+startSlowWriter)
	noError(t, first.PowerOn(ctx))
	noError(t, first.StartSatellite(ctx))
	noError(t, first.StartController(ctx))
	c.awaitAllDisks(ctx, t, "vol", 2, diskless, upToDate, upToDate)
	c.writeAndCompare(ctx, t, successor, minor+1, "vol_00001")
	mustShell(ctx, t, successor, writer+stopSlowWriter)
}

// connectBeforeAttach replaces drbdadm. It widens the moment between the creation of the new minor and its attach, and
// lets the node start connecting to n1 in that moment.
const connectBeforeAttach = `cp $(command -v drbdadm) /run/drbdadm
cat >/run/drbdadm.sh <<'END'
#!/bin/bash
if [[ $* == *adjust* && ! -e /sys/block/drbd2001 ]]; then
	drbdsetup new-minor vol 2001 1
	iptables -F INPUT
	sleep 12
fi
exec /run/drbdadm "$@"
END
chmod +x /run/drbdadm.sh; mount --bind /run/drbdadm.sh $(command -v drbdadm)`

// volumeAddedWhileConnecting adds a volume while the two Secondaries reconnect.
func volumeAddedWhileConnecting(ctx context.Context, t *testing.T, l *vm.Lab) {
	const minor = 2000
	c, user, disk := bringUpForNewVolumes(ctx, t, l, true), l.Node(2), l.Node(3)
	c.createOnLastNodes(ctx, t, "vol", minor)
	c.runCLI(ctx, t, "resource", "make-available", "n1", "vol")
	writer := fmt.Sprintf("export dev=/dev/drbd%d state=/run/writer", minor)
	mustShell(ctx, t, user, writer+startSlowWriter)
	// The controller on n1 must still reach n3, so only DRBD's port is blocked.
	mustShell(ctx, t, disk, "iptables -A INPUT -s 10.77.0.1 -p tcp -m multiport --ports 7000:7999 -j DROP\n"+
		connectBeforeAttach)
	c.awaitOutput(ctx, t, "Connecting(n3)", "resource", "list")
	c.addVolume(ctx, t, "vol", minor+1)
	c.awaitAllDisks(ctx, t, "vol", 2, diskless, upToDate, upToDate)
	c.writeAndCompare(ctx, t, user, minor+1, "vol_00001")
	mustShell(ctx, t, user, writer+stopSlowWriter)
}

// recreateMinor deletes and creates the second minor, as a withdrawal does, and waits for the satellite's repair.
const recreateMinor = `kill -STOP $(pidof holdfast-satellite)
drbdsetup del-minor 2001; drbdsetup new-minor vol 2001 1 --diskless
timeout 60 bash -c 'while drbdsetup status vol | grep -q DUnknown; do sleep 1; done'
grep -x 0 /sys/block/drbd2001/size
kill -CONT $(pidof holdfast-satellite)
timeout 90 bash -c 'while grep -qx 0 /sys/block/drbd2001/size; do sleep 1; done'`

// disklessWithoutSize checks that a diskless volume that has missed its size gets it without disturbing a writer,
// first on another node and then on the same one.
func disklessWithoutSize(ctx context.Context, t *testing.T, l *vm.Lab) {
	const minor = 2000
	c, first := bringUpForNewVolumes(ctx, t, l, true), l.Node(1)
	c.createOnLastNodes(ctx, t, "vol", minor)
	c.runCLI(ctx, t, "resource", "make-available", "n1", "vol")
	c.addVolume(ctx, t, "vol", minor+1)
	for _, user := range []*vm.Node{l.Node(2), first} {
		writer := fmt.Sprintf("export dev=/dev/drbd%d state=/run/writer", minor)
		mustShell(ctx, t, user, writer+startSlowWriter)
		mustShell(ctx, t, first, recreateMinor)
		c.awaitAllDisks(ctx, t, "vol", 2, diskless, upToDate, upToDate)
		mustShell(ctx, t, user, writer+stopSlowWriter)
		c.writeAndCompare(ctx, t, first, minor+1, "vol_00001")
	}
}

// encryptedVolumeAdded loses the Primary right after it got a volume whose initial sync would take many minutes.
func encryptedVolumeAdded(ctx context.Context, t *testing.T, l *vm.Lab) {
	c, first, successor := bringUpForNewVolumes(ctx, t, l, true), l.Node(2), l.Node(3)
	c.runCLI(ctx, t, "encryption", "create-passphrase", "--passphrase", "correct horse battery")
	c.runCLI(ctx, t, "resource-definition", "create", "vol", "--layer-list", "drbd,luks,storage")
	c.addVolume(ctx, t, "vol", 2000)
	c.runCLI(ctx, t, "resource", "create", "n2", "n3", "vol", "--storage-pool", pool)
	c.awaitAllDisks(ctx, t, "vol", 1, diskless, upToDate, upToDate)
	mustShell(ctx, t, first, "export dev=/dev/drbd2000 state=/run/writer"+startSlowWriter)
	c.runCLI(ctx, t, "volume-definition", "create", "vol", "2G", "--minor", "2001")
	want := mustShell(ctx, t, first, `head -c 1M /dev/urandom >/run/data
dd if=/run/data of=/dev/drbd2001 bs=1M oflag=direct conv=nocreat status=none; md5sum </run/data`)
	first.PowerOff()
	got := mustShell(ctx, t, successor, `timeout 120 bash -c "until drbdsetup primary vol; do sleep 1; done"
dd if=/dev/drbd2001 bs=1M count=1 iflag=direct status=none | md5sum`)
	if got != want {
		t.Errorf("the successor reads %s, want %s", got, want)
	}
}
