package drbd_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	drbdlayer "github.com/holdfast-storage/holdfast/internal/satellite/layer/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// TestAttachInUse checks that I/O is set to suspend while a disk is attached to a resource that is in use
// over the network; otherwise a broken connection would cause I/O errors. After a crash at any step, the
// configuration is applied again, which restores the configured behavior.
func TestAttachInUse(t *testing.T) {
	plan := func(role, disk string) string {
		w := desiredWebResource()
		o := observedRunning(t, w)
		o.Lower[0] = drbdlayer.BackingDevice{
			Present:   true,
			SizeKiB:   8192,
			MetaKnown: true,
			Meta:      drbdlayer.Metadata{Found: true, NodeID: 0, MaxPeers: 7, Current: 0x99},
		}
		o.State.Role, o.State.Devices[0] = role, drbdlayer.Device{Minor: 1000, Disk: disk}
		out, err := drbdlayer.Plan(w, o)
		if err != nil {
			t.Fatal(err)
		}
		return string(formatPlan(out))
	}
	got, at := plan(drbd.RolePrimary, drbd.DiskDiskless), 0
	for _, step := range []string{"remove /var/lib/linstor.d/.backup/web.res", "adjust --skip-disk web",
		"drbdsetup resource-options web --on-no-data-accessible=suspend-io --on-no-quorum=suspend-io", "attach web/0"} {
		i := strings.Index(got[at:], step)
		if i < 0 {
			t.Fatalf("step %q is missing or out of order:\n%s", step, got)
		}
		at += i
	}
	if strings.Contains(got, "write /var/lib/linstor.d/.backup/web.res") {
		t.Errorf("the configuration is marked as applied:\n%s", got)
	}
	if got := plan("Secondary", drbd.DiskDiskless); strings.Contains(got, "suspend-io") ||
		!strings.Contains(got, "adjust web") {
		t.Errorf("not in use:\n%s", got)
	}
	if got := plan(drbd.RolePrimary, drbd.DiskUpToDate); strings.Contains(got, "attach") {
		t.Errorf("disk already attached:\n%s", got)
	}
}

// TestLayerAttachesInUse checks that suspend-io is in effect from before the attach until the attach has
// completed or failed.
func TestLayerAttachesInUse(t *testing.T) {
	l := newSimCluster(t, 2, 2, true)
	l.settle()
	n := l.nodes[1]
	suspendsIO := func() bool {
		r, err := hostio.RunChecked(context.Background(), n.m.Observer(),
			hostio.Command("drbdsetup", "show", "--json", "web"))
		if err != nil {
			t.Fatal(err)
		}
		return strings.Contains(string(r.Stdout), "suspend-io")
	}
	n.mustRun("drbdadm", "primary", "web")
	n.mustRun("drbdsetup", "detach", "1000")
	in, _, err := n.plan(n.input(false))
	if err != nil {
		t.Fatal(err)
	}
	recovery := n.layer.Recover(in)
	if len(recovery) == 0 || !slices.Contains(recovery[len(recovery)-1].Cmd.Argv, "--skip-disk") {
		t.Errorf("suspend-io stays in effect after a failure: %v", recovery)
	}
	if _, out, err := n.runRound(); err != nil || len(out.Steps) == 0 || !suspendsIO() {
		t.Errorf("suspend-io is not in effect: %v, %v", out.Steps, err)
	}
	if got := diskStates(l.settle()); got != "UpToDate UpToDate" || suspendsIO() {
		t.Errorf("disks %s, suspend-io in effect: %v", got, suspendsIO())
	}
}
