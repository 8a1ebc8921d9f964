package zfs_test

import (
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider/zfs"
)

// TestReceivedSnapshotLeavesNothing: the volume that a received snapshot needs goes with it, also
// if a volume was made from the snapshot, and if its data never came.
func TestReceivedSnapshotLeavesNothing(t *testing.T) {
	snap, copied := vol("db_00000@back", uuidSnap, 8192), vol("copy_00000", uuidA, 8192)
	for _, c := range []struct {
		name               string
		complete, restored bool
		swept              int
	}{
		{"unused", true, false, 1},
		{"never complete", false, false, 1},
		{"with a volume made from it", true, true, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := newBench(t)
			way, err := zfs.New().PlanReceive(b.pool, b.look().Pools["fat"], snap, nil)
			b.do(9, way.Open, err)
			if c.complete {
				b.do(9, way.Close, nil)
			}
			received := have(b.look(), "fat", snap.Name)
			if received == nil || received.UUID != uuidSnap || received.SizeKiB != 8192 {
				t.Fatalf("received %+v", received)
			}
			if n := b.sweep(); n != 0 {
				t.Fatalf("%d volumes are swept away while they are needed", n)
			}
			steps, err := zfs.New().PlanRestore(b.pool, b.look().Pools["fat"], copied, nil, snap, received)
			if (err == nil) != c.complete {
				t.Fatalf("restore: %v", err)
			}
			if c.restored {
				b.do(9, steps, nil)
			}
			steps, err = zfs.New().PlanSnapshotDelete(b.pool, snap, have(b.look(), "fat", snap.Name))
			b.do(9, steps, err)
			if left := have(b.look(), "fat", snap.Name); left != nil {
				t.Errorf("the deleted snapshot is still there: %+v", left)
			}
			if n := b.sweep(); n != c.swept {
				t.Errorf("%d volumes are swept away, want %d", n, c.swept)
			}
			if c.restored {
				b.remove(copied, 9)
				b.sweep()
			}
			var left []string
			for _, d := range b.look().Devices["fat"] {
				left = append(left, d.Name)
			}
			if len(left) > 0 {
				t.Errorf("left: %s", strings.Join(left, ", "))
			}
		})
	}
}
