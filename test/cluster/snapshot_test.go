package cluster

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// phased counts the phases of snapshots that a node is asked for, and may refuse one.
type phased struct {
	link.Peer
	seen   func(wire.SnapshotPhase)
	refuse func(wire.SnapshotPhase) error
}

func (p phased) Snapshot(ctx context.Context, c wire.SnapshotRequest) (wire.SnapshotResponse, error) {
	p.seen(c.Phase)
	if err := p.refuse(c.Phase); err != nil {
		return wire.SnapshotResponse{}, err
	}
	return p.Peer.Snapshot(ctx, c)
}

// refusing has a node take no part of a snapshot while fail is set.
func refusing(node string, fail *bool) func(*Node, link.Peer) link.Peer {
	return func(n *Node, p link.Peer) link.Peer {
		return phased{Peer: p, seen: func(wire.SnapshotPhase) {}, refuse: func(at wire.SnapshotPhase) error {
			if *fail && n.Name == node && at == wire.SnapshotTake {
				return context.DeadlineExceeded
			}
			return nil
		}}
	}
}

// snapshotted is a cluster whose resources aa and bb have copies on n1 and n2, and with a replica
// of aa without a disk on n3, which writes.
func snapshotted(t *testing.T, wire func(*Node, link.Peer) link.Peer) *Cluster {
	t.Helper()
	c := New(t, testLog(t))
	c.Wire, c.Rescan = wire, time.Minute
	fill(c, 3)
	for _, name := range []string{"aa", "bb"} {
		defined(c, name, nil)
		for _, n := range []string{"n1", "n2"} {
			c.Must("POST", "/v1/resource-definitions/"+name+"/resources", []v1.ResourceCreate{onPool(n, "pool")})
		}
		awaitDisks(t, c, name, map[string]string{"n1": up, "n2": up, "n3": "Diskless"})
	}
	put(t, c, "n3", "before")
	return c
}

func kept(c *Cluster, node, resource, snapshot string) string {
	return c.Node(node).Machine.FileMark("/pool/"+resource+"_00000_"+snapshot+".img", simhost.MarkData)
}

// TestSnapshotsAreOfOneMoment: all nodes hold writes back before the first part is taken, and
// let them go after the last one; that goes for several resources as for one.
func TestSnapshotsAreOfOneMoment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var suspended, taken, resumed atomic.Int32
		c := snapshotted(t, func(_ *Node, p link.Peer) link.Peer {
			return phased{Peer: p, refuse: func(wire.SnapshotPhase) error { return nil }, seen: func(phase wire.SnapshotPhase) {
				switch phase {
				case wire.SnapshotSuspend:
					suspended.Add(1)
				case wire.SnapshotTake:
					if taken.Add(1); suspended.Load() != 3 || resumed.Load() > 0 {
						t.Errorf("a part is taken while %d of 3 nodes hold writes back and %d have let them go", suspended.Load(), resumed.Load())
					}
				case wire.SnapshotResume:
					resumed.Add(1)
				}
			}}
		})
		defer c.Close()
		c.Must("POST", "/v1/actions/snapshot/multi", v1.CreateMultiSnapshotRequest{Snapshots: []v1.Snapshot{{Name: "s1", ResourceName: "aa"}, {Name: "s1", ResourceName: "bb"}}})
		put(t, c, "n3", "after")
		for _, n := range []string{"n1", "n2"} {
			if got := kept(c, n, "aa", "s1"); got != "before" {
				t.Errorf("the snapshot on %s holds %q", n, got)
			}
		}
		list := Get[[]v1.Snapshot](c, "/v1/view/snapshots")
		if len(list) != 2 || resumed.Load() != 3 {
			t.Fatalf("%d nodes have let writes go; there are %+v", resumed.Load(), list)
		}
		for _, s := range list {
			if !slices.Equal(s.Flags, []string{"SUCCESSFUL"}) || !slices.Equal(s.Nodes, []string{"n1", "n2"}) || s.Snapshots[0].CreateTimestamp != s.Snapshots[1].CreateTimestamp {
				t.Errorf("the snapshot is %+v", s)
			}
		}
	})
}

// TestFailedSnapshotLeavesNothing: where one node cannot do its part, writes go on and what the
// others have taken is removed.
func TestFailedSnapshotLeavesNothing(t *testing.T) {
	for _, phase := range []wire.SnapshotPhase{wire.SnapshotPrepare, wire.SnapshotSuspend, wire.SnapshotTake} {
		t.Run(string(phase), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := snapshotted(t, func(n *Node, p link.Peer) link.Peer {
					return phased{Peer: p, seen: func(wire.SnapshotPhase) {}, refuse: func(at wire.SnapshotPhase) error {
						if n.Name == "n2" && at == phase {
							return context.DeadlineExceeded
						}
						return nil
					}}
				})
				defer c.Close()
				status, answer := c.Call("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
				if status != 500 || !strings.Contains(string(answer), "on node 'n2'") {
					t.Errorf("answers %d, %s", status, answer)
				}
				time.Sleep(time.Minute) // simulated time
				put(t, c, "n3", "after")
				if list := Get[[]v1.Snapshot](c, "/v1/view/snapshots"); len(list) > 0 || kept(c, "n1", "aa", "s1") != "" {
					t.Errorf("left are %+v, on n1 %q", list, kept(c, "n1", "aa", "s1"))
				}
			})
		})
	}
}

// TestWritesGoOnWithoutController: a controller that ends while writes are held back leaves no
// application waiting, and no half of a snapshot.
func TestWritesGoOnWithoutController(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stuck := make(chan struct{})
		var once atomic.Bool
		c := snapshotted(t, func(_ *Node, p link.Peer) link.Peer {
			return phased{Peer: p, seen: func(wire.SnapshotPhase) {}, refuse: func(at wire.SnapshotPhase) error {
				if at == wire.SnapshotTake && once.CompareAndSwap(false, true) {
					close(stuck)
				}
				if at == wire.SnapshotTake || at == wire.SnapshotResume || at == wire.SnapshotHold {
					return context.Canceled
				}
				return nil
			}}
		})
		defer c.Close()
		go c.Call("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		<-stuck
		time.Sleep(3500 * time.Millisecond) // simulated time
		put(t, c, "n3", "after")
	})
}

// TestNothingStaysOfWhatWasTaken: snapshots that were taken, but whose controller was not heard
// from again before writes went on, are removed from all nodes.
func TestNothingStaysOfWhatWasTaken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var away atomic.Bool
		c := snapshotted(t, func(_ *Node, p link.Peer) link.Peer {
			return phased{Peer: p, seen: func(wire.SnapshotPhase) {}, refuse: func(at wire.SnapshotPhase) error {
				if at == wire.SnapshotResume {
					away.Store(true)
				}
				if away.Load() {
					return context.DeadlineExceeded
				}
				return nil
			}}
		})
		defer c.Close()
		c.Call("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		time.Sleep(time.Minute) // simulated time
		for _, n := range []string{"n1", "n2", "n3"} {
			if left := kept(c, n, "aa", "s1"); left != "" {
				t.Errorf("%s still has the snapshot of %q", n, left)
			}
		}
		if list := Get[[]v1.Snapshot](c, "/v1/view/snapshots"); len(list) > 0 {
			t.Errorf("listed are %+v", list)
		}
	})
}

// TestSlowSnapshotGoesOn: as long as the controller is there, a node that takes its time does not
// end the snapshot of the others.
func TestSlowSnapshotGoesOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := snapshotted(t, func(n *Node, p link.Peer) link.Peer {
			return phased{Peer: p, seen: func(wire.SnapshotPhase) {}, refuse: func(at wire.SnapshotPhase) error {
				if n.Name == "n2" && at == wire.SnapshotTake {
					time.Sleep(5 * time.Second) // simulated time
				}
				return nil
			}}
		})
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		if kept(c, "n1", "aa", "s1") != "before" || kept(c, "n2", "aa", "s1") != "before" {
			t.Error("the snapshot is not complete")
		}
	})
}

// TestVanishedSnapshot: where something has removed a snapshot from a node's storage, that is
// told, the other copy serves, new snapshots are taken, and the rest can be deleted.
func TestVanishedSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := snapshotted(t, nil)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		remove := func(node string) {
			c.Node(node).Machine.Unlink("/pool/aa_00000_s1.img")
			time.Sleep(5 * time.Minute) // simulated time
		}
		flags := func(want string) v1.Snapshot {
			t.Helper()
			s := Get[v1.Snapshot](c, "/v1/resource-definitions/aa/snapshots/s1")
			if !slices.Equal(s.Flags, []string{want}) {
				t.Errorf("the snapshot has the flags %v, want %s", s.Flags, want)
			}
			return s
		}
		remove("n2")
		if s := flags("SUCCESSFUL"); len(s.Snapshots[0].Flags) > 0 || !slices.Equal(s.Snapshots[1].Flags, []string{"FAILED_DEPLOYMENT"}) {
			t.Errorf("the parts are %+v", s.Snapshots)
		}
		needs := Get[v1.ClusterStatus](c, "/v1/status").Alerts
		if len(needs) != 2 || needs[0].Command != "linstor snapshot delete aa s1 -n n2" {
			t.Errorf("what needs somebody is %+v", needs)
		}
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s2"})
		defined(c, "cc", nil)
		c.Must("POST", "/v1/resource-definitions/aa/snapshot-restore-resource/s1", v1.SnapshotRestore{ToResource: "cc"})
		awaitDisks(t, c, "cc", map[string]string{"n1": up})
		remove("n1")
		flags("FAILED_DEPLOYMENT")
		c.Must("DELETE", "/v1/resource-definitions/aa/snapshots/s1", nil)
		if list := Get[[]v1.Snapshot](c, "/v1/resource-definitions/aa/snapshots"); len(list) != 1 {
			t.Errorf("left are %+v", list)
		}
	})
}

// TestSnapshotsWithoutReflinks: where a file system cannot share blocks, a snapshot is a copy that
// is made while writes go on. It counts only if nobody has written meanwhile.
func TestSnapshotsWithoutReflinks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disturb := false
		c := New(t, testLog(t))
		c.Wire = func(n *Node, p link.Peer) link.Peer {
			return phased{Peer: p, refuse: func(wire.SnapshotPhase) error { return nil }, seen: func(at wire.SnapshotPhase) {
				if disturb && n.Name == "n2" && at == wire.SnapshotSuspend {
					put(t, c, "n2", "in between")
				}
			}}
		}
		fill(c, 2)
		defer c.Close()
		for _, n := range []string{"n1", "n2"} {
			c.Node(n).Machine.MountFS("/pool", simhost.FileSystem{Type: "ext4", CapacityBytes: 1 << 30})
		}
		time.Sleep(10 * time.Minute) // simulated time
		defined(c, "aa", nil)
		for _, n := range []string{"n1", "n2"} {
			c.Must("POST", "/v1/resource-definitions/aa/resources", []v1.ResourceCreate{onPool(n, "pool")})
		}
		awaitDisks(t, c, "aa", map[string]string{"n1": up, "n2": up})
		put(t, c, "n1", "before")
		_, plan := c.Call("POST", "/v1/resource-definitions/aa/snapshots?dry_run=true", v1.Snapshot{Name: "s1"})
		if !strings.Contains(string(plan), "that takes about 1s, as its directory is on ext4") {
			t.Errorf("the plan does not say how long it takes: %s", plan)
		}
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		if kept(c, "n1", "aa", "s1") != "before" || kept(c, "n2", "aa", "s1") != "before" {
			t.Errorf("the copies hold %q and %q", kept(c, "n1", "aa", "s1"), kept(c, "n2", "aa", "s1"))
		}
		disturb = true
		refused(c, "POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s2"}, "was written to while its data was copied")
		disturb = false
		if err := c.Node("n2").Machine.Hold(drbdDevice); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute) // simulated time
		refused(c, "POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s3"}, "in use on node 'n2'", "reflink=1")
		if list := Get[[]v1.Snapshot](c, "/v1/view/snapshots"); len(list) != 1 {
			t.Errorf("there are %+v", list)
		}
	})
}
