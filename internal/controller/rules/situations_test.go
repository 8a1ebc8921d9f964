package rules

import (
	"cmp"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// TestSituations plays the situations that docs/design/replication.md explains, in its order.
func TestSituations(t *testing.T) {
	situations := []struct {
		name string
		play func(t *testing.T)
	}{
		{"A copy is added while a node is away", copyAddedWhileAway},
		{"A replica gives up its disk while a node is away", diskGivenUpWhileAway},
		{"A disk fails, and a node that was away comes back", diskFailsWhileAway},
		{"The only good copy is deleted", onlyGoodCopyDeleted},
		{"An empty disk is added beside a node without quorum", emptyDiskWithoutQuorum},
	}
	text, err := os.ReadFile("../../../docs/design/replication.md")
	if err != nil {
		t.Fatal(err)
	}
	var explained, played []string
	for line := range strings.Lines(string(text)) {
		if name, ok := strings.CutPrefix(line, "### "); ok {
			explained = append(explained, strings.TrimSpace(name))
		}
	}
	for _, s := range situations {
		played = append(played, s.name)
		t.Run(s.name, s.play)
	}
	if !slices.Equal(explained, played) {
		t.Errorf("the document explains\n%q, played are\n%q", explained, played)
	}
}

// between checks the verdict about two replicas.
func (c *cluster) between(a, b string, want membership.Reason) {
	c.t.Helper()
	ra, rb := c.replica(a), c.replica(b)
	if got := cmp.Or(membership.Refuses(ra, rb), membership.Refuses(rb, ra)); got != want {
		c.t.Errorf("%s and %s are %q, want %q", a, b, got, want)
	}
}

func copyAddedWhileAway(t *testing.T) {
	c := threeDisks(t)
	c.do(func(tx *model.Tx) error { c.addNode(tx, "n3"); return nil })
	c.online("n1", false)
	c.add("n3", model.Diskful)
	c.between("n0", "n1", membership.NewCopy)
	c.between("n2", "n1", membership.NewCopy)
	c.between("n0", "n2", membership.Connected)
	c.between("n0", "n3", membership.NotKnown)
	c.linked("n0", "n2", "Connected")
	c.linked("n2", "n0", "Connected")
	c.between("n0", "n3", membership.Connected)
	c.between("n3", "n1", membership.NewCopy)
	c.settle()
	c.online("n1", true)
	c.between("n0", "n1", membership.NewCopy)
	c.settle()
	for _, n := range []string{"n0", "n2", "n3"} {
		c.between(n, "n1", membership.Connected)
	}
}

func diskGivenUpWhileAway(t *testing.T) {
	c := threeDisks(t)
	c.online("n2", false)
	c.must(c.takeDisk("n1"))
	c.between("n1", "n2", membership.Connected)
	c.linkedDropped("n1", "n2")
	c.between("n1", "n2", membership.LostDisk)
	c.between("n0", "n1", membership.Connected)
	c.between("n0", "n2", membership.Connected)
	c.online("n2", true)
	c.between("n1", "n2", membership.LostDisk)
	c.report("n2", "UpToDate")
	c.between("n1", "n2", membership.Connected)
}

func diskFailsWhileAway(t *testing.T) {
	c := failedWithOneAway(t)
	c.between("n1", "n2", membership.OldData)
	c.between("n0", "n1", membership.Connected)
	c.between("n0", "n2", membership.Connected)
	c.online("n2", true)
	c.tells("n2", "UpToDate", away("n0"), away("n1"))
	c.between("n1", "n2", membership.OldData)
	c.tells("n2", "UpToDate", connected("n0"), away("n1"))
	c.between("n1", "n2", membership.Connected)
}

func onlyGoodCopyDeleted(t *testing.T) {
	c := threeDisks(t)
	c.delete("n0")
	keeps := func(links ...link.DRBDLink) {
		c.amend("n0", func(st *model.ResourceStatus) {
			st.Progress, st.DRBD = model.ProgressWorking, &link.DRBDReport{DiskKept: true, Links: links}
		})
	}
	keeps(away("n1"), away("n2"))
	c.between("n0", "n1", membership.Connected)
	c.between("n0", "n2", membership.Connected)
	keeps(away("n1"), connected("n2"))
	c.between("n0", "n1", membership.Leaving)
	c.between("n0", "n2", membership.Leaving)
	c.between("n1", "n2", membership.Connected)
}

func emptyDiskWithoutQuorum(t *testing.T) {
	c := newCluster(t, 3, 2)
	c.add("n0", model.Diskful)
	c.add("n1", model.Diskful)
	c.settle()
	quorum := func(n0, n1 bool) { c.quorum("n0", n0); c.quorum("n1", n1) }
	quorum(false, true)
	c.must(c.giveDisk("n2", ""))
	quorum(false, true)
	c.report("n2", "")
	c.between("n0", "n2", membership.Connected)
	if c.counts("n0", "n2") || c.counts("n1", "n2") {
		t.Error("a vote without data is announced to a node without quorum")
	}
	quorum(true, true)
	if !c.counts("n0", "n2") {
		t.Error("the disk is not announced")
	}
	quorum(true, true)
	c.expect("n0=disk, n1=disk, n2=diskless DISK_ADDING")
}
