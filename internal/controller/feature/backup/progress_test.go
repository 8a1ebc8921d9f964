package backup_test

import (
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	backupeffects "github.com/holdfast-storage/holdfast/internal/controller/feature/backup/effects"
)

// TestProgress checks that the rate and the remaining time reflect the last minute, not a fast start.
func TestProgress(t *testing.T) {
	var h backupeffects.History
	h = h.Add(time.Unix(0, 0), link.ShipReport{TotalKiB: 100_000})
	for s := int64(1); s <= 100; s++ {
		h = h.Add(time.Unix(s, 0), link.ShipReport{
			TotalKiB:       100_000,
			ReadKiB:        50_000 + 100*s,
			TransferredKiB: 25_000 + 50*s,
		})
	}
	if got, want := h.Progress(), (v1.BackupProgress{Percent: 60, RateKiB: 50, RemainingMS: 400_000}); got != want {
		t.Errorf("progress = %+v, want %+v", got, want)
	}
	if got := h.Add(time.Unix(101, 0), link.ShipReport{}).Progress(); got != (v1.BackupProgress{}) {
		t.Errorf("progress after a satellite restart = %+v, want zero", got)
	}
}
