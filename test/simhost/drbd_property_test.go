package simhost

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"
)

// TestDRBDNodeAddedLater checks that a node that is added later with the day-0 UUID receives only the data
// that was written through DRBD since the volume was created.
func TestDRBDNodeAddedLater(t *testing.T) {
	lab := newDRBDLab(t, 3, 2)
	lab.createMetadata(true)
	lab.adjustAll()
	if err := lab.machines[0].WriteContent(lowerDev, "old", "garbage"); err != nil {
		t.Fatal(err)
	}
	lab.writeData(0, "one")
	lab.diskfulCount = 3
	wantExit(t, 0, runLVM(t, lab.machines[2], "lvcreate", "--yes", "--name", "web_00000", "--size", "262144k", "vg"))
	for _, argv := range [][]string{{"create-md", "7"}, {"set-gi", day0UUID + "::::1:1"}} {
		mustRun(t, lab.machines[2],
			append([]string{"drbdmeta", "--force", "--node-id", "2", "1000", "v09", lowerDev, "internal"}, argv...)...)
	}
	lab.adjustAll()
	lab.wantStates(connectedUpToDate+" Connected:Established:UpToDate",
		connectedUpToDate+" Connected:Established:UpToDate",
		connectedUpToDate+" Connected:Established:UpToDate")
	lab.wantOnDisk("one", "one", "one")
	if got := lab.machines[2].ReadContent(lowerDev, "old"); got != "" {
		t.Errorf("the resync copied data that was not written through DRBD: %q", got)
	}
}

// TestDRBDNeverLosesAcceptedWrites checks that with quorum, no sequence of failures loses an accepted write
// or causes a split brain.
func TestDRBDNeverLosesAcceptedWrites(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		lab := newDRBDLab(t, 3, 3)
		lab.options = "quorum majority; on-no-quorum io-error;"
		lab.createMetadata(true)
		lab.adjustAll()
		accepted := map[string]string{}
		node := rapid.IntRange(0, 2)
		bringUp := func(i int) {
			lab.machines[i].Restart()
			runLVM(t, lab.machines[i], "lvchange", "--activate", "y", "vg/web_00000")
			mustRun(t, lab.machines[i], "drbdadm", "adjust", "web")
		}
		for step := range rapid.IntRange(1, 25).Draw(rt, "steps") {
			i, j := node.Draw(rt, "node"), node.Draw(rt, "other")
			a, b := lab.machines[i].Name(), lab.machines[j].Name()
			switch rapid.SampledFrom([]string{"write", "write", "cut", "heal", "isolate", "down", "power", "up",
				"hold"}).Draw(rt, "what") {
			case "write":
				key, value := fmt.Sprintf("m%d", j), fmt.Sprint(step)
				if lab.machines[i].WriteContent(drbdDev, key, value) == nil {
					accepted[key] = value
				}
			case "cut":
				if i != j {
					lab.net.Cut(a, b)
				}
			case "heal":
				lab.net.Heal(a, b)
			case "isolate":
				lab.net.Isolate(a)
			case "down":
				if lab.state(i) != "down" {
					mustRun(t, lab.machines[i], "drbdsetup", "down", "web")
				}
			case "power":
				lab.machines[i].PowerLoss(0)
				lab.machines[i].Restart()
			case "up":
				bringUp(i)
			case "hold":
				lab.net.HoldResync(j == 0)
			}
		}
		lab.net.HoldResync(false)
		lab.net.HealAll()
		for i := range lab.machines {
			bringUp(i)
		}
		for i := range lab.machines {
			if got, want := lab.state(i), connectedUpToDate+" Connected:Established:UpToDate"; got != want {
				rt.Fatalf("final state of n%d: %s", i+1, got)
			}
			for key, value := range accepted {
				if got := lab.machines[i].ReadContent(lowerDev, key); got != value {
					rt.Fatalf("n%d has %s = %q, want the accepted write %q", i+1, key, got, value)
				}
			}
		}
	})
}
