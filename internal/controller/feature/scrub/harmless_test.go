package scrub_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/scrub"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

const snapshotsPath = "/v1/resource-definitions/data/snapshots"

// interruptLink disconnects n1 from n2 while n1 writes to another block, so that n2 is resynced from n1.
func (c fixture) interruptLink() {
	c.Network.Cut("n1", "n2")
	if err := c.Node("n1").Machine.WriteContent(clustertest.DRBDDevice, "other-block", "new"); err != nil {
		c.t.Fatal(err)
	}
	time.Sleep(15 * time.Second)
	c.Network.HealAll()
	time.Sleep(time.Second)
}

func TestReconnectSpreadsNoDamage(t *testing.T) {
	run(t, "bad good good", func(c fixture) {
		c.HoldOpen("n1")
		release := c.holdComparison()
		c.interruptLink()
		release()
		c.expect(v1.ScrubDifferent, "bad good good")
	})
	run(t, "bad good", func(c fixture) {
		c.Must("POST", scrubPath, nil)
		c.expect(v1.ScrubDifferent, "bad good")
		c.HoldOpen("n1")
		c.interruptLink()
		c.Must("POST", scrubPath, v1.ScrubRequest{Keep: "n2"})
		c.expect(v1.ScrubRepaired, "good good")
	})
}

func TestCopiedDamageIsNoMajority(t *testing.T) {
	for _, isObserved := range []bool{true, false} {
		run(t, "bad good good", func(c fixture) {
			if isObserved {
				c.resync("n2", "n1")
			} else {
				c.Node("n2").Stop()
				c.resync("n2", "n1")
				c.Node("n2").Start(c.Logger())
				time.Sleep(time.Minute)
			}
			for range 2 {
				c.Must("POST", scrubPath, nil)
				c.expect(v1.ScrubDifferent, "bad bad good")
			}
		})
	}
}

func TestCleanScrubRestoresTheVote(t *testing.T) {
	run(t, "good good good", func(c fixture) {
		c.resync("n2", "n1")
		c.Must("POST", scrubPath, nil)
		c.expect(v1.ScrubClean, "good good good")
		c.Node("n3").DRBD.Corrupt("data", 0, "bad")
		c.Must("POST", scrubPath, nil)
		got := c.expect(v1.ScrubRepaired, "good good good").Differences[0].Extents
		if !slices.Equal(got, []v1.Extent{{Length: 4096}}) {
			c.t.Errorf("the difference is in %v, want the first block", got)
		}
	})
}

func TestSpreadDamageIsNotClean(t *testing.T) {
	run(t, "bad good", func(c fixture) {
		c.Must("POST", scrubPath, nil)
		c.expect(v1.ScrubDifferent, "bad good")
		c.resync("n2", "n1")
		c.Must("POST", scrubPath, v1.ScrubRequest{Keep: "n2"})
		c.expect(v1.ScrubInconclusive, "bad bad")
		if _, ok := c.AlertAbout("inconclusive"); !ok {
			c.t.Error("there is no alert")
		}
	})
}

func TestSnapshotOfAScrubIsInvisible(t *testing.T) {
	run(t, "good good", func(c fixture) {
		c.holdComparison()
		for _, path := range []string{snapshotsPath, "/v1/view/snapshots"} {
			if got := cluster.Get[[]v1.Snapshot](c, path); len(got) > 0 {
				c.t.Errorf("%s lists %+v", path, got)
			}
		}
		c.Must("DELETE", "/v1/resource-definitions/data", nil)
		c.Spawn("two", "data")
		c.expectNoSnapshots()
	})
}

func TestFindingsReachSnapshotsAndBackups(t *testing.T) {
	run(t, "bad good good", func(c fixture) {
		c.CreateS3Remote()
		c.Must("POST", snapshotsPath, v1.Snapshot{Name: "nightly"})
		damaged := c.BackUp(v1.BackupCreate{RscName: "data", NodeName: "n1"})
		c.Must("POST", scrubPath, nil)
		c.expect(v1.ScrubRepaired, "good good good")

		if b := cluster.Get[v1.BackupList](c, clustertest.BackupsPath).Linstor[damaged.ID]; !b.Suspect || b.Success {
			c.t.Errorf("the backup of the damaged replica is listed as %+v", b)
		}
		clustertest.ExpectWarning(c.t, c.Must("POST", clustertest.BackupsPath+"/restore",
			v1.BackupRestore{LastBackup: damaged.ID, TargetRscName: "fetched", NodeName: "n2"}), "damaged blocks")
		if b := c.BackUp(v1.BackupCreate{RscName: "data", NodeName: "n1"}); b.BasedOnID != "" || b.Suspect {
			c.t.Errorf("the next backup continues the damaged chain: %+v", b)
		}
		if b := c.BackUp(v1.BackupCreate{RscName: "data", NodeName: "n1", SnapName: "nightly"}); b.OriginNode == "n1" {
			c.t.Errorf("the damaged snapshot was backed up: %+v", b)
		}

		c.Must("POST", "/v1/resource-definitions/data/snapshot-restore-resource/nightly", c.NewRestoreTarget("copy"))
		for r := range c.World().Resources.Under("copy") {
			c.ExpectData("copy", "good", r.Node)
		}
		c.Must("POST", "/v1/resource-definitions/data/snapshot-rollback/nightly", nil)
		time.Sleep(time.Minute)
		c.expect(v1.ScrubRepaired, "good good good")
	})
}

func TestChoiceClearsTheSuspicionOfItsNode(t *testing.T) {
	run(t, "bad good", func(c fixture) {
		c.Must("POST", scrubPath, nil)
		c.expect(v1.ScrubDifferent, "bad good")
		c.Must("POST", snapshotsPath, v1.Snapshot{Name: "nightly"})
		clustertest.ExpectWarning(c.t, c.Must("POST", "/v1/resource-definitions/data/snapshot-restore-resource/nightly",
			c.NewRestoreTarget("copy")), "damaged blocks")
		c.Must("POST", scrubPath, v1.ScrubRequest{Keep: "n2"})
		c.expect(v1.ScrubRepaired, "good good")
		c.Must("POST", "/v1/resource-definitions/data/snapshot-rollback/nightly", nil)
		time.Sleep(time.Minute)
		c.expect(v1.ScrubRepaired, "good good")
	})
}

// TestLostMarksAreCompared reconnects replicas with equal UUIDs, which makes DRBD clear their marks without a resync.
func TestLostMarksAreCompared(t *testing.T) {
	for disks, want := range map[string]v1.ScrubOutcome{"good old": v1.ScrubDifferent, "good good": v1.ScrubClean} {
		run(t, disks, func(c fixture) {
			c.Node("n1").DRBD.SetOutOfSync("data", 0, c.nodeID("n2"))
			c.StopController()
			time.Sleep(3 * time.Minute)
			c.Network.Cut("n1", "n2")
			time.Sleep(time.Second)
			c.Network.HealAll()
			c.StartController()
			time.Sleep(20 * time.Second)
			if _, ok := c.AlertAbout("may have missed writes"); !ok {
				c.t.Error("there is no alert")
			}
			time.Sleep(2 * time.Minute)
			if result := c.expect(want, disks); want == v1.ScrubClean {
				c.ExpectAlerts()
			} else if !strings.Contains(result.Cause, "'n2' has probably missed writes") {
				c.t.Errorf("the cause is %q", result.Cause)
			}
		})
	}
}

func TestSplitCoversItsScope(t *testing.T) {
	for _, size := range []int64{1024, 4096, 1<<20 + 1024, 1 << 40, 1<<40 + 4096} {
		ranges, next := scrub.Split([]v1.Extent{{Length: size}}), int64(0)
		for _, r := range ranges {
			if r.Offset != next || r.Offset%4096 != 0 {
				t.Fatalf("size %d: range %v follows offset %d", size, r, next)
			}
			next += r.Length
		}
		if next != size || len(ranges) > 256 {
			t.Errorf("size %d: %d ranges end at %d", size, len(ranges), next)
		}
	}
}

func TestRollbackToSuspectDataKeepsTheIntactData(t *testing.T) {
	run(t, "good bad good", func(c fixture) {
		c.Must("POST", scrubPath, nil)
		damaged := c.expect(v1.ScrubRepaired, "good good good").Snapshots[0]
		c.Must("POST", "/v1/resource-definitions/data/snapshot-rollback/"+damaged, nil)
		time.Sleep(time.Minute)
		if !slices.ContainsFunc(cluster.Get[[]v1.Snapshot](c, snapshotsPath), func(s v1.Snapshot) bool {
			return c.SnapshotData("n1", "data", s.Name) == "good"
		}) {
			c.t.Error("no snapshot has the intact data")
		}
	})
}

func TestNewReplicaDoesNotVote(t *testing.T) {
	for _, disks := range []string{"bad good", "good bad"} { // DRBD chooses the source of the new replica
		run(t, disks, func(c fixture) {
			c.AddNode("n3", 64<<20)
			c.Register("n3")
			c.Must("POST", "/v1/resource-definitions/data/resources/n3", clustertest.ReplicaRequest("n3", "pool"))
			time.Sleep(time.Minute)
			c.Must("POST", scrubPath, nil)
			c.expect(v1.ScrubDifferent, disks)
		})
	}
}
