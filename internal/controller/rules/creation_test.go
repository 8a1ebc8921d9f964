package rules

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/definition"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/core/volumekey"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// A diskless replica that is waiting for its disk reports the DRBD device that its peers serve. That must not
// end the grant to create the disk.
func TestWaitingDiskKeepsCreateGrant(t *testing.T) {
	c := newCluster(t, 3, 2)
	c.add("n0", model.Diskful)
	c.add("n1", model.DRBDDiskless)
	c.settle()
	c.must(c.addDisk("n1", ""))
	c.report("n1", "UpToDate")
	if r := c.replica("n1"); r.Toggle != model.ToggleAddRequested || r.Volumes[0].Created {
		t.Fatalf("before the peers know about the disk, the replica is %+v", r)
	}
	c.reportUntilAdding("n1")
	r := c.replica("n1")
	if instruction := desired.Resource(c.w, r); r.Toggle != model.ToggleAdding || !instruction.Volumes[0].Create {
		t.Errorf("the grant to create the disk is missing: %+v, instruction %+v", r, instruction.Volumes)
	}
}

// While SkipDisk is set, a replica reports the DRBD device that its peers serve. That must not end the grant
// to create the metadata.
func TestSkippedDiskKeepsCreateGrant(t *testing.T) {
	c := newCluster(t, 2, 2)
	c.addDisks("n0", "n1")
	c.do(func(tx *model.Tx) error {
		r, _ := tx.Resources.Get("d", "n1")
		replica.SetProp(tx, r, replica.KeySkipDisk, "True")
		return nil
	})
	instruction := desired.Resource(c.w, c.replica("n1"))
	reportReady := func(meta bool) {
		c.do(func(tx *model.Tx) error {
			tx.SetResourceStatus(&model.ResourceStatus{
				Definition:  "d",
				Node:        "n1",
				Fingerprint: instruction.Fingerprint,
				Progress:    model.ProgressReady,
				DRBD:        &link.DRBDReport{},
				Volumes: []model.VolumeStatus{{
					UsableKiB: 1024,
					DiskState: "Diskless",
					DRBD:      &link.DRBDVolumeReport{MetaReady: meta},
				}},
			})
			return nil
		})
	}
	reportReady(false)
	if !desired.Resource(c.w, c.replica("n1")).Volumes[0].Create {
		t.Error("the volume counts as created although it has no metadata")
	}
	reportReady(true)
	if desired.Resource(c.w, c.replica("n1")).Volumes[0].Create {
		t.Error("the grant to create the volume remains although it has metadata")
	}
}

// The last report may arrive before its node counts as online. The resize must continue anyway.
func TestResizeContinuesAfterReconnect(t *testing.T) {
	grownBackingKiB := desired.BackingKiB(model.VolumeDefinition{Number: 0},
		&model.Resource{DRBD: &model.ReplicaDRBD{PeerSlots: 7}}, newKiB)
	w := replicatedPair(t)
	setNodeState := func(state model.ConnState) {
		w = applyChange(t, w, func(tx *model.Tx) { tx.SetNodeStatus(&model.NodeStatus{Node: "b", State: state}) })
	}
	setNodeState(model.ConnOffline)
	for _, n := range []string{"a", "b"} {
		w = reportSizes(t, w, n, grownBackingKiB, oldKiB, false, true)
	}
	if got := resizeOf(t, w); got == nil || got.Coordinator != "" {
		t.Fatalf("resize is %+v while a node is offline", got)
	}
	setNodeState(model.ConnOnline)
	if got := resizeOf(t, w); got == nil || got.Coordinator != "a" {
		t.Errorf("resize is %+v after all nodes are back", got)
	}
}

// A replica that is added in the same transaction that removes another replica gets a different node ID,
// because the peers have yet to forget the removed replica.
func TestNodeIDIsNotReusedInSameTransaction(t *testing.T) {
	c := newCluster(t, 4, 2)
	c.add("n0", model.Diskful)
	c.add("n1", model.Diskful)
	c.settle()
	c.expect("n0=disk, n1=disk, n2=tiebreaker")
	removedID := c.replica("n2").DRBD.NodeID
	c.do(func(tx *model.Tx) error { tx.DeleteResource("d", "n2"); tx.DeleteNode("n2"); return nil })
	c.expect("n0=disk, n1=disk, n3=tiebreaker")
	if id := c.replica("n3").DRBD.NodeID; id == removedID {
		t.Errorf("the tiebreaker has node ID %d, which the peers have yet to forget", id)
	}
}

// After the last diskful replica is deleted, the next replica is initialized like the first one. Otherwise it
// would wait for data forever.
func TestVolumeIsReinitialized(t *testing.T) {
	c := newCluster(t, 2, 1)
	c.add("n0", model.Diskful)
	c.settle()
	initialized := func() bool {
		d, _ := c.w.Definitions.Get("d")
		return d.Volumes[0].Initialized
	}
	if !initialized() {
		t.Fatal("the volume has data but is not marked as initialized")
	}
	c.delete("n0")
	if !initialized() {
		t.Fatal("the volume counts as empty although its replica still exists")
	}
	c.report("n0", "UpToDate") // stopped
	c.report("n0", "UpToDate")
	c.expect("")
	if d, _ := c.w.Definitions.Get("d"); initialized() || d.Volumes[0].Props[drbdalloc.KeyWinner] != "" {
		t.Fatalf("without any replica, the volume is %+v", d.Volumes[0])
	}
	c.add("n1", model.Diskful)
	if start := desired.Resource(c.w, c.replica("n1")).DRBD.Volumes[0].Start; start == "full" {
		t.Errorf("the new replica has start mode %q, but there is no sync source", start)
	}
}

// While the last diskful replica is being deleted, a new disk is rejected, because it would wait for the data
// forever.
func TestNoDiskWhileLastReplicaIsDeleted(t *testing.T) {
	createDiskful := func(tx *model.Tx) error {
		_, err := replica.Add(tx, replica.Spec{Definition: "d", Node: "n1", Stack: stack(), Pool: "pool"})
		return err
	}
	toggleToDiskful := func(tx *model.Tx) error {
		if _, err := replica.Add(tx, replica.Spec{
			Definition: "d",
			Node:       "n1",
			Stack:      stack(),
			Diskless:   model.DRBDDiskless,
		}); err != nil {
			return err
		}
		d, _ := tx.Definitions.Get("d")
		r, _ := tx.Resources.Get("d", "n1")
		_, err := replica.StartAddDisk(tx, d, r, replica.Disk{Pool: "pool"})
		return err
	}
	for name, add := range map[string]func(*model.Tx) error{"created": createDiskful, "toggled": toggleToDiskful} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 3, 2)
			c.setProps(map[string]string{replica.KeyTiebreaker: "False"})
			c.add("n0", model.Diskful)
			c.add("n2", model.Diskful)
			c.settle()
			c.delete("n2")
			if err := add(c.begin()); err != nil {
				t.Errorf("rejected although one replica remains: %v", err)
			}
			c.delete("n0")
			f, ok := apierror.As(add(c.begin()))
			inUse := ok && f.Code == v1.FailInUse
			if !inUse || !strings.Contains(f.Cause, "is being deleted") ||
				!strings.Contains(f.Correction, "resource create n0 d") {
				t.Errorf("want a rejection because there is no sync source, got %v", f)
			}
			c.report("n0", "UpToDate") // stopped
			c.report("n0", "UpToDate")
			c.report("n2", "UpToDate")
			if err := add(c.begin()); err != nil {
				t.Errorf("rejected although the volume can be reinitialized: %v", err)
			}
		})
	}
}

// If a volume is added while no disk is active, exactly one replica (the winner) starts with valid data. The
// winner is recorded, and the volume is then marked as initialized.
func TestAddedVolumeHasOneWinner(t *testing.T) {
	change := func(c *cluster, node string, modify func(r *model.Resource)) {
		c.do(func(tx *model.Tx) error {
			r, _ := tx.Resources.Get("d", node)
			next := *r
			modify(&next)
			tx.PutResource(&next)
			return nil
		})
	}
	setInactive := func(inactive bool) func(*model.Resource) {
		return func(r *model.Resource) { r.Inactive = inactive }
	}
	for name, w := range map[string]struct {
		disks         []string
		before, after func(c *cluster, node string)
	}{
		"inactive": {[]string{"n0", "n1"}, func(c *cluster, n string) { change(c, n, setInactive(true)) },
			func(c *cluster, n string) { change(c, n, setInactive(false)) }},
		"being deleted": {[]string{"n0"}, func(c *cluster, n string) {
			c.delete(n)
		}, func(c *cluster, n string) { c.add(n, model.Diskful) }},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 3, 2)
			for _, n := range w.disks {
				c.add(n, model.Diskful)
			}
			c.settle()
			for _, n := range w.disks {
				w.before(c, n)
			}
			c.do(func(tx *model.Tx) error {
				_, err := definition.CreateVolume(tx, "d", definition.VolumeSpec{SizeKiB: 1024})
				return err
			})
			for _, n := range w.disks {
				w.after(c, n)
			}
			var winners []string
			for _, n := range w.disks {
				if v, _ := c.replica(n).Volume(1); v.Start == string(drbd.StartWinner) {
					winners = append(winners, n)
				}
			}
			d, _ := c.w.Definitions.Get("d")
			if recorded := d.Volumes[1].Props[drbdalloc.KeyWinner]; !slices.Equal(winners, []string{recorded}) {
				t.Errorf("%v start with valid data, but the recorded winner is %q", winners, recorded)
			}
			c.settle()
			if d, _ = c.w.Definitions.Get("d"); !d.Volumes[1].Initialized {
				t.Error("the volume has data but is not marked as initialized")
			}
		})
	}
}

// A volume is marked as initialized once any replica is UpToDate, even if no winner was recorded.
func TestDataWithoutWinner(t *testing.T) {
	c := newCluster(t, 1, 1)
	c.add("n0", model.Diskful)
	c.do(func(tx *model.Tx) error {
		d, _ := tx.Definitions.Get("d")
		next := *d
		next.Volumes = slices.Clone(d.Volumes)
		next.Volumes[0].Props = nil
		tx.PutDefinition(&next)
		return nil
	})
	c.settle()
	if d, _ := c.w.Definitions.Get("d"); !d.Volumes[0].Initialized {
		t.Error("the volume has data but is not marked as initialized")
	}
}

// A disk that is added to a diskless replica is encrypted like the other disks.
func TestDiskOfEncryptedReplicaGetsKey(t *testing.T) {
	r := &model.Resource{
		Stack:    []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeLuks, v1.LayerTypeStorage},
		Diskless: model.DRBDDiskless,
	}
	for toggle, want := range map[model.Toggle]bool{
		model.ToggleNone:         false,
		model.ToggleAddRequested: true,
		model.ToggleAdding:       true,
		model.ToggleRemoving:     false,
	} {
		r.Toggle = toggle
		if got := volumekey.IsEncrypted(r); got != want {
			t.Errorf("phase %q: IsEncrypted = %v, want %v", toggle, got, want)
		}
	}
}
