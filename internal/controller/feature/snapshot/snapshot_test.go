package snapshot_test

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// TestSnapshotsArePointInTime checks that all nodes suspend I/O before the first snapshot is taken and resume
// it only after the last, even for several resources at once.
func TestSnapshotsArePointInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var suspended, taken, resumed atomic.Int32
		c := clustertest.NewSnapshotFixture(t, func(_ *cluster.Node, p link.Peer) link.Peer {
			return clustertest.SnapshotHookPeer{
				Peer:   p,
				Reject: func(wire.SnapshotPhase) error { return nil },
				Observe: func(phase wire.SnapshotPhase) {
					switch phase {
					case wire.SnapshotSuspend:
						suspended.Add(1)
					case wire.SnapshotTake:
						if taken.Add(1); suspended.Load() != 3 || resumed.Load() > 0 {
							t.Errorf("a snapshot was taken while %d of 3 nodes had suspended I/O and %d had resumed it",
								suspended.Load(), resumed.Load())
						}
					case wire.SnapshotResume:
						resumed.Add(1)
					}
				},
			}
		})
		defer c.Close()
		c.Must("POST", "/v1/actions/snapshot/multi",
			v1.CreateMultiSnapshotRequest{Snapshots: []v1.Snapshot{{
				Name:         "s1",
				ResourceName: "aa",
			}, {Name: "s1", ResourceName: "bb"}}})
		c.WriteData("n3", "after")
		for _, n := range []string{"n1", "n2"} {
			if got := c.SnapshotData(n, "aa", "s1"); got != "before" {
				t.Errorf("the snapshot on %s holds %q", n, got)
			}
		}
		list := cluster.Get[[]v1.Snapshot](c, "/v1/view/snapshots")
		if len(list) != 2 || resumed.Load() != 3 {
			t.Fatalf("%d nodes resumed I/O; snapshots = %+v", resumed.Load(), list)
		}
		for _, s := range list {
			if !slices.Equal(s.Flags, []string{"SUCCESSFUL"}) || !slices.Equal(s.Nodes, []string{"n1", "n2"}) ||
				s.Snapshots[0].CreateTimestamp != s.Snapshots[1].CreateTimestamp {
				t.Errorf("snapshot = %+v", s)
			}
		}
	})
}

// TestFailedSnapshotLeavesNothing checks that if a phase fails on one node, I/O resumes and the snapshots on
// the other nodes are removed.
func TestFailedSnapshotLeavesNothing(t *testing.T) {
	for _, phase := range []wire.SnapshotPhase{wire.SnapshotPrepare, wire.SnapshotSuspend, wire.SnapshotTake} {
		t.Run(string(phase), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := clustertest.NewSnapshotFixture(t, func(n *cluster.Node, p link.Peer) link.Peer {
					return clustertest.SnapshotHookPeer{
						Peer:    p,
						Observe: func(wire.SnapshotPhase) {},
						Reject: func(current wire.SnapshotPhase) error {
							if n.Name == "n2" && current == phase {
								return context.DeadlineExceeded
							}
							return nil
						},
					}
				})
				defer c.Close()
				status, resp := c.Call("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
				if status != 500 || !strings.Contains(string(resp), "on node 'n2'") {
					t.Errorf("the request returned %d, %s", status, resp)
				}
				time.Sleep(time.Minute) // simulated time
				c.WriteData("n3", "after")
				if list := cluster.Get[[]v1.Snapshot](c, "/v1/view/snapshots"); len(list) > 0 ||
					c.SnapshotData("n1", "aa", "s1") != "" {
					t.Errorf("leftovers: snapshots %+v, data on n1 %q", list, c.SnapshotData("n1", "aa", "s1"))
				}
			})
		})
	}
}

// TestIOResumesWithoutController checks that applications are not left blocked if the controller disappears
// while I/O is suspended.
func TestIOResumesWithoutController(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stuck := make(chan struct{})
		var once atomic.Bool
		c := clustertest.NewSnapshotFixture(t, func(_ *cluster.Node, p link.Peer) link.Peer {
			return clustertest.SnapshotHookPeer{
				Peer:    p,
				Observe: func(wire.SnapshotPhase) {},
				Reject: func(current wire.SnapshotPhase) error {
					if current == wire.SnapshotTake && once.CompareAndSwap(false, true) {
						close(stuck)
					}
					if current == wire.SnapshotTake || current == wire.SnapshotResume ||
						current == wire.SnapshotKeepSuspended {
						return context.Canceled
					}
					return nil
				},
			}
		})
		defer c.Close()
		go c.Call("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		<-stuck
		time.Sleep(3500 * time.Millisecond) // simulated time
		c.WriteData("n3", "after")
	})
}

// TestUnconfirmedSnapshotIsRemoved checks that snapshots are removed from all nodes if they were taken but
// the controller became unreachable before I/O resumed.
func TestUnconfirmedSnapshotIsRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var unreachable atomic.Bool
		c := clustertest.NewSnapshotFixture(t, func(_ *cluster.Node, p link.Peer) link.Peer {
			return clustertest.SnapshotHookPeer{
				Peer:    p,
				Observe: func(wire.SnapshotPhase) {},
				Reject: func(current wire.SnapshotPhase) error {
					if current == wire.SnapshotResume {
						unreachable.Store(true)
					}
					if unreachable.Load() {
						return context.DeadlineExceeded
					}
					return nil
				},
			}
		})
		defer c.Close()
		c.Call("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		time.Sleep(time.Minute) // simulated time
		for _, n := range []string{"n1", "n2", "n3"} {
			if left := c.SnapshotData(n, "aa", "s1"); left != "" {
				t.Errorf("%s still has a snapshot that holds %q", n, left)
			}
		}
		if list := cluster.Get[[]v1.Snapshot](c, "/v1/view/snapshots"); len(list) > 0 {
			t.Errorf("leftover snapshots: %+v", list)
		}
	})
}

// TestSlowNodeDoesNotAbortSnapshot checks that a slow node does not abort the snapshot on the other nodes as
// long as the controller is reachable.
func TestSlowNodeDoesNotAbortSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewSnapshotFixture(t, func(n *cluster.Node, p link.Peer) link.Peer {
			return clustertest.SnapshotHookPeer{
				Peer:    p,
				Observe: func(wire.SnapshotPhase) {},
				Reject: func(current wire.SnapshotPhase) error {
					if n.Name == "n2" && current == wire.SnapshotTake {
						time.Sleep(5 * time.Second) // simulated time
					}
					return nil
				},
			}
		})
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		if c.SnapshotData("n1", "aa", "s1") != "before" || c.SnapshotData("n2", "aa", "s1") != "before" {
			t.Error("the snapshot is not complete")
		}
	})
}

// TestVanishedSnapshot removes a snapshot from a node's storage externally. The loss must be
// reported, the other node's snapshot must remain usable, new snapshots must work, and the incomplete
// snapshot must be deletable.
func TestVanishedSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewSnapshotFixture(t, nil)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		remove := func(node string) {
			c.Node(node).Machine.Unlink("/pool/aa_00000_s1.img")
			time.Sleep(5 * time.Minute) // simulated time
		}
		expectFlag := func(want string) v1.Snapshot {
			t.Helper()
			s := cluster.Get[v1.Snapshot](c, "/v1/resource-definitions/aa/snapshots/s1")
			if !slices.Equal(s.Flags, []string{want}) {
				t.Errorf("snapshot flags = %v, want %s", s.Flags, want)
			}
			return s
		}
		remove("n2")
		if s := expectFlag("SUCCESSFUL"); len(s.Snapshots[0].Flags) > 0 ||
			!slices.Equal(s.Snapshots[1].Flags, []string{"FAILED_DEPLOYMENT"}) {
			t.Errorf("per-node snapshots = %+v", s.Snapshots)
		}
		alerts := cluster.Get[v1.ClusterStatus](c, "/v1/status").Alerts
		if len(alerts) != 2 || alerts[0].Command != "holdfast snapshot delete aa s1 -n n2" {
			t.Errorf("alerts = %+v", alerts)
		}
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s2"})
		c.DefineResource("cc", nil)
		c.Must("POST", "/v1/resource-definitions/aa/snapshot-restore-resource/s1", v1.SnapshotRestore{ToResource: "cc"})
		c.AwaitDisks("cc", map[string]string{"n1": "UpToDate"})
		remove("n1")
		expectFlag("FAILED_DEPLOYMENT")
		c.Must("DELETE", "/v1/resource-definitions/aa/snapshots/s1", nil)
		if list := cluster.Get[[]v1.Snapshot](c, "/v1/resource-definitions/aa/snapshots"); len(list) != 1 {
			t.Errorf("snapshots = %+v, want only s2", list)
		}
	})
}

// TestSnapshotsWithoutReflinks checks that on a file system without reflinks, a snapshot is a full copy that
// is made without suspending I/O. It is valid only if the volume was not written to in the meantime.
func TestSnapshotsWithoutReflinks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		writeDuringCopy := false
		c := clustertest.New(t)
		c.WrapLink = func(n *cluster.Node, p link.Peer) link.Peer {
			return clustertest.SnapshotHookPeer{
				Peer:   p,
				Reject: func(wire.SnapshotPhase) error { return nil },
				Observe: func(current wire.SnapshotPhase) {
					if writeDuringCopy && n.Name == "n2" && current == wire.SnapshotSuspend {
						c.WriteData("n2", "in between")
					}
				},
			}
		}
		c.StartWithDRBD(2)
		defer c.Close()
		for _, n := range []string{"n1", "n2"} {
			c.Node(n).Machine.MountFS("/pool", simhost.FileSystem{Type: "ext4", CapacityBytes: 1 << 30})
		}
		time.Sleep(10 * time.Minute) // simulated time
		c.DefineResource("aa", nil)
		for _, n := range []string{"n1", "n2"} {
			c.Must("POST", "/v1/resource-definitions/aa/resources",
				[]v1.ResourceCreate{clustertest.ReplicaRequest(n, "pool")})
		}
		c.AwaitDisks("aa", map[string]string{"n1": "UpToDate", "n2": "UpToDate"})
		c.WriteData("n1", "before")
		_, plan := c.Call("POST", "/v1/resource-definitions/aa/snapshots?dry_run=true", v1.Snapshot{Name: "s1"})
		if !strings.Contains(string(plan), "which takes about 1s because its directory is on ext4") {
			t.Errorf("the plan does not say how long it takes: %s", plan)
		}
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		if c.SnapshotData("n1", "aa", "s1") != "before" || c.SnapshotData("n2", "aa", "s1") != "before" {
			t.Errorf("the snapshots hold %q and %q", c.SnapshotData("n1", "aa", "s1"), c.SnapshotData("n2", "aa", "s1"))
		}
		writeDuringCopy = true
		c.ExpectRejected("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s2"},
			"was written to while it was being copied")
		writeDuringCopy = false
		if err := c.Node("n2").Machine.HoldOpen(clustertest.DRBDDevice); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute) // simulated time
		c.ExpectRejected("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s3"},
			"in use on node 'n2'", "reflink=1")
		if list := cluster.Get[[]v1.Snapshot](c, "/v1/view/snapshots"); len(list) != 1 {
			t.Errorf("snapshots = %+v, want only s1", list)
		}
	})
}
