package drbd

import (
	"testing"

	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

func TestResyncOfScatteredBlocksPauses(t *testing.T) {
	incoming := Link{}
	incoming.Volumes = map[int]PeerDevice{0: {Replication: drbd.SyncTarget, OutOfSyncKiB: 1000}}
	for chunkKiB, want := range map[int64]bool{0: false, 64: true} {
		p := planner{o: &ObservedState{
			State: &State{Connections: map[int]Link{1: incoming}},
			ThinSpace: map[int]layer.ThinSpace{
				0: {FreeKiB: 10_000, TotalKiB: 1 << 20, UnallocatedKiB: 1 << 20, ChunkKiB: chunkKiB},
			},
		}}
		if got := p.mustPause(0); got != want {
			t.Errorf("with chunks of %d KiB, the resync pauses: %t", chunkKiB, got)
		}
	}
}
