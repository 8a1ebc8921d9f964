package rules

import (
	"cmp"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// TestSituations runs the scenarios that docs/design/replication.md describes, in the same order.
func TestSituations(t *testing.T) {
	situations := []struct {
		name string
		run  func(t *testing.T)
	}{
		{"A replica is added while a node is offline", replicaAddedWhileOffline},
		{"A replica becomes diskless while a node is offline", diskRemovedWhileOffline},
		{"A disk fails and an offline node returns", diskFailsWhileOffline},
		{"The only replica with the latest data is deleted", onlyCurrentReplicaDeleted},
		{"An empty disk is added while a node has no quorum", emptyDiskWithoutQuorum},
		{"A sole disk gets two more", soleDiskGetsTwoMore},
	}
	text, err := os.ReadFile("../../../docs/design/replication.md")
	if err != nil {
		t.Fatal(err)
	}
	var documented, tested []string
	for line := range strings.Lines(string(text)) {
		if name, ok := strings.CutPrefix(line, "### "); ok {
			documented = append(documented, strings.TrimSpace(name))
		}
	}
	for _, s := range situations {
		tested = append(tested, s.name)
		t.Run(s.name, s.run)
	}
	if !slices.Equal(documented, tested) {
		t.Errorf("the document describes\n%q, but the test runs\n%q", documented, tested)
	}
}

// expectIsolation checks the isolation reason between two replicas.
func (c *cluster) expectIsolation(a, b string, want membership.Reason) {
	c.t.Helper()
	ra, rb := c.replica(a), c.replica(b)
	if got := cmp.Or(membership.IsolationReason(ra, rb), membership.IsolationReason(rb, ra)); got != want {
		c.t.Errorf("%s and %s are %q, want %q", a, b, got, want)
	}
}

func replicaAddedWhileOffline(t *testing.T) {
	c := threeDisks(t)
	c.do(func(tx *model.Tx) error { c.addNode(tx, "n3"); return nil })
	c.setOnline("n1", false)
	c.add("n3", model.Diskful)
	c.expectIsolation("n0", "n1", membership.PeerUnawareOfNewReplica)
	c.expectIsolation("n2", "n1", membership.PeerUnawareOfNewReplica)
	c.expectIsolation("n0", "n2", membership.Connected)
	c.expectIsolation("n0", "n3", membership.UnknownToPeers)
	c.reportLink("n0", "n2", "Connected")
	c.reportLink("n2", "n0", "Connected")
	c.expectIsolation("n0", "n3", membership.Connected)
	c.expectIsolation("n3", "n1", membership.PeerUnawareOfNewReplica)
	c.settle()
	c.setOnline("n1", true)
	c.expectIsolation("n0", "n1", membership.PeerUnawareOfNewReplica)
	c.settle()
	for _, n := range []string{"n0", "n2", "n3"} {
		c.expectIsolation(n, "n1", membership.Connected)
	}
}

func diskRemovedWhileOffline(t *testing.T) {
	c := threeDisks(t)
	c.setOnline("n2", false)
	c.must(c.removeDisk("n1"))
	c.expectIsolation("n1", "n2", membership.Connected)
	c.reportDroppedDisk("n1", "n2")
	c.expectIsolation("n1", "n2", membership.PeerUnawareOfRemovedDisk)
	c.expectIsolation("n0", "n1", membership.Connected)
	c.expectIsolation("n0", "n2", membership.Connected)
	c.setOnline("n2", true)
	c.expectIsolation("n1", "n2", membership.PeerUnawareOfRemovedDisk)
	c.report("n2", "UpToDate")
	c.expectIsolation("n1", "n2", membership.Connected)
}

func diskFailsWhileOffline(t *testing.T) {
	c := failedDiskWithOfflinePeer(t)
	c.expectIsolation("n1", "n2", membership.PeerMayBeStale)
	c.expectIsolation("n0", "n1", membership.Connected)
	c.expectIsolation("n0", "n2", membership.Connected)
	c.setOnline("n2", true)
	c.reportState("n2", "UpToDate", disconnected("n0"), disconnected("n1"))
	c.expectIsolation("n1", "n2", membership.PeerMayBeStale)
	c.reportState("n2", "UpToDate", connected("n0"), disconnected("n1"))
	c.expectIsolation("n1", "n2", membership.Connected)
}

func onlyCurrentReplicaDeleted(t *testing.T) {
	c := threeDisks(t)
	c.delete("n0")
	reportRetained := func(links ...link.DRBDLink) {
		c.amendReport("n0", func(st *model.ResourceStatus) {
			st.Progress, st.Waiting = model.ProgressWorking, true
			st.DRBD = &link.DRBDReport{DiskKept: true, Links: links}
		})
	}
	reportRetained(disconnected("n1"), disconnected("n2"))
	c.expectIsolation("n0", "n1", membership.Connected)
	c.expectIsolation("n0", "n2", membership.Connected)
	reportRetained(disconnected("n1"), connected("n2"))
	c.expectIsolation("n0", "n1", membership.Leaving)
	c.expectIsolation("n0", "n2", membership.Leaving)
	c.expectIsolation("n1", "n2", membership.Connected)
}

func emptyDiskWithoutQuorum(t *testing.T) {
	c := newCluster(t, 3, 2)
	c.add("n0", model.Diskful)
	c.add("n1", model.Diskful)
	c.settle()
	reportQuorum := func(n0, n1 bool) { c.reportQuorum("n0", n0); c.reportQuorum("n1", n1) }
	reportQuorum(false, true)
	c.must(c.addDisk("n2", ""))
	reportQuorum(false, true)
	c.report("n2", "")
	c.expectIsolation("n0", "n2", membership.Connected)
	if c.countsDiskVote("n0", "n2") || c.countsDiskVote("n1", "n2") {
		t.Error("the peers count the vote of an empty disk although a node has no quorum")
	}
	reportQuorum(true, true)
	if !c.countsDiskVote("n0", "n2") {
		t.Error("the disk is hidden from the peers")
	}
	reportQuorum(true, true)
	c.expect("n0=disk, n1=disk, n2=diskless DISK_ADDING")
}

func soleDiskGetsTwoMore(t *testing.T) {
	const waiting = "n0=disk, n1=diskless DISK_ADD_REQUESTED, n2=diskless DISK_ADD_REQUESTED"
	c := newCluster(t, 3, 3)
	expect := func(quorum string, countsDisks bool) {
		t.Helper()
		c.expect(waiting)
		got, counts := c.prop(replica.KeyQuorum), c.countsDiskVote("n0", "n1")
		if got != quorum || counts != countsDisks {
			t.Fatalf("quorum is %s, and n0 counts the new disk: %v", got, counts)
		}
	}
	c.add("n0", model.Diskful)
	c.settle()
	c.addDisks("n1", "n2")
	expect("off", false)
	c.reportLink("n0", "n1", "Connected")
	expect("off", false)
	c.report("n0", "UpToDate")
	expect("off", true)
	c.report("n0", "UpToDate")
	c.report("n1", "")
	c.report("n2", "")
	expect("majority", true)
	c.report("n0", "UpToDate")
	if got := c.replica("n1").Toggle; got != model.ToggleAdding {
		t.Errorf("the disk is not being created: %s", c.summary())
	}
}
