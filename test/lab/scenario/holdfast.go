package scenario

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

const (
	pool  = "thin"
	group = "three"
)

// cluster is Holdfast running in the lab: the controller on node 1, and a satellite and an LVM_THIN storage
// pool on every node.
type cluster struct {
	lab *vm.Lab
}

// bringUp starts Holdfast on fresh VMs and creates the nodes, the storage pools and a resource group with
// three replicas.
func bringUp(ctx context.Context, t *testing.T, l *vm.Lab) cluster {
	t.Helper()
	c := cluster{lab: l}
	shellOnAll(ctx, t, l, thinPool)
	c.startDaemons(ctx, t)
	c.register(ctx, t)
	return c
}

// register creates the nodes, the storage pools and the resource group.
func (c cluster) register(ctx context.Context, t *testing.T) {
	t.Helper()
	l := c.lab
	for _, n := range l.Nodes() {
		c.runCLI(ctx, t, "node", "create", n.Name(), n.Addr(vm.NetA))
	}
	c.awaitOnline(ctx, t)
	for _, n := range l.Nodes() {
		c.runCLI(ctx, t, "storage-pool", "create", "lvmthin", n.Name(), pool, "vg/pool")
	}
	c.runCLI(ctx, t, "resource-group", "create", group, "--place-count", "3", "--storage-pool", pool,
		"--layer-list", "storage")
	c.runCLI(ctx, t, "volume-group", "create", group)
}

func (c cluster) startDaemons(ctx context.Context, t *testing.T) {
	t.Helper()
	noError(t, c.lab.StartSatellites(ctx))
	noError(t, c.lab.StartController(ctx))
}

// client runs the CLI on node 1. It returns what a user would see, with warnings and errors, or else only the JSON.
func (c cluster) client(ctx context.Context, args ...string) (string, error) {
	argv := append([]string{vm.BinaryClient}, args...)
	if !slices.Contains(args, "-m") {
		argv = append([]string{"sh", "-c", `exec "$@" 2>&1`, "sh"}, argv...)
	}
	return c.lab.Node(1).Run(ctx, argv...)
}

// runCLI runs the CLI on node 1 and fails the test if the command fails.
func (c cluster) runCLI(ctx context.Context, t *testing.T, args ...string) string {
	t.Helper()
	out, err := c.client(ctx, args...)
	if err != nil {
		t.Fatalf("%v\n%s\ncontroller's log:\n%s", err, out, c.lab.Node(1).DaemonLog(ctx, vm.BinaryController, 20))
	}
	return out
}

func (c cluster) spawn(ctx context.Context, t *testing.T, name, size string) {
	t.Helper()
	c.runCLI(ctx, t, "resource-group", "spawn-resources", group, name, size)
}

// awaitOnline waits until all satellites are online.
func (c cluster) awaitOnline(ctx context.Context, t *testing.T) {
	t.Helper()
	c.await(ctx, t, "all nodes online", func() (bool, string) {
		out := c.runCLI(ctx, t, "-m", "--output-version", "v1", "node", "list")
		var nodes []nodeState
		if err := decodeList(out, &nodes); err != nil {
			return false, err.Error()
		}
		offline := slices.ContainsFunc(nodes, func(n nodeState) bool { return n.ConnectionStatus != "ONLINE" })
		return len(nodes) == len(c.lab.Nodes()) && !offline, out
	})
}

type nodeState struct {
	ConnectionStatus string `json:"connection_status"`
}

// decodeList decodes the CLI's JSON output, which is either a list or a list that contains one list.
func decodeList(out string, into any) error {
	var nested []json.RawMessage
	if json.Unmarshal([]byte(out), &nested) == nil && len(nested) == 1 &&
		strings.HasPrefix(strings.TrimSpace(string(nested[0])), "[") {
		return json.Unmarshal(nested[0], into)
	}
	return json.Unmarshal([]byte(out), into)
}

// volumes returns the thin volumes of a node as sorted "name size" strings. It asks LVM, so that the result
// does not depend on what Holdfast reports.
func (c cluster) volumes(ctx context.Context, t *testing.T, n *vm.Node) []string {
	t.Helper()
	out := mustRun(ctx, t, n, "lvs", "--noheadings", "--units", "m", "--nosuffix", "--separator", " ", "-o",
		"lv_name,lv_size", "-S", "pool_lv=pool", "vg")
	var volumes []string
	for line := range strings.Lines(out) {
		if line = strings.TrimSpace(line); line != "" {
			volumes = append(volumes, line)
		}
	}
	slices.Sort(volumes)
	return volumes
}

// awaitVolumes waits until every node has exactly the given volumes. The map holds sizes in MiB by resource
// name. It purges the trash.
func (c cluster) awaitVolumes(ctx context.Context, t *testing.T, want map[string]int) {
	t.Helper()
	lines := []string{}
	for name, size := range want {
		lines = append(lines, fmt.Sprintf("%s_00000 %d.00", name, size))
	}
	slices.Sort(lines)
	for _, n := range c.lab.Nodes() {
		c.await(ctx, t, fmt.Sprintf("volumes %q on %s", lines, n.Name()), func() (bool, string) {
			got := c.volumes(ctx, t, n)
			if strings.Contains(fmt.Sprint(got), "trash-") {
				c.emptyTrash(ctx, t)
			}
			return slices.Equal(got, lines) || len(got)+len(lines) == 0, fmt.Sprintf("%q", got)
		})
	}
}

// diagnostics returns the cluster's status, logs and processes, for use in a failure message.
func (c cluster) diagnostics(ctx context.Context) string {
	var b strings.Builder
	for _, args := range [][]string{{"node", "list"}, {"resource", "list-volumes"}, {"--no-color", "doctor"}} {
		out, err := c.lab.Node(1).Run(ctx, append([]string{vm.BinaryClient}, args...)...)
		fmt.Fprintf(&b, "%s: %v\n%s\n", strings.Join(args, " "), err, out)
	}
	fmt.Fprintf(&b, "controller's log:\n%s\n", c.lab.Node(1).DaemonLog(ctx, vm.BinaryController, 20))
	for _, n := range c.lab.Nodes() {
		busy, _ := n.Shell(ctx,
			"uptime; ps -eo pid,ppid,stat,wchan:20,etime,args --sort=-etime | grep -v ' \\[' | tail -25")
		generations, _ := n.Shell(ctx, "for p in 0 1 2; do drbdsetup get-gi vol $p 0; done 2>&1; true")
		fmt.Fprintf(&b, "%s: satellite's log:\n%s\nprocesses:\n%s\ngenerations:\n%s\n",
			n.Name(), n.DaemonLog(ctx, vm.BinarySatellite, 20), busy, generations)
	}
	return b.String()
}

// stepTimeout is how long a step may take on emulated VMs.
const stepTimeout = 3 * time.Minute

// pollPause is the pause after each poll. A poll can take longer than this on an emulated VM, so a ticker would
// leave the VM no time for the work that is awaited.
const pollPause = time.Second

// await polls reached until it returns true. On timeout, it fails the test with the last state that reached
// described. Wait until data can be read, never until it is correct: polling would hide a wrong read.
func (c cluster) await(ctx context.Context, t *testing.T, what string, reached func() (bool, string)) {
	t.Helper()
	c.awaitWithin(ctx, t, what, time.NewTimer(stepTimeout), reached)
}

// awaitProgress is like await, but restarts the timeout whenever the described state changes. Use it for work
// whose total duration depends on the speed of the host.
func (c cluster) awaitProgress(ctx context.Context, t *testing.T, what string, reached func() (bool, string)) {
	t.Helper()
	timer, before := time.NewTimer(stepTimeout), ""
	c.awaitWithin(ctx, t, what, timer, func() (bool, string) {
		ok, now := reached()
		if now != before {
			timer.Reset(stepTimeout)
			before = now
		}
		return ok, now
	})
}

func (c cluster) awaitWithin(
	ctx context.Context, t *testing.T, what string, end *time.Timer, reached func() (bool, string),
) {
	t.Helper()
	defer end.Stop()
	for {
		ok, last := reached()
		if ok {
			return
		}
		reason := fmt.Sprintf("timed out after %s", stepTimeout)
		select {
		case <-time.After(pollPause):
			continue
		case <-ctx.Done():
			reason = ctx.Err().Error()
		case <-end.C:
			noteTimeout(ctx, t, what)
		}
		t.Fatalf("waiting for %s: %s; last seen: %s\n%s", what, reason, last, c.diagnostics(context.WithoutCancel(ctx)))
	}
}
