package satlink

import (
	"testing"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
)

func TestSnapshotRequestsOutlastTheirLimits(t *testing.T) {
	for _, c := range []wire.SnapshotRequest{
		{Phase: wire.SnapshotTake, LimitMS: 60_000},
		{Phase: wire.SnapshotHooks, HookTimeoutMS: 60_000},
		{Phase: wire.SnapshotResume, HookTimeoutMS: 60_000},
	} {
		if got := snapshotTimeout(c); got <= time.Minute {
			t.Errorf("phase %s times out after %s", c.Phase, got)
		}
	}
}
