package scenario

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/test/lab/vm"
	"github.com/holdfast-storage/holdfast/test/torture"
)

// torturePool is small, so that it is quickly filled, and zeroes new chunks, so that unwritten blocks
// have a defined content. Writes to the full pool wait for space instead of failing after a minute;
// the recovery from failed writes has scenarios of its own.
const torturePool = `
modprobe dm_thin_pool; echo 0 >/sys/module/dm_thin_pool/parameters/no_space_timeout
echo 'options dm_thin_pool no_space_timeout=0' >/etc/modprobe.d/thin.conf
vgcreate -qq vg /dev/disk/by-id/virtio-$(hostname)-data1
lvcreate -qq --type thin-pool --zero y -L 256M -n pool vg
lvcreate -qq --type thin-pool --zero y -L 256M -n copies vg
udevadm settle; sync`

// databaseDisk gives the controller's database a file system that can be frozen.
const databaseDisk = `mkfs.ext4 -q /dev/disk/by-id/virtio-n1-data2
mkdir -p /srv/db /etc/linstor; mount /dev/disk/by-id/virtio-n1-data2 /srv/db
printf '[db]\npath = "/srv/db/holdfast.db"\n[encrypt]\npassphrase = "hush"\n' >/etc/linstor/linstor.toml`

// fillPool allocates all free space of the thin pool to a volume that Holdfast does not own.
const fillPool = reserveFreeSpace + `
lvcreate -qq --thin -V 1G -n filler vg/pool
read -r _ _ _ _ _ chunks _ < <(dmsetup status vg-pool-tpool)
dd if=/dev/zero of=/dev/vg/filler bs=64k count=$(( ${chunks#*/} - ${chunks%/*} )) oflag=direct status=none &>/dev/null &
while kill -0 $! 2>/dev/null && ! dmsetup status vg-pool-tpool | grep -q out_of_data_space; do sleep 0.5; done`

// removeFiller undoes fillPool. dd may be blocked on the full pool and then keeps its LV open, so the script
// extends the pool first.
const removeFiller = `pkill -KILL -f '^dd if=/dev/zero of=/dev/vg/filler' || true
lvreduce -qqf -L -16M vg/reserve
lvextend -qq -L +16M vg/pool
for i in $(seq 30); do lvremove -qqy vg/filler && exec ` + releaseFreeSpace + `; sleep 1; done; exit 1`

// tortureCluster runs package torture on DRBD with LVM thin pools. HOLDFAST_TORTURE_DURATION,
// HOLDFAST_TORTURE_SEED and HOLDFAST_TORTURE_STAGES override its options.
func tortureCluster(ctx context.Context, t *testing.T, l *vm.Lab) {
	duration, badDuration := time.ParseDuration(cmp.Or(os.Getenv("HOLDFAST_TORTURE_DURATION"), "10m"))
	seed, badSeed := strconv.ParseUint(cmp.Or(os.Getenv("HOLDFAST_TORTURE_SEED"), "1"), 10, 64)
	noError(t, errors.Join(badDuration, badSeed))
	c := cluster{lab: l}
	shellOnAll(ctx, t, l, torturePool)
	mustShell(ctx, t, l.Node(1), databaseDisk)
	c.startDaemons(ctx, t)
	for _, n := range l.Nodes() {
		c.runCLI(ctx, t, "node", "create", n.Name(), n.Addr(vm.NetA))
	}
	c.awaitOnline(ctx, t)
	for _, n := range l.Nodes() {
		c.runCLI(ctx, t, "storage-pool", "create", "lvmthin", n.Name(), torture.Pool, "vg/pool")
		c.runCLI(ctx, t, "storage-pool", "create", "lvmthin", n.Name(), torture.CopyPool, "vg/copies")
	}
	c.allowSlowSnapshots(ctx, t)
	if l.Emulated() {
		// Busy emulated VMs exceed DRBD's default ping timeout of half a second, which would add an unintended
		// fault.
		c.runCLI(ctx, t, "controller", "drbd-options", "--ping-timeout", "50")
	}
	c.startS3(ctx, t)
	c.createRemote(ctx, t, torture.Remote)

	options := torture.Options{Seed: seed, Duration: duration, Round: 5 * time.Minute, Workers: 3,
		Reconfigure: 30 * time.Second, Stages: strings.Fields(os.Getenv("HOLDFAST_TORTURE_STAGES")), Logf: t.Logf}
	counts, err := torture.Run(ctx, c.testbed(ctx, t), options)
	t.Logf("seed %d:\n%s", seed, counts)
	if err != nil {
		t.Error(err) // before the diagnostics, which take a while
		t.Fatal(c.diagnostics(context.WithoutCancel(ctx)))
	}
}

func (c cluster) nodeByName(name string) *vm.Node {
	nodes := c.lab.Nodes()
	return nodes[slices.IndexFunc(nodes, func(n *vm.Node) bool { return n.Name() == name })]
}

// hostClient returns an API client that runs outside the VMs.
func (c cluster) hostClient(ctx context.Context, t *testing.T) *client.Client {
	first := c.lab.Node(1)
	token, err := first.Get(ctx, "/var/lib/holdfast-controller/auth.json")
	noError(t, err)
	api, err := client.New(client.Config{Controllers: []string{first.ManagementAddr()}, Token: client.ParseToken(token),
		Transport: &http.Transport{DialContext: c.lab.Dial}})
	noError(t, err)
	return api
}

func (c cluster) testbed(ctx context.Context, t *testing.T) torture.Testbed {
	first, api := c.lab.Node(1), c.hostClient(ctx, t)
	var names []string
	for _, n := range c.lab.Nodes() {
		names = append(names, n.Name())
	}
	timeout := 5 * time.Minute
	if c.lab.Emulated() {
		// With four emulated VMs on two cores, a copy that two faults interrupt makes steady progress for six minutes.
		timeout *= 2
	}
	return torture.Testbed{API: api, Nodes: names, Replicated: true, Timeout: timeout,
		Faults: c.tortureFaults(names), Leftovers: c.leftovers,
		DeadDisk: torture.Fault{Name: "dead disk", Nodes: names[1:], Inject: c.pullDataDisk},
		Connect: func(token string) (*client.Client, error) {
			return client.New(client.Config{Controllers: []string{first.ManagementAddr()}, Token: token,
				Transport: &http.Transport{DialContext: c.lab.Dial}})
		},
		ExportDatabase: c.exportDatabase, ImportDatabase: c.importDatabase,
		Shell: func(ctx context.Context, node, text string, stdin []byte) ([]byte, error) {
			out, err := c.nodeByName(node).RunInput(ctx, string(stdin), "/bin/bash", "-euo", "pipefail", "-c", text)
			return []byte(out), err
		},
		CLI: func(ctx context.Context, stdin string, args ...string) error {
			_, err := first.RunInput(ctx, stdin, append([]string{vm.BinaryClient}, args...)...)
			return err
		}}
}

func (c cluster) leftovers(ctx context.Context) ([]string, error) {
	var out []string
	for _, n := range c.lab.Nodes() {
		found, err := n.Shell(ctx, `lvs --noheadings -o lv_name -S 'pool_lv=pool || pool_lv=copies' vg
drbdsetup status --json | jq -r '.[].name'
find /var/lib/linstor.d -name '*.res'
[ ! -d /srv/s3 ] || find /srv/s3/backups -type f`)
		if err != nil {
			return nil, err
		}
		for name := range strings.FieldsSeq(found) {
			out = append(out, n.Name()+": "+name)
		}
	}
	return out, nil
}

type heal = func(context.Context) error

// tortureFaults lists the faults. Node 1 runs the controller and the S3 server, so its power and
// its network stay on: losing that node would inject several faults at once.
func (c cluster) tortureFaults(nodes []string) []torture.Fault {
	fault := func(name string, effect torture.Effect, on []string,
		inject func(context.Context, *vm.Node) (heal, error)) torture.Fault {
		return torture.Fault{
			Name:   name,
			Effect: effect,
			Nodes:  on,
			Inject: func(ctx context.Context, node string) (heal, error) {
				return inject(ctx, c.nodeByName(cmp.Or(node, nodes[0])))
			},
		}
	}
	return []torture.Fault{
		fault("kill controller", torture.NoAlert, nil, func(ctx context.Context, n *vm.Node) (heal, error) {
			return c.lab.StartController, n.KillDaemon(ctx, vm.BinaryController)
		}),
		fault("freeze controller", torture.NoAlert, nil, freezeFault(vm.BinaryController)),
		fault("stalled database", torture.NoAlert, nil, scriptFault("fsfreeze -f /srv/db", "fsfreeze -u /srv/db")),
		fault("kill satellite", torture.SatelliteOffline, nodes, func(ctx context.Context, n *vm.Node) (heal, error) {
			return n.StartSatellite, n.KillDaemon(ctx, vm.BinarySatellite)
		}),
		fault("freeze satellite", torture.SatelliteOffline, nodes, freezeFault(vm.BinarySatellite)),
		fault("partition", torture.NodeOffline, nodes[1:], func(ctx context.Context, n *vm.Node) (heal, error) {
			return c.lab.Heal, c.lab.Isolate(ctx, slices.Index(nodes, n.Name())+1)
		}),
		fault("power failure", torture.NodeOffline, nodes[1:], func(_ context.Context, n *vm.Node) (heal, error) {
			n.PowerOff()
			return func(ctx context.Context) error {
				if err := n.PowerOn(ctx); err != nil {
					return err
				}
				return n.StartSatellite(ctx)
			}, nil
		}),
		fault("full pool", torture.PoolFull, nodes, scriptFault(fillPool, removeFiller)),
		fault("slow disk", torture.NoAlert, nodes, func(ctx context.Context, n *vm.Node) (heal, error) {
			return func(ctx context.Context) error { return n.ThrottleDisk(ctx, 1, 0) }, n.ThrottleDisk(ctx, 1, 20)
		}),
	}
}

// scriptFault returns a fault that one script starts and another one ends.
func scriptFault(start, end string) func(context.Context, *vm.Node) (heal, error) {
	return func(ctx context.Context, n *vm.Node) (heal, error) {
		_, err := n.Shell(ctx, start)
		return func(ctx context.Context) error { _, err := n.Shell(ctx, end); return err }, err
	}
}

func freezeFault(daemon string) func(context.Context, *vm.Node) (heal, error) {
	const signal = "pkill -%s -f '^/usr/local/bin/%s'"
	return scriptFault(fmt.Sprintf(signal, "STOP", daemon), fmt.Sprintf(signal, "CONT", daemon))
}
