package metrics

import (
	"math"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// collectBackups exports, per resource and remote, the age of the newest intact backup (the potential data
// loss) and the time since the last successful verification.
func (s *scrape) collectBackups(out chan<- prometheus.Metric) {
	labels := []string{"resource", "remote"}
	age := prometheus.NewDesc("holdfast_backup_age_seconds",
		"Age of the newest intact backup that this cluster has created.", labels, nil)
	verificationAge := prometheus.NewDesc("holdfast_backup_verification_age_seconds",
		"Time since a backup last passed a verification or restore test.", labels, nil)
	active := prometheus.NewDesc("holdfast_backup_transfers",
		"Number of backups, restores and verifications in progress.", nil, nil)
	intact, verified, n := map[[2]string]*model.Transfer{}, map[[2]string]*model.Transfer{}, 0
	for t := range s.world.Transfers.All {
		key, newest := [2]string{t.Definition, t.Remote}, intact
		switch {
		case t.Active():
			n++
			continue
		case t.Problem != "":
			continue
		case t.Kind == model.TransferVerify, t.Kind == model.TransferRestoreTest:
			newest = verified
		case t.Kind != model.TransferBackup:
			continue
		}
		if old := newest[key]; old == nil || t.DataTime().After(old.DataTime()) {
			newest[key] = t
		}
	}
	gauge(out, active, float64(n))
	for key, t := range intact {
		seconds := time.Since(t.DataTime()).Seconds()
		if backingup.MayBeDamaged(s.world, t) {
			// No intact backup is known. A missing series would silence alerts about the age.
			seconds = math.Inf(1)
		}
		gauge(out, age, seconds, key[0], key[1])
	}
	for key, t := range verified {
		gauge(out, verificationAge, time.Since(t.Requested).Seconds(), key[0], key[1])
	}
}
