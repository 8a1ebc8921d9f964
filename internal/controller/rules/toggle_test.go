package rules

import (
	"slices"
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func (c *cluster) addDisk(node, from string) error {
	return c.try(func(tx *model.Tx) error {
		d, _ := tx.Definitions.Get("d")
		r, _ := tx.Resources.Get("d", node)
		_, err := replica.StartAddDisk(tx, d, r, replica.Disk{Pool: "pool", By: replica.ByUser, MigrateFrom: from})
		return err
	})
}

func (c *cluster) removeDisk(node string) error {
	return c.try(func(tx *model.Tx) error {
		r, _ := tx.Resources.Get("d", node)
		_, err := replica.StartRemoveDisk(tx, r, model.DRBDDiskless)
		return err
	})
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// The peers know about a new disk before it is created.
func TestToggleToDiskful(t *testing.T) {
	c := newCluster(t, 3, 2)
	c.add("n0", model.Diskful)
	c.add("n1", model.DRBDDiskless)
	c.settle()
	c.must(c.addDisk("n1", ""))
	c.expect("n0=disk, n1=diskless DISK_ADD_REQUESTED, n2=tiebreaker")
	c.report("n1", "UpToDate")
	c.expect("n0=disk, n1=diskless DISK_ADD_REQUESTED, n2=tiebreaker")
	c.reportUntilAdding("n1")
	c.report("n1", "Diskless")
	c.expect("n0=disk, n1=diskless DISK_ADDING, n2=tiebreaker")
	c.report("n1", "Inconsistent")
	c.expect("n0=disk, n1=disk, n2=tiebreaker")
	if r := c.replica("n1"); r.Props[replica.KeyDiskfulBy] != replica.ByUser || r.Volumes[0].Pool != "pool" {
		t.Errorf("the replica is %+v", r)
	}
}

// A disk that is added to a volume that may be in use, even if that has not been reported yet, gets a full
// sync, because DRBD has kept no bitmap for it.
func TestToggleBeforeReports(t *testing.T) {
	c := newCluster(t, 2, 2)
	c.add("n0", model.Diskful)
	c.add("n1", model.DRBDDiskless)
	c.must(c.addDisk("n1", ""))
	if got := c.replica("n1").Volumes[0].Start; got != string(drbd.StartFull) {
		t.Errorf("start mode is %q", got)
	}
}

// A toggle in either direction can be canceled in every phase.
func TestToggleAbort(t *testing.T) {
	c := newCluster(t, 2, 2)
	c.add("n0", model.Diskful)
	c.add("n1", model.DRBDDiskless)
	c.settle()
	c.must(c.addDisk("n1", ""))
	c.must(c.removeDisk("n1"))
	// Storage from an earlier toggle may still exist.
	c.expect("n0=disk, n1=diskless DISK_REMOVING")
	c.settle()
	c.expect("n0=disk, n1=diskless")
	c.must(c.addDisk("n1", ""))
	c.reportUntilAdding("n1")
	c.must(c.removeDisk("n1"))
	c.expect("n0=disk, n1=diskless DISK_REMOVING")
	c.must(c.addDisk("n1", ""))
	// The peer still expects the disk.
	c.expect("n0=disk, n1=diskless DISK_ADDING")
	c.settle()
	c.expect("n0=disk, n1=disk")
	c.report("n0", "Inconsistent")
	c.must(c.removeDisk("n1"))
	c.expect("n0=disk, n1=disk DISK_REMOVE_REQUESTED")
	c.must(c.addDisk("n1", ""))
	c.expect("n0=disk, n1=disk")
}

// Once the removal of a disk has started, it is unknown how much of the disk remains. An earlier report
// therefore says nothing about a disk that is added afterwards.
func TestCanceledToggleIgnoresOldReports(t *testing.T) {
	c := newCluster(t, 3, 2)
	c.setProps(map[string]string{replica.KeyTiebreaker: "False"})
	c.add("n0", model.Diskful)
	c.add("n1", model.Diskful)
	c.settle()
	c.must(c.removeDisk("n1"))
	c.expect("n0=disk, n1=diskless DISK_REMOVING")
	c.must(c.addDisk("n1", ""))
	c.expect("n0=disk, n1=diskless DISK_ADDING")
	if instruction := desired.Resource(c.w, c.replica("n1")).Volumes[0]; !instruction.Create {
		t.Errorf("the grant to recreate the disk is missing: %+v", instruction)
	}
	c.report("n1", "Inconsistent")
	c.expect("n0=disk, n1=disk")
	// The same applies while the first disk is being added.
	c.add("n2", model.DRBDDiskless)
	c.settle()
	c.must(c.addDisk("n2", ""))
	c.report("n0", "UpToDate")
	c.report("n1", "UpToDate")
	c.expect("n0=disk, n1=disk, n2=diskless DISK_ADDING")
	c.report("n2", "Diskless")
	c.must(c.removeDisk("n2"))
	c.must(c.addDisk("n2", ""))
	c.expect("n0=disk, n1=disk, n2=diskless DISK_ADDING")
	if instruction := desired.Resource(c.w, c.replica("n2")).Volumes[0]; !instruction.Create {
		t.Errorf("the grant to recreate the disk is missing: %+v", instruction)
	}
}

// A node that was offline while its disk removal was started and canceled may return with the old disk.
// Another node can lose its disk in the meantime, and without quorum the stale data could then be used.
func TestFormerDiskKeepsQuorum(t *testing.T) {
	c := threeDisks(t)
	expectMajorityQuorum := func() {
		t.Helper()
		if got := c.prop(replica.KeyQuorum); got != "majority" {
			t.Errorf("quorum is %q", got)
		}
	}
	c.must(c.removeDisk("n1"))
	c.must(c.addDisk("n1", ""))
	c.expect("n0=disk, n1=diskless DISK_ADDING, n2=disk")
	c.must(c.removeDisk("n2"))
	c.expect("n0=disk, n1=diskless DISK_ADDING, n2=diskless DISK_REMOVING")
	c.report("n2", "Dropped")
	c.expect("n0=disk, n1=diskless DISK_ADDING, n2=diskless")
	expectMajorityQuorum()
	c.settle()
	c.expect("n0=disk, n1=disk, n2=diskless")
	expectMajorityQuorum()
	if c.replica("n1").MayHaveFormerDisk {
		t.Error("n1 has its disk, but MayHaveFormerDisk is still set")
	}
}

// The peers wait to sync from the first disk, and the removal of that disk waits until a peer is UpToDate.
// The disk must therefore be created before it is removed.
func TestToggleOfUncreatedDisk(t *testing.T) {
	c := newCluster(t, 2, 2)
	c.add("n0", model.Diskful)
	c.add("n1", model.Diskful)
	c.must(c.removeDisk("n0"))
	c.expect("n0=disk DISK_REMOVE_REQUESTED, n1=disk")
	if instruction := desired.Resource(c.w, c.replica("n0")).Volumes[0]; !instruction.Create || instruction.Drop {
		t.Errorf("the grant to create the first disk is missing: %+v", instruction)
	}
	c.settle()
	c.expect("n0=diskless, n1=disk")
}

func addSecondPool(tx *model.Tx, node string) {
	tx.PutPool(&model.Pool{Node: node, Name: "second", Kind: v1.ProviderKindLvmThin})
	tx.SetPoolStatus(&model.PoolStatus{Node: node, Pool: "second", Known: true, FreeKiB: 1 << 30, TotalKiB: 1 << 30})
}

// After a removal is canceled, the disk cannot move to another pool, because the remains in the old pool
// would be orphaned.
func TestToggleStaysInItsPool(t *testing.T) {
	c := newCluster(t, 3, 2)
	c.do(func(tx *model.Tx) error { addSecondPool(tx, "n1"); return nil })
	c.add("n0", model.Diskful)
	c.add("n1", model.Diskful)
	c.settle()
	c.must(c.removeDisk("n1"))
	err := c.try(func(tx *model.Tx) error {
		d, _ := tx.Definitions.Get("d")
		r, _ := tx.Resources.Get("d", "n1")
		waiting, err := replica.StartAddDisk(tx, d, r, replica.Disk{Pool: "pool"})
		if err != nil {
			return err
		}
		_, err = replica.StartAddDisk(tx, d, waiting, replica.Disk{Pool: "second"})
		return err
	})
	if f, ok := apierror.As(err); !ok || f.Code != v1.FailInUse {
		t.Errorf("the disk moved to another pool while it was waiting: %v", err)
	}
}

// A new replica that first joins as diskless may already have its storage, so it cannot move to another pool.
func TestHiddenDiskStaysInItsPool(t *testing.T) {
	c := disksOn(t, "n0", "n1")
	c.do(func(tx *model.Tx) error {
		c.addNode(tx, "n2")
		addSecondPool(tx, "n2")
		return nil
	})
	c.add("n2", model.Diskful)
	c.reportQuorum("n0", false)
	c.reportQuorum("n1", false)
	if r := c.replica("n2"); r.Toggle != model.ToggleAddRequested {
		t.Fatalf("the replica did not join as diskless: %v", c.summary())
	}
	err := c.try(func(tx *model.Tx) error {
		d, _ := tx.Definitions.Get("d")
		r, _ := tx.Resources.Get("d", "n2")
		_, err := replica.StartAddDisk(tx, d, r, replica.Disk{Pool: "second"})
		return err
	})
	if f, ok := apierror.As(err); !ok || f.Code != v1.FailInUse {
		t.Errorf("the disk moved to another pool, orphaning the storage in the first pool: %v", err)
	}
}

// The only disk cannot be removed, and two disks cannot be removed at the same time.
func TestToggleKeepsData(t *testing.T) {
	c := newCluster(t, 3, 2)
	c.add("n0", model.Diskful)
	c.settle()
	if f, ok := apierror.As(c.removeDisk("n0")); !ok || f.Code != v1.FailInsufficientReplicaCount {
		t.Fatalf("removing the only disk: %v", f)
	}
	c.add("n1", model.Diskful)
	c.settle()
	c.must(c.removeDisk("n0"))
	// Quorum counts a disk until it is gone, so a tiebreaker is needed.
	c.expect("n0=diskless DISK_REMOVING, n1=disk, n2=tiebreaker")
	if got := c.prop(replica.KeyQuorum); got != "majority" {
		t.Errorf("quorum is %q", got)
	}
	if f, ok := apierror.As(c.removeDisk("n1")); !ok || f.Code != v1.FailInsufficientReplicaCount {
		t.Fatalf("removing the second disk: %v", f)
	}
	c.settle()
	c.expect("n0=diskless, n1=disk")
	if got := c.prop(replica.KeyQuorum); got != "off" {
		t.Errorf("quorum is %q", got)
	}
}

// The source of a migration is deleted once the target is UpToDate and the source is unused.
func TestMigrate(t *testing.T) {
	c := newCluster(t, 4, 2)
	c.setProps(map[string]string{replica.KeyTiebreaker: "False"})
	c.add("n0", model.Diskful)
	c.add("n1", model.Diskful)
	c.add("n3", model.DRBDDiskless)
	c.settle()
	c.must(c.addDisk("n3", "n0"))
	c.report("n0", "UpToDate")
	c.report("n1", "UpToDate")
	c.report("n3", "Inconsistent")
	c.expect("n0=disk, n1=disk, n3=disk")
	c.setInUse("n0", true)
	c.report("n3", "UpToDate")
	c.expect("n0=disk, n1=disk, n3=disk")
	c.setInUse("n0", false)
	c.expect("n0=disk deleting, n1=disk, n3=disk")
	c.settle()
	c.expect("n1=disk, n3=disk")
	if c.replica("n3").Props[replica.KeyMigrateFrom] != "" {
		t.Error("the MigrateFrom property is still set")
	}
}

// Once the target of a migration is to lose its disk, the source counts as a remaining replica again, so that
// no automatic action adds another replica in its place.
func TestMigrationEndsWithItsTarget(t *testing.T) {
	c := newCluster(t, 3, 2)
	c.setProps(map[string]string{replica.KeyTiebreaker: "False"})
	c.addDisks("n0", "n1")
	c.add("n2", model.DRBDDiskless)
	c.settle()
	c.must(c.addDisk("n2", "n0"))
	c.report("n0", "UpToDate")
	c.report("n1", "UpToDate")
	c.report("n2", "Inconsistent")
	c.expect("n0=disk, n1=disk, n2=disk")
	c.must(c.removeDisk("n2"))
	if got := replica.EventualDiskfulCount(c.w, "d"); got != 2 {
		t.Errorf("%d replicas count as remaining, want the replicas on n0 and n1", got)
	}
}

// The migration of a resource whose last volume was deleted has nothing to wait for.
func TestMigrateWithoutVolumes(t *testing.T) {
	c := newCluster(t, 3, 2)
	c.setProps(map[string]string{replica.KeyTiebreaker: "False"})
	c.add("n0", model.Diskful)
	c.add("n1", model.Diskful)
	c.add("n2", model.DRBDDiskless)
	c.settle()
	c.must(c.addDisk("n2", "n0"))
	c.do(func(tx *model.Tx) error {
		d, _ := tx.Definitions.Get("d")
		next := *d
		next.Volumes = slices.Clone(d.Volumes)
		next.Volumes[0].Deleting = &tx.Now
		tx.PutDefinition(&next)
		return nil
	})
	for _, n := range []string{"n0", "n1", "n2"} {
		deleted := &model.ResourceStatus{
			Definition:  "d",
			Node:        n,
			Fingerprint: desired.Resource(c.w, c.replica(n)).Fingerprint,
			Progress:    model.ProgressReady,
			Volumes:     []model.VolumeStatus{{Deleted: true}},
		}
		c.do(func(tx *model.Tx) error { tx.SetResourceStatus(deleted); return nil })
	}
	c.settle()
	c.expect("n1=disk, n2=disk")
}

// A failed disk keeps the SkipDisk property until the user deletes it, and an earlier report does not set it
// again. If the user deletes the property before the node has detached the disk, it is set again, because the
// node detaches the disk only when the property is set.
func TestSkipDisk(t *testing.T) {
	c := newCluster(t, 3, 2)
	c.add("n0", model.Diskful)
	c.add("n1", model.Diskful)
	c.settle()
	c.report("n1", "Failed")
	if c.replica("n1").Props[replica.KeySkipDisk] != "True" {
		t.Fatal("SkipDisk is not set for a failed disk")
	}
	markRepaired := func() {
		c.do(func(tx *model.Tx) error {
			replica.SetProp(tx, c.replica("n1"), replica.KeySkipDisk, "")
			return nil
		})
	}
	markRepaired()
	if c.replica("n1").Props[replica.KeySkipDisk] != "True" {
		t.Error("the node is not instructed to detach the failed disk")
	}
	c.report("n1", "Diskless")
	markRepaired()
	c.report("n0", "UpToDate")
	if c.replica("n1").Props[replica.KeySkipDisk] != "" {
		t.Error("an old report set the property again")
	}
}

// An unreachable node may not have detached its failed disk when the property is deleted.
func TestSkipDiskDeletedWhileOffline(t *testing.T) {
	c := newCluster(t, 3, 2)
	c.addDisks("n0", "n1")
	c.settle()
	c.report("n1", "Failed")
	c.setOnline("n1", false)
	c.do(func(tx *model.Tx) error {
		replica.SetProp(tx, c.replica("n1"), replica.KeySkipDisk, "")
		return nil
	})
	if c.replica("n1").Props[replica.KeySkipDisk] != "" {
		t.Error("the property was set again while the node was offline")
	}
	c.setOnline("n1", true)
	if c.replica("n1").Props[replica.KeySkipDisk] != "True" {
		t.Error("the node is not instructed to detach the failed disk")
	}
}

// SkipDisk is also set for a disk that fails while its removal is pending, because its data may not exist
// anywhere else.
func TestSkipDiskPendingRemoval(t *testing.T) {
	c := newCluster(t, 3, 2)
	c.add("n0", model.Diskful)
	c.add("n1", model.Diskful)
	c.settle()
	c.report("n0", "Outdated")
	c.must(c.removeDisk("n1"))
	if got := c.replica("n1").Toggle; got != model.ToggleRemoveRequested {
		t.Fatalf("the removal is in phase %q although no other replica has the data", got)
	}
	c.report("n1", "Failed")
	if c.replica("n1").Props[replica.KeySkipDisk] != "True" {
		t.Error("SkipDisk is not set for a failed disk")
	}
}

// The storage that an inactive replica reports is not a disk that DRBD has attached.
func TestInactiveReplicaGetsItsDiskLater(t *testing.T) {
	c := newCluster(t, 2, 2)
	setInactive := func(node string, value bool) {
		c.do(func(tx *model.Tx) error {
			next := *c.replica(node)
			next.Inactive = value
			tx.PutResource(&next)
			return nil
		})
	}
	c.add("n0", model.Diskful)
	c.add("n1", model.DRBDDiskless)
	c.settle()
	c.must(c.addDisk("n1", ""))
	c.reportUntilAdding("n1")
	setInactive("n1", true)
	c.report("n1", "Created")
	if got := c.replica("n1").Toggle; got != model.ToggleAdding {
		t.Errorf("the disk counts as added although DRBD does not use it: %q", got)
	}
	setInactive("n1", false)
	c.report("n1", "Inconsistent")
	if got := c.replica("n1"); got.Toggle != model.ToggleNone || got.Diskless != model.Diskful {
		t.Errorf("after reactivation, the replica is %q %q", got.Toggle, got.Diskless)
	}
}

// A disk that is retained until its peers have the data must not prevent those peers from getting their
// disks.
func TestRetainedDiskDoesNotBlockNewDisk(t *testing.T) {
	c := newCluster(t, 3, 2)
	c.setProps(map[string]string{replica.KeyTiebreaker: "False"})
	c.add("n0", model.Diskful)
	c.add("n1", model.Diskful)
	c.add("n2", model.DRBDDiskless)
	c.settle()
	c.must(c.removeDisk("n0"))
	c.setOnline("n1", false)
	c.must(c.addDisk("n2", ""))
	reportDiskKept := func(kept bool) {
		c.do(func(tx *model.Tx) error {
			tx.SetResourceStatus(&model.ResourceStatus{
				Definition:  "d",
				Node:        "n0",
				Progress:    model.ProgressWorking,
				Fingerprint: desired.Resource(tx.World, c.replica("n0")).Fingerprint,
				DRBD:        &link.DRBDReport{DiskKept: kept},
			})
			return nil
		})
	}
	reportDiskKept(false)
	if got := c.replica("n2").Toggle; c.replica("n0").Toggle != model.ToggleRemoving ||
		got != model.ToggleAddRequested {
		t.Fatalf("n0 is %q, n2 is %q", c.replica("n0").Toggle, got)
	}
	if reportDiskKept(true); c.replica("n2").Toggle != model.ToggleAdding {
		t.Errorf("deadlock: the new disk on n2 waits for n0, which retains its disk until n2 has the data; n2 is %q",
			c.replica("n2").Toggle)
	}
}

// A disconnected replica that reports UpToDate may have missed writes, so its state does not allow removing
// another disk.
func TestRemovalWaitsForDisconnectedPeer(t *testing.T) {
	c := newCluster(t, 3, 2)
	c.setProps(map[string]string{replica.KeyTiebreaker: "False"})
	c.add("n0", model.Diskful)
	c.add("n1", model.Diskful)
	c.settle()
	c.reportLink("n0", "n1", "Connecting")
	c.must(c.removeDisk("n0"))
	if got := c.replica("n0").Toggle; got != model.ToggleRemoveRequested {
		t.Fatalf("the removal is in phase %q while the nodes are disconnected", got)
	}
	c.reportLink("n0", "n1", "Connected")
	if got := c.replica("n0").Toggle; got != model.ToggleRemoving {
		t.Errorf("the removal is in phase %q although the peer has the data", got)
	}
}

// SkipDisk is also set for a disk that fails before it counts as added.
func TestSkipDiskThatIsBeingAdded(t *testing.T) {
	c := newCluster(t, 3, 2)
	c.add("n0", model.Diskful)
	c.add("n1", model.DRBDDiskless)
	c.settle()
	c.must(c.addDisk("n1", ""))
	c.reportUntilAdding("n1")
	c.report("n1", "Failed")
	if c.replica("n1").Props[replica.KeySkipDisk] != "True" {
		t.Error("SkipDisk is not set for a failed disk")
	}
}

// The disk removal of a replica that was deactivated in the meantime resumes on reactivation. Other removals
// do not wait for it.
func TestInactiveRemovalDoesNotBlockOthers(t *testing.T) {
	c := threeDisks(t)
	c.must(c.removeDisk("n0"))
	c.must(c.removeDisk("n1"))
	c.expect("n0=diskless DISK_REMOVING, n1=disk DISK_REMOVE_REQUESTED, n2=disk")
	c.setInactive("n0", true)
	c.report("n2", "UpToDate")
	if got := c.replica("n1").Toggle; got != model.ToggleRemoving {
		t.Errorf("the disk of n1 is %s: %s", got, c.summary())
	}
}
