package drbd_test

import (
	"testing"

	"github.com/holdfast-storage/holdfast/test/simhost"
)

// deleteFirst changes the instruction to delete the first replica while the second remains.
func deleteFirst(n *simNode) {
	n.spec.Delete, n.spec.Volumes[0].Delete = true, true
	n.spec.DRBD.RemainingPeers = map[int][]int{0: {1}}
}

// TestLayerDefersDeletionOfLastUpToDateReplica checks that data written while the peer was offline is synced
// to the peer before the replica is deleted.
func TestLayerDefersDeletionOfLastUpToDateReplica(t *testing.T) {
	l, n := newClusterWithNewerDataOnN1(t)
	deleteFirst(n)
	_, out, err := n.plan(n.input(true))
	deferred := len(out.Steps) == 0 && len(out.Waiting) > 0 && !out.Released[0]
	if err != nil || !deferred {
		t.Fatalf("the only UpToDate replica is being taken down: %+v, %v", out, err)
	}
	l.net.HealAll()
	l.nodes[1].settle()
	n.settle()
	if n.drbd.ResourceNames() != nil {
		t.Errorf("the peer has the data, but %v is still running", n.drbd.ResourceNames())
	}
	if got := l.nodes[1].m.ReadContent(testDevice, simhost.KeyUserData); got != "newer" {
		t.Errorf("the remaining replica has data %q", got)
	}
}

// TestLayerKeepsReplicaThatPrimaryDependsOn checks that a replica is not deleted while it is the only one
// that a Primary can reach. The Primary's writes still reach the remaining replica, even if the connection to
// that replica was already removed.
func TestLayerKeepsReplicaThatPrimaryDependsOn(t *testing.T) {
	for name, peerRemoved := range map[string]bool{"connected": false, "partially taken down": true} {
		t.Run(name, func(t *testing.T) {
			l := newSimCluster(t, 3, 2, true)
			l.settle()
			n, remaining, primary := l.nodes[0], l.nodes[1], l.nodes[2]
			l.net.Cut("n2", "n3")
			if err := primary.m.HoldOpen(testDevice); err != nil {
				t.Fatal(err)
			}
			if peerRemoved {
				n.mustRun("drbdsetup", "disconnect", "web", "1")
				n.mustRun("drbdsetup", "del-peer", "web", "1")
			}
			original := *n.spec.DRBD
			deleteFirst(n)
			if _, _, err := n.runRound(); err == nil != peerRemoved {
				t.Fatalf("the replica that the Primary depends on was taken down: %v", err)
			}
			if err := primary.m.WriteContent(testDevice, simhost.KeyUserData, "newer"); err != nil {
				t.Fatal(err)
			}
			primary.m.Release(testDevice)
			if peerRemoved {
				if _, out, err := n.runRound(); err != nil || out.DRBD == nil || !out.DRBD.DiskKept {
					t.Fatalf("the only UpToDate replica was not kept: %+v, %v", out, err)
				}
				n.spec.Delete, n.spec.Volumes[0].Delete = false, false
				n.spec.DRBD = &original // The controller does this for a deferred deletion.
				l.net.HealAll()
				l.settle()
				deleteFirst(n)
			}
			if n.settle(); n.drbd.ResourceNames() != nil {
				t.Errorf("the peer has the data, but %v is still running", n.drbd.ResourceNames())
			}
			if got := remaining.m.ReadContent(testDevice, simhost.KeyUserData); got != "newer" {
				t.Errorf("the remaining replica has data %q", got)
			}
		})
	}
}

// TestLayerDeletesWithoutWaiting checks the cases in which a deletion does not wait for a peer. If all
// replicas are being deleted or the data has diverged, the user has already made the decision.
func TestLayerDeletesWithoutWaiting(t *testing.T) {
	for name, prepare := range map[string]func(l *simCluster, n *simNode){
		"all replicas are deleted": func(_ *simCluster, n *simNode) { n.spec.DRBD.RemainingPeers = nil },
		"split brain": func(l *simCluster, n *simNode) {
			n.m.Release(testDevice)
			if err := l.nodes[1].m.WriteContent(testDevice, simhost.KeyUserData, "other"); err != nil {
				t.Fatal(err)
			}
			l.net.HealAll()
		},
		"failed disk": func(_ *simCluster, n *simNode) { n.drbd.FailDisk("web", 0) },
	} {
		l, n := newClusterWithNewerDataOnN1(t)
		deleteFirst(n)
		prepare(l, n)
		if n.settle(); n.drbd.ResourceNames() != nil {
			t.Errorf("%s: %v is still running", name, n.drbd.ResourceNames())
		}
	}
}
