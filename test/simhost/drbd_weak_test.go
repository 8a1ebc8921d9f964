package simhost

import (
	"strings"
	"testing"
)

// TestDRBDWeakNodeIsOutdated checks that a node that returns with old data is unusable if it is only
// indirectly connected to a Primary. This holds even if the node in between is diskless and nothing has been
// written since.
func TestDRBDWeakNodeIsOutdated(t *testing.T) {
	lab := newDRBDLab(t, 3, 3)
	lab.createMetadata(true)
	lab.adjustAll()
	lab.net.Isolate("n1")
	lab.writeData(1, "new")
	if err := lab.machines[1].HoldOpen(drbdDev); err != nil {
		t.Fatal(err)
	}
	lab.drbds[2].FailDisk("web", 0)
	lab.net.Heal("n1", "n3")
	if got := lab.state(0); !strings.HasPrefix(got, "Outdated ") {
		t.Errorf("n1 is %q", got)
	}
	if err := lab.machines[0].WriteContent(drbdDev, KeyUserData, "other"); err == nil {
		t.Error("n1 accepts a write although it has old data")
	}
	lab.net.HealAll()
	lab.wantOnDisk("new", "new")
}

// TestDRBDLosingPrimaryOutdatesNode checks that losing the direct connection to a Primary outdates a node, and that
// reconnecting with the same data makes it UpToDate again.
func TestDRBDLosingPrimaryOutdatesNode(t *testing.T) {
	lab := newDRBDLab(t, 3, 3)
	lab.createMetadata(true)
	lab.adjustAll()
	if err := lab.machines[1].HoldOpen(drbdDev); err != nil {
		t.Fatal(err)
	}
	lab.drbds[2].FailDisk("web", 0)
	lab.net.Cut("n1", "n2")
	if got := lab.state(0); !strings.HasPrefix(got, "Outdated ") {
		t.Errorf("n1 is %q", got)
	}
	lab.net.HealAll()
	if got := lab.state(0); !strings.HasPrefix(got, "UpToDate ") {
		t.Errorf("n1 is %q", got)
	}
}

// TestDRBDWeakOnceOthersConnect checks that a node also becomes Outdated when two other nodes connect and
// thereby link it indirectly to a Primary.
func TestDRBDWeakOnceOthersConnect(t *testing.T) {
	lab := newDRBDLab(t, 3, 3)
	lab.createMetadata(true)
	lab.adjustAll()
	lab.drbds[2].FailDisk("web", 0)
	lab.net.Cut("n1", "n2")
	lab.net.Cut("n2", "n3")
	lab.writeData(1, "new")
	if err := lab.machines[1].HoldOpen(drbdDev); err != nil {
		t.Fatal("cannot open the device on the isolated node n2:", err)
	}
	lab.net.Heal("n2", "n3")
	if got := lab.state(0); !strings.HasPrefix(got, "Outdated ") {
		t.Errorf("n1 is %q", got)
	}
}
