package membership

import (
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// A satellite keeps its peers isolated while it may retain a disk, and an empty disk waits for those connections.
func TestOnlyAnInterruptedRemovalRetainsADisk(t *testing.T) {
	for _, wasInterrupted := range []bool{false, true} {
		r := &model.Resource{Diskless: model.DRBDDiskless, Toggle: model.ToggleAddRequested, DiskRemovalCount: 1,
			MayHaveFormerDisk: wasInterrupted}
		if got := MayRetainDisk(r); got != wasInterrupted {
			t.Errorf("MayRetainDisk = %t, want %t", got, wasInterrupted)
		}
	}
}
