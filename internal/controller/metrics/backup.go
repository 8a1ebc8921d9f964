package metrics

import (
	"math"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// backups tells by resource and remote how old the newest good backup is, which is what would be
// lost, and when one was last proven.
func (s *snapshot) backups(out chan<- prometheus.Metric) {
	labels := []string{"resource", "remote"}
	age := prometheus.NewDesc("holdfast_backup_age_seconds", "Age of the newest good backup that was made here.", labels, nil)
	proof := prometheus.NewDesc("holdfast_backup_verification_age_seconds", "Time since a backup was last read back or restored on trial with success.", labels, nil)
	active := prometheus.NewDesc("holdfast_backup_transfers", "Number of backups, restores and checks that have not ended.", nil, nil)
	good, proven, n := map[[2]string]*model.Transfer{}, map[[2]string]*model.Transfer{}, 0
	for t := range s.world.Transfers.All {
		key, newest := [2]string{t.Definition, t.Remote}, good
		switch {
		case t.Active():
			n++
			continue
		case t.Problem != "":
			continue
		case t.Kind == model.TransferVerify, t.Kind == model.TransferDrill:
			newest = proven
		case t.Kind != model.TransferBackup:
			continue
		}
		if old := newest[key]; old == nil || t.DataTime().After(old.DataTime()) {
			newest[key] = t
		}
	}
	gauge(out, active, float64(n))
	for key, t := range good {
		seconds := time.Since(t.DataTime()).Seconds()
		if mayBeDamaged(s.world, t) {
			// No good backup is known. A missing series would silence alerts about the age.
			seconds = math.Inf(1)
		}
		gauge(out, age, seconds, key[0], key[1])
	}
	for key, t := range proven {
		gauge(out, proof, time.Since(t.Begun).Seconds(), key[0], key[1])
	}
}

// mayBeDamaged reports whether a backup is damaged, or may be an incremental of a damaged backup.
// A backup that began after the damage was found is never based on it.
func mayBeDamaged(w *model.World, t *model.Transfer) bool {
	remote, ok := w.Remotes.Get(t.Remote)
	return ok && slices.ContainsFunc(remote.Damage, func(d model.Damage) bool {
		inChain := t.BaseBackup != "" && model.Key(d.Resource) == model.Key(t.Definition) && t.Begun.Before(d.Since)
		return d.Backup == t.Backup || inChain
	})
}
