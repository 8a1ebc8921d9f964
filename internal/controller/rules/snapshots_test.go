package rules

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/doctor"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// splitBrainCluster is a cluster of three replicas in which n1 has diverged from n0 and n2.
type splitBrainCluster struct{ *cluster }

func newSplitBrainCluster(t testing.TB) splitBrainCluster {
	c := threeDisks(t)
	return splitBrainCluster{c}
}

// chooseSurvivor resolves the split brain in favor of n0, which has the same data as n2.
func (w splitBrainCluster) chooseSurvivor(withoutSnapshot bool) error {
	w.now = w.now.Add(time.Minute)
	return w.try(func(tx *model.Tx) error {
		d, _ := tx.Definitions.Get("d")
		_, err := doctor.Apply(tx, d, v1.Diagnosis{Choices: []v1.DoctorChoice{{
			Survivor: "n0",
			SameData: []string{"n2"},
			Victims:  []string{"n1"},
		}}},
			v1.DoctorRequest{Survivor: "n0", WithoutSnapshot: withoutSnapshot})
		return err
	})
}

// snapshotInstructions returns the snapshots in the instruction for n1.
func (w splitBrainCluster) snapshotInstructions() []link.Snapshot {
	in, _ := desired.Snapshots(w.w, "d", "n1")
	return in.Snapshots
}

// reportVictim makes n1 report on its instructions, with either all or none of its snapshots done.
func (w splitBrainCluster) reportVictim(created, inUse bool) {
	instruction := desired.Resource(w.w, w.replica("n1"))
	st := &model.ResourceStatus{
		Definition:  "d",
		Node:        "n1",
		Fingerprint: instruction.Fingerprint,
		Progress:    model.ProgressReady,
		InUse:       &inUse,
		DRBD: &link.DRBDReport{Links: []link.DRBDLink{{
			Peer:  "n0",
			State: "StandAlone",
		}, {Peer: "n2", State: "StandAlone"}}},
	}
	for _, v := range instruction.Volumes {
		st.Volumes = append(st.Volumes, model.VolumeStatus{
			Number:    v.Number,
			UsableKiB: v.SizeKiB,
			DiskState: "UpToDate",
			DRBD:      &link.DRBDVolumeReport{MetaReady: true},
		})
	}
	snapshotInstruction, _ := desired.Snapshots(w.w, "d", "n1")
	snaps := &model.SnapshotStatus{
		Definition:  "d",
		Node:        "n1",
		Fingerprint: snapshotInstruction.Fingerprint,
		Progress:    model.ProgressReady,
	}
	for _, s := range snapshotInstruction.Snapshots {
		snaps.Snapshots = append(snaps.Snapshots, link.SnapshotReport{
			Name:    s.Name,
			UUID:    s.UUID,
			Created: created && !s.Delete,
			Deleted: created && s.Delete,
			InUse:   inUse,
		})
	}
	w.do(func(tx *model.Tx) error { tx.SetResourceStatus(st); tx.SetSnapshotStatus(snaps); return nil })
}

func (w splitBrainCluster) snapshots() []*model.SnapshotDefinition {
	return slices.Collect(w.w.Snapshots.Under("d"))
}

// The split-brain victim is first instructed to take a snapshot. Only after it has reported the snapshot may
// it discard its data and resync from the nodes that have the survivor's data.
func TestSnapshotBeforeDiscard(t *testing.T) {
	w := newSplitBrainCluster(t)
	if err := w.chooseSurvivor(false); err != nil {
		t.Fatal(err)
	}
	instructions := w.snapshotInstructions()
	createsOne := len(instructions) == 1 && instructions[0].Create
	if !createsOne || len(instructions[0].Volumes) != 1 ||
		instructions[0].Volumes[0].Source != w.replica("n1").Volumes[0].UUID {
		t.Fatalf("the instruction for n1 is %+v", instructions)
	}
	if r := w.replica("n1"); r.DRBD.PendingDiscard == nil || len(r.DRBD.Discard) > 0 ||
		len(desired.Resource(w.w, r).DRBD.Discard) > 0 {
		t.Fatalf("n1 may discard immediately: %+v", r.DRBD)
	}
	w.reportVictim(false, false)
	if r := w.replica("n1"); len(r.DRBD.Discard) > 0 {
		t.Fatalf("n1 may discard without a snapshot: %+v", r.DRBD)
	}
	w.reportVictim(true, false)
	r := w.replica("n1")
	if r.DRBD.PendingDiscard != nil || !slices.Equal(r.DRBD.Discard, []string{"n0", "n2"}) ||
		r.DRBD.RepairRequested == nil {
		t.Errorf("n1 has %+v", r.DRBD)
	}
	for _, n := range []string{"n0", "n2"} {
		if k := w.replica(n); !slices.Equal(k.DRBD.Reconnect, []string{"n1"}) || len(k.DRBD.Discard) > 0 {
			t.Errorf("%s has %+v", n, k.DRBD)
		}
	}
	if s := w.snapshots(); len(s) != 1 || s[0].Nodes[0].Created == nil || w.snapshotInstructions()[0].Create {
		t.Errorf("the snapshot is %+v, its instruction is %+v", s, w.snapshotInstructions())
	}
}

// Any event that invalidates a discard request cancels it.
func TestInvalidatedDiscardIsCanceled(t *testing.T) {
	for name, invalidate := range map[string]func(splitBrainCluster){
		"in use since the snapshot": func(w splitBrainCluster) { w.reportVictim(true, true) },
		"the snapshot is deleted": func(w splitBrainCluster) {
			w.do(func(tx *model.Tx) error { snapshotting.Delete(tx, w.snapshots()[0], "n1"); return nil })
		},
		"the victim is deleted": func(w splitBrainCluster) { w.delete("n1") },
		"the survivors are deleted": func(w splitBrainCluster) {
			w.delete("n0")
			w.delete("n2")
		},
		"the nodes have reconnected": func(w splitBrainCluster) {
			w.do(func(tx *model.Tx) error {
				st, _ := tx.ResourceStatus.Get("d", "n1")
				next := *st
				next.Fingerprint = desired.Resource(tx.World, w.replica("n1")).Fingerprint
				next.DRBD = &link.DRBDReport{Links: []link.DRBDLink{{Peer: "n0", State: "Connected"}}}
				tx.SetResourceStatus(&next)
				return nil
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newSplitBrainCluster(t)
			if err := w.chooseSurvivor(false); err != nil {
				t.Fatal(err)
			}
			invalidate(w)
			if _, ok := w.w.Resources.Get("d", "n1"); ok {
				w.reportVictim(true, false)
				if r := w.replica("n1"); len(r.DRBD.Discard) > 0 {
					t.Errorf("n1 may discard: %+v", r.DRBD)
				}
			}
		})
	}
}

// A report that does not mention the requested snapshot does not prove that it exists.
func TestOldReportDoesNotConfirmSnapshot(t *testing.T) {
	w := newSplitBrainCluster(t)
	if err := w.chooseSurvivor(false); err != nil {
		t.Fatal(err)
	}
	w.reportVictim(true, true) // in use, so the repair does not proceed
	first := w.snapshots()[0]
	if err := w.chooseSurvivor(false); err != nil {
		t.Fatal(err)
	}
	// The status still mentions only the first snapshot.
	w.do(func(tx *model.Tx) error {
		st, _ := tx.ResourceStatus.Get("d", "n1")
		next, no := *st, false
		next.InUse = &no
		tx.SetResourceStatus(&next)
		return nil
	})
	if r := w.replica("n1"); r.DRBD.PendingDiscard == nil || r.DRBD.PendingDiscard.Snapshot == first.Name ||
		len(r.DRBD.Discard) > 0 {
		t.Errorf("n1 has %+v", r.DRBD)
	}
}

// A snapshot outlives its replica. Once deleted, it remains as a tombstone until every node has reported its
// part as deleted.
func TestSnapshotRemovedAfterDeletionReport(t *testing.T) {
	w := newSplitBrainCluster(t)
	if err := w.chooseSurvivor(false); err != nil {
		t.Fatal(err)
	}
	w.reportVictim(true, false)
	w.delete("n1")
	w.do(func(tx *model.Tx) error { tx.DeleteResource("d", "n1"); return nil })
	in, ok := desired.Snapshots(w.w, "d", "n1")
	onlySnapshots := ok && !in.Delete && len(in.Volumes) == 0
	keepsSnapshot := len(in.Snapshots) == 1 && !in.Snapshots[0].Create
	if !onlySnapshots || !keepsSnapshot || len(desired.SnapshotsOn(w.w, "n1")) != 1 {
		t.Fatalf("without its replica, the node's instruction is %+v, %v", in, ok)
	}
	w.do(func(tx *model.Tx) error { snapshotting.Delete(tx, w.snapshots()[0], "n1"); return nil })
	in, _ = desired.Snapshots(w.w, "d", "n1")
	if len(w.snapshots()) != 1 || !in.Snapshots[0].Delete {
		t.Fatalf("the snapshot was removed before its node reported the deletion: %+v", in)
	}
	w.do(func(tx *model.Tx) error {
		tx.SetSnapshotStatus(&model.SnapshotStatus{
			Definition:  "d",
			Node:        "n1",
			Fingerprint: in.Fingerprint,
			Progress:    model.ProgressReady,
			Snapshots:   []link.SnapshotReport{{Name: in.Snapshots[0].Name, UUID: in.Snapshots[0].UUID, Deleted: true}},
		})
		return nil
	})
	if _, hasInstruction := desired.Snapshots(w.w, "d", "n1"); hasInstruction || len(w.snapshots()) > 0 {
		t.Errorf("remaining snapshots: %+v", w.snapshots())
	}
	if _, ok := w.w.SnapshotStatus.Get("d", "n1"); ok {
		t.Error("the snapshot status was kept although no snapshot exists")
	}
}

// Under any sequence of events, a node is instructed to discard only data that a snapshot for the latest
// choice preserves, unless the user opted out of the snapshot.
func TestDiscardAlwaysHasSnapshot(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		w := newSplitBrainCluster(t)
		withoutSnapshot := false
		for range rapid.IntRange(1, 14).Draw(rt, "events") {
			if _, alive := w.w.Resources.Get("d", "n1"); !alive {
				return
			}
			wasDiscarding := len(w.replica("n1").DRBD.Discard) > 0
			created, inUse := false, false
			switch rapid.IntRange(0, 6).Draw(rt, "event") {
			case 0:
				withoutSnapshot = rapid.IntRange(0, 5).Draw(rt, "without") == 0
				if err := w.chooseSurvivor(withoutSnapshot); err != nil {
					rt.Fatal(err)
				}
			case 1, 2, 3:
				created, inUse = rapid.Bool().Draw(rt, "made"), rapid.Bool().Draw(rt, "used")
				w.reportVictim(created, inUse)
			case 4:
				if list := w.snapshots(); len(list) > 0 {
					s := rapid.SampledFrom(list).Draw(rt, "snapshot")
					w.do(func(tx *model.Tx) error { snapshotting.Delete(tx, s, "n1"); return nil })
				}
			case 5:
				w.setInUse("n1", rapid.Bool().Draw(rt, "in use"))
			case 6:
				w.now = w.now.Add(10 * time.Minute)
				w.do(func(tx *model.Tx) error { doctor.ExpireRequest(tx, "d", "n1"); return nil })
			}
			if r := w.replica("n1"); wasDiscarding || len(r.DRBD.Discard) == 0 || withoutSnapshot {
				continue
			}
			list := w.snapshots()
			preserved := slices.ContainsFunc(list, func(s *model.SnapshotDefinition) bool {
				n, _ := s.OnNode("n1")
				return n.Created != nil && n.Created.Equal(w.now) && n.Deleting == nil
			})
			if !preserved || !created || inUse {
				rt.Fatalf("n1 discards; created %v, in use %v, snapshots %+v", created, inUse, list)
			}
		}
	})
}
