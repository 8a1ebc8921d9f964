package drbd_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/holdfast-storage/holdfast/api/link/v1"
)

// watch makes a node follow its DRBD events until the returned function is called.
func watch(t *testing.T, n *simNode) context.CancelFunc {
	ctx, cancel := context.WithCancel(t.Context())
	go func() { _ = n.layer.Watch(ctx, n.process, func(string) {}) }()
	synctest.Wait()
	return cancel
}

// The kernel detaches a failed disk and shows the Failed state only briefly. The layer must report the
// failure until the controller has handled it, leave the disk untouched in the meantime, and attach it again
// once the user declares it repaired.
func TestLayerRemembersFailedDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newSimCluster(t, 2, 2, true)
		l.settle()
		n := l.nodes[0]
		defer watch(t, n)()
		n.drbd.FailDisk("web", 0)
		synctest.Wait()
		before := len(n.commands())
		for range 3 {
			done, out, err := n.runRound()
			reportsFailure := out.Volumes[0].DiskState == "Failed" && len(out.Waiting) > 0
			if err != nil || !done || !reportsFailure {
				t.Fatalf("done %v, %+v, %v", done, out, err)
			}
		}
		for _, c := range n.commands()[before:] {
			if strings.Contains(c, "drbdmeta") || strings.Contains(c, "adjust") {
				t.Errorf("the failed disk was accessed: %s", c)
			}
		}

		// A preview must not clear the recorded failure.
		l.updateInstructions(func(d *link.DRBD) { d.SkipDisk = true })
		in := n.input(false)
		in.Preview = true
		if _, _, err := n.plan(in); err != nil {
			t.Fatal(err)
		}
		l.updateInstructions(func(d *link.DRBD) { d.SkipDisk = false })
		if _, out, err := n.runRound(); err != nil || out.Volumes[0].DiskState != "Failed" {
			t.Errorf("after a dry run: %+v, %v", out.Volumes[0], err)
		}

		l.updateInstructions(func(d *link.DRBD) { d.SkipDisk = true })
		if got := diskStates(l.settle()); got != "Diskless UpToDate" {
			t.Errorf("with SkipDisk: %s", got)
		}
		l.updateInstructions(func(d *link.DRBD) { d.SkipDisk = false })
		if got := diskStates(l.settle()); got != "UpToDate UpToDate" {
			t.Errorf("after the repair: %s", got)
		}
	})
}

// A disk that a user has attached manually no longer counts as failed.
func TestLayerForgetsFailureAfterManualAttach(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newSimCluster(t, 2, 2, true)
		l.settle()
		n := l.nodes[0]
		defer watch(t, n)()
		n.drbd.FailDisk("web", 0)
		synctest.Wait()
		if _, out, err := n.runRound(); err != nil || out.Volumes[0].DiskState != "Failed" {
			t.Fatalf("%+v, %v", out, err)
		}
		n.mustRun("drbdadm", "adjust", "web")
		if got := diskStates(l.settle()); got != "UpToDate UpToDate" {
			t.Errorf("disks: %s", got)
		}
	})
}

// A scan that started before the failure was noticed must not be taken as evidence that the disk was
// repaired.
func TestLayerRemembersFailureDespiteOlderScan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newSimCluster(t, 2, 2, true)
		l.settle()
		n := l.nodes[0]
		defer watch(t, n)()
		in := n.input(false)
		older, err := n.layer.Scan(t.Context(), n.process)
		if err != nil {
			t.Fatal(err)
		}
		n.drbd.FailDisk("web", 0)
		synctest.Wait()
		in.Observed = older
		if _, err := n.layer.Probe(t.Context(), n.process, in); err != nil {
			t.Fatal(err)
		}
		if _, out, err := n.runRound(); err != nil || out.Volumes[0].DiskState != "Failed" {
			t.Errorf("%+v, %v", out.Volumes[0], err)
		}
	})
}
