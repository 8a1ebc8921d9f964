package drbd_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	drbdlayer "github.com/holdfast-storage/holdfast/internal/satellite/layer/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// If DRBD loses a peer's reply during an attach, the layer detects the stall and reconnects one peer, which
// lets DRBD continue.
func TestLayerRecoversFromStalledAttach(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newSimCluster(t, 3, 3, true)
		l.settle()
		n := l.nodes[2]
		n.mustRun("drbdsetup", "detach", "1000")
		n.drbd.StallAttach()
		n.mustRun("drbdadm", "adjust", "web")
		before := len(n.commands())
		for range 2 {
			if _, out, err := n.runRound(); err != nil || out.Volumes[0].DiskState != "Negotiating" {
				t.Fatalf("%+v, %v", out, err)
			}
		}
		if c := strings.Join(n.commands()[before:], "\n"); strings.Contains(c, "disconnect") {
			t.Fatalf("a peer was disconnected before the timeout:\n%s", c)
		}
		time.Sleep(6 * time.Second)
		if got := diskStates(l.settle()); got != "UpToDate UpToDate UpToDate" {
			t.Errorf("disks: %s", got)
		}
		if c := strings.Join(n.commands()[before:], "\n"); strings.Count(c, "disconnect") != 1 {
			t.Errorf("commands:\n%s", c)
		}
	})
}

// A stalled resync is restarted, at most once per minute. A resync that makes progress is left alone.
func TestLayerRecoversFromStalledResync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newSimCluster(t, 2, 2, false)
		l.net.HoldResync(true)
		l.settle()
		n := l.nodes[1]
		disconnects := func() int { return strings.Count(strings.Join(n.commands(), "\n"), "drbdsetup disconnect") }
		time.Sleep(59 * time.Second)
		l.settle()
		if got := disconnects(); got != 0 {
			t.Fatalf("disconnected %d times within a minute, want 0", got)
		}
		time.Sleep(2 * time.Second)
		l.settle()
		l.settle()
		if got := disconnects(); got != 1 {
			t.Fatalf("disconnected %d times after a minute, want 1", got)
		}
		time.Sleep(30 * time.Second)
		l.net.HoldResync(false)
		if got := diskStates(l.settle()); got != "UpToDate UpToDate" || disconnects() != 1 {
			t.Errorf("disks: %s, disconnected %d times", got, disconnects())
		}
	})
}

// TestStallRecoveryChoosesPeer checks which peer, if any, is disconnected to recover from a stall.
func TestStallRecoveryChoosesPeer(t *testing.T) {
	disk, resync := []drbdlayer.Stall{{Volume: 0, Peer: -1}}, []drbdlayer.Stall{{Volume: 0, Peer: 1, RemainingKiB: 4}}
	peer := func(w *drbdlayer.ObservedState, disk2, disk3 string) {
		for id, disk := range map[int]string{1: disk2, 2: disk3} {
			l := w.State.Connections[id]
			l.Volumes = map[int]drbdlayer.PeerDevice{0: {Disk: disk}}
			w.State.Connections[id] = l
		}
	}
	promote := func(o *drbdlayer.ObservedState, id int) {
		l := o.State.Connections[id]
		l.PeerRole = drbd.RolePrimary
		o.State.Connections[id] = l
	}
	for _, c := range []struct {
		name       string
		stalled    []drbdlayer.Stall
		change     func(*drbdlayer.ObservedState)
		disconnect string
		waits      bool
		inUse      bool
	}{
		{name: "timeout not yet reached", change: func(*drbdlayer.ObservedState) {}, waits: true},
		{
			name:       "the only peer with a disk",
			stalled:    disk,
			change:     func(o *drbdlayer.ObservedState) { peer(o, drbd.DiskUpToDate, drbd.DiskDiskless) },
			disconnect: "1 --force",
		},
		{
			name:    "no peer with a disk",
			stalled: disk,
			change:  func(o *drbdlayer.ObservedState) { peer(o, drbd.DiskDiskless, drbd.DiskDiskless) },
			waits:   true,
		},
		{name: "the peer without UpToDate data", stalled: disk, change: func(o *drbdlayer.ObservedState) {
			peer(o, drbd.DiskUpToDate, "Inconsistent")
			o.State.Role = drbd.RolePrimary
		}, disconnect: "2"},
		{name: "in use, another peer has the data", stalled: disk, change: func(o *drbdlayer.ObservedState) {
			peer(o, drbd.DiskUpToDate, drbd.DiskUpToDate)
			o.State.Role = drbd.RolePrimary
		}, disconnect: "1"},
		{name: "in use, no other peer has the data", stalled: disk, change: func(o *drbdlayer.ObservedState) {
			peer(o, drbd.DiskUpToDate, drbd.DiskDiskless)
			o.State.Role = drbd.RolePrimary
		}, disconnect: "1", inUse: true},
		{name: "a Secondary instead of the Primary", stalled: disk, change: func(o *drbdlayer.ObservedState) {
			peer(o, drbd.DiskUpToDate, drbd.DiskUpToDate)
			promote(o, 1)
		}, disconnect: "2 --force"},
		{name: "a diskless Secondary instead of the Primary", stalled: disk, change: func(o *drbdlayer.ObservedState) {
			peer(o, drbd.DiskUpToDate, drbd.DiskDiskless)
			promote(o, 1)
		}, disconnect: "2 --force"},
		{name: "only the Primary", stalled: disk, change: func(o *drbdlayer.ObservedState) {
			peer(o, drbd.DiskUpToDate, drbd.DiskDiskless)
			promote(o, 1)
			l := o.State.Connections[2]
			l.Connection = "Connecting"
			o.State.Connections[2] = l
		}, disconnect: "1"},
		{
			name:    "a bitmap exchange",
			stalled: []drbdlayer.Stall{{Volume: 0, Peer: 2}},
			change: func(o *drbdlayer.ObservedState) {
				o.State.Devices[0] = drbdlayer.Device{Minor: 1000, Disk: drbd.DiskUpToDate}
				o.State.Role = drbd.RolePrimary
			},
			disconnect: "2",
		},
		{name: "a resync", stalled: resync, change: func(o *drbdlayer.ObservedState) {
			o.State.Devices[0] = drbdlayer.Device{Minor: 1000, Disk: "Inconsistent"}
			peer(o, drbd.DiskUpToDate, drbd.DiskDiskless)
		}, disconnect: "1 --force"},
		{
			name:    "a resync to a volume in use, another peer has the data",
			stalled: resync,
			change: func(o *drbdlayer.ObservedState) {
				o.State.Devices[0] = drbdlayer.Device{Minor: 1000, Disk: "Inconsistent"}
				peer(o, drbd.DiskUpToDate, drbd.DiskUpToDate)
				o.State.Role = drbd.RolePrimary
			},
			disconnect: "1",
		},
		{
			name:    "a resync to a volume in use, no other peer has the data",
			stalled: resync,
			change: func(o *drbdlayer.ObservedState) {
				o.State.Devices[0] = drbdlayer.Device{Minor: 1000, Disk: "Inconsistent"}
				peer(o, drbd.DiskUpToDate, drbd.DiskDiskless)
				o.State.Role = drbd.RolePrimary
			},
			waits: true,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := desiredWebResource()
			o := observedRunning(t, w)
			o.State.Devices[0] = drbdlayer.Device{Minor: 1000, Disk: "Negotiating"}
			o.Stalls = c.stalled
			c.change(&o)
			out, err := drbdlayer.Plan(w, o)
			if err != nil {
				t.Fatal(err)
			}
			got := string(formatPlan(out))
			if (len(out.Waiting) > 0) != c.waits || (len(out.Steps) > 0) != (c.disconnect != "") {
				t.Fatalf("plan:\n%s", got)
			}
			if want := len(c.stalled) > 0; out.Stalled != want {
				t.Errorf("reported as stalled: %t, want %t", out.Stalled, want)
			}
			if c.disconnect == "" {
				return
			}
			// After a crash at any of these steps, the configuration must be applied again.
			order := []string{"remove /var/lib/linstor.d/.backup/web.res",
				"drbdsetup disconnect web " + c.disconnect + " #", "adjust web"}
			if c.inUse {
				order = []string{
					order[0], "drbdsetup resource-options web --on-no-data-accessible=suspend-io " +
						"--on-no-quorum=suspend-io", "drbdsetup disconnect web 1 --force", "drbdsetup connect web 1 #",
				}
			}
			at := 0
			for _, step := range order {
				i := strings.Index(got[at:], step)
				if i < 0 {
					t.Fatalf("step %q is missing or out of order:\n%s", step, got)
				}
				at += i
			}
			if c.inUse && strings.Contains(got, "adjust") {
				t.Errorf("adjust would fail the suspended I/O:\n%s", got)
			}
		})
	}
}

// TestReconnectPrecedesAdjustWhileSuspended checks that a peer that was disconnected while the resource is in
// use is reconnected before the configuration is applied again. Applying it first would fail the suspended
// I/O; see Stall.
func TestReconnectPrecedesAdjustWhileSuspended(t *testing.T) {
	w := desiredWebResource()
	o := observedRunning(t, w)
	o.LastApplied, o.State.Role = nil, drbd.RolePrimary
	o.State.Suspended.NoData = true
	plan := func(connection string) string {
		o.State.Connections[1] = drbdlayer.Link{
			Name:       "n2",
			Connection: connection,
			Volumes:    map[int]drbdlayer.PeerDevice{0: {Disk: "DUnknown"}},
		}
		out, err := drbdlayer.Plan(w, o)
		if err != nil {
			t.Fatal(err)
		}
		return string(formatPlan(out))
	}
	if got := plan(drbd.StandAlone); !strings.Contains(got, "drbdsetup connect web 1 ") ||
		strings.Contains(got, "adjust") {
		t.Errorf("StandAlone:\n%s", got)
	}
	if got := plan("Connecting"); strings.Contains(got, "drbdsetup") ||
		!strings.Contains(got, "waits: I/O is suspended until") {
		t.Errorf("connecting:\n%s", got)
	}
	o.State.Role = "Secondary"
	if got := plan(drbd.StandAlone); !strings.Contains(got, "adjust") {
		t.Errorf("not in use:\n%s", got)
	}
	o.State.Role, o.Stalls = drbd.RolePrimary, []drbdlayer.Stall{{Volume: -1, Peer: -1}}
	if got := plan("Connecting"); !strings.Contains(got, "adjust") {
		t.Errorf("still connecting after the timeout:\n%s", got)
	}
	o.Stalls, o.State.Suspended.NoData = nil, false
	if got := plan(drbd.Connected); !strings.Contains(got, "adjust") {
		t.Errorf("connected:\n%s", got)
	}
	// A changed configuration may be necessary to regain access to the data.
	o.State.Suspended.NoData, o.File = true, append([]byte("# older\n"), o.File...)
	w.Resource.Options = nil
	if got := plan("Connecting"); !strings.Contains(got, "adjust") {
		t.Errorf("changed configuration:\n%s", got)
	}
}

// A diskless minor that is deleted and created again gets no size, until the layer reconnects one peer.
func TestLayerRecoversFromMissingSize(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newSimCluster(t, 3, 2, true)
		l.settle()
		n := l.nodes[2]
		n.mustRun("drbdsetup", "del-minor", "1000")
		n.mustRun("drbdadm", "adjust", "web")
		if _, out, err := n.runRound(); err != nil || out.Devices[0].SizeKiB != 0 || len(out.Waiting) == 0 {
			t.Fatalf("want a wait for the size, got %+v, %v", out, err)
		}
		time.Sleep(6 * time.Second)
		l.settle()
		if _, out, err := n.runRound(); err != nil || out.Devices[0].SizeKiB == 0 {
			t.Errorf("want a size, got %+v, %v", out, err)
		}
		if c := strings.Join(n.commands(), "\n"); strings.Count(c, "disconnect") != 1 {
			t.Errorf("commands:\n%s", c)
		}
	})
}
