package zfs_test

import (
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider/zfs"
)

// TestReceivedSnapshotLeavesNothing checks that the receive volume is removed together with its received
// snapshot, even if a volume was restored from the snapshot or the data never arrived.
func TestReceivedSnapshotLeavesNothing(t *testing.T) {
	snap, copied := vol("db_00000@back", uuidSnap, 8192), vol("copy_00000", uuidA, 8192)
	for _, c := range []struct {
		name               string
		complete, restored bool
		swept              int
	}{
		{"unused", true, false, 1},
		{"never completed", false, false, 1},
		{"with a restored volume", true, true, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := newFixture(t)
			access, err := zfs.New().PlanReceive(b.pool, b.scan().Pools["fat"], snap, nil)
			b.execute(allSteps, access.Open, err)
			if c.complete {
				b.execute(allSteps, access.Close, nil)
			}
			received := findDevice(b.scan(), "fat", snap.Name)
			if received == nil || received.UUID != uuidSnap || received.SizeKiB != 8192 {
				t.Fatalf("received %+v", received)
			}
			if n := b.sweep(); n != 0 {
				t.Fatalf("%d volumes were swept while they are still needed", n)
			}
			steps, err := zfs.New().PlanRestore(b.pool, b.scan().Pools["fat"], copied, nil, snap, received)
			if (err == nil) != c.complete {
				t.Fatalf("restore: %v", err)
			}
			if c.restored {
				b.execute(allSteps, steps, nil)
			}
			steps, err = zfs.New().PlanSnapshotDelete(b.pool, snap, findDevice(b.scan(), "fat", snap.Name))
			b.execute(allSteps, steps, err)
			if left := findDevice(b.scan(), "fat", snap.Name); left != nil {
				t.Errorf("the deleted snapshot still exists: %+v", left)
			}
			if n := b.sweep(); n != c.swept {
				t.Errorf("%d volumes were swept, want %d", n, c.swept)
			}
			if c.restored {
				b.remove(copied, allSteps)
				b.sweep()
			}
			var left []string
			for _, d := range b.scan().Devices["fat"] {
				left = append(left, d.Name)
			}
			if len(left) > 0 {
				t.Errorf("left behind: %s", strings.Join(left, ", "))
			}
		})
	}
}
