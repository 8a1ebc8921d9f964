package backup

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/schedule"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/clockskew"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// keepReasons holds the reasons to keep each backup. A backup without an entry has expired.
type keepReasons map[*backupmanifest.Backup][]string

func (k keepReasons) add(reason string, backups ...*backupmanifest.Backup) {
	for _, b := range backups {
		k[b] = append(k[b], reason)
	}
}

// evaluateRetention returns the backups that a schedule has created for the resource and the remote of
// t, oldest first, and decides which to keep.
func evaluateRetention(
	w *model.World, t *model.Transfer, s *model.Schedule, c *backupmanifest.Catalog,
) ([]*backupmanifest.Backup, keepReasons) {
	all := slices.DeleteFunc(c.ForResource(t.Definition, ""), func(b *backupmanifest.Backup) bool {
		return !strings.EqualFold(b.Manifest.Extended().Schedule, s.Name) || !isOfCurrentResource(w, b)
	})
	kept := keepReasons{}
	switch rem, ok := w.Remotes.Get(t.Remote); {
	case s.KeepRemote == nil && s.KeepByAge == v1.RetentionByAge{}:
		kept.add("no retention is set", all...)
		return all, kept
	case s.Unconfirmed:
		kept.add("the schedule is from a restored database", all...)
		return all, kept
	case !ok || !rem.CanDelete():
		kept.add("the remote cannot delete", all...)
		return all, kept
	}
	intact := slices.DeleteFunc(slices.Clone(all), func(b *backupmanifest.Backup) bool {
		// A backup with a future time is listed last, although it may be the oldest.
		isFuture := clockskew.IsFuture(time.UnixMilli(b.Manifest.DataTime()), c.ListedAt)
		return isFuture || b.Released || !IsIntact(w, t.Remote, c, b)
	})
	kept.addRecent(all, intact, max(*cmp.Or(s.KeepRemote, new(1)), 1))
	kept.addByAge(intact, s.KeepByAge, c.ListedAt.Location())
	if b, ok := c.Find(t.Backup); ok && slices.Contains(all, b) {
		kept.add("new", b) // if the clock was set back, the new backup looks like the oldest
	}
	kept.addNeeded(w, t.Remote, c, all)
	return all, kept
}

// addNeeded keeps the candidates for deletion that are locked or in use, or that a remaining backup depends on.
func (k keepReasons) addNeeded(w *model.World, rem string, c *backupmanifest.Catalog, all []*backupmanifest.Backup) {
	var expired []*backupmanifest.Backup
	for _, b := range all {
		switch {
		case b.Manifest.Extended().LockedUntil.After(c.ListedAt):
			k.add("locked", b)
		case transferUsing(w, c, rem, b.ID()) != nil:
			k.add("in use", b)
		case k[b] == nil:
			if id := cmp.Or(c.UnreadableDependent(b), c.UploadingDependent(b)); id != "" {
				k.add("possibly the base of "+id, b)
			} else {
				expired = append(expired, b)
			}
		}
	}
	for _, b := range expired {
		if dependent := c.SurvivingDependent(b, expired); dependent != nil {
			k.add("base of "+dependent.ID(), b)
		}
	}
}

// addRecent keeps a number of intact full backups, and everything after the first of them.
func (k keepReasons) addRecent(all, intact []*backupmanifest.Backup, count int) {
	full := slices.DeleteFunc(slices.Clone(intact), func(b *backupmanifest.Backup) bool {
		return b.Manifest.BasedOn != ""
	})
	if len(full) >= count {
		all = all[slices.Index(all, full[len(full)-count]):]
	}
	k.add("recent", all...)
}

func (k keepReasons) addByAge(intact []*backupmanifest.Backup, keep v1.RetentionByAge, zone *time.Location) {
	var times []time.Time
	for _, b := range intact {
		times = append(times, time.UnixMilli(b.Manifest.DataTime()).In(zone))
	}
	add := func(reason string, count *int32, period snapshotting.Period) {
		for _, i := range snapshotting.Retained(times, int(*cmp.Or(count, new(int32))), period, 0) {
			k.add(reason, intact[i])
		}
	}
	add("hourly", keep.KeepHourly, snapshotting.Hour)
	add("daily", keep.KeepDaily, snapshotting.Day)
	add("weekly", keep.KeepWeekly, snapshotting.Week)
	add("monthly", keep.KeepMonthly, snapshotting.Month)
}

func previewRetention(w *model.World, r *route.Request, in *v1.RetentionRequest) ([]v1.RetentionDecision, error) {
	s, err := schedule.Modified(w, in.ScheduleName,
		v1.ScheduleModify{KeepRemote: in.KeepRemote, RetentionByAge: in.RetentionByAge})
	if err != nil {
		return nil, err
	}
	resources := map[string]bool{}
	for _, b := range r.Catalog.Backups {
		resources[model.Key(b.Resource)] = true
	}
	out := []v1.RetentionDecision{}
	for _, resource := range slices.Sorted(maps.Keys(resources)) {
		next := &model.Transfer{Remote: r.Param("remote"), Definition: resource}
		all, kept := evaluateRetention(w, next, s, r.Catalog)
		for _, b := range r.Catalog.ForResource(resource, "") {
			if !strings.EqualFold(b.Manifest.Extended().Schedule, s.Name) || !isOfCluster(w, b) {
				continue
			}
			if !slices.Contains(all, b) {
				kept.add("its resource was deleted", b)
			}
			out = append(out, v1.RetentionDecision{Backup: b.ID(), Timestamp: b.Manifest.DataTime(), KeptFor: kept[b]})
		}
	}
	return out, nil
}
