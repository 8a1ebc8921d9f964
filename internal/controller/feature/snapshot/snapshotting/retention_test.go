package snapshotting_test

import (
	"slices"
	"testing"
	"time"
	_ "time/tzdata" // the host may have no time zones

	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
)

// TestRetentionFollowsTheCalendar applies retention after each entry, as the controller does.
func TestRetentionFollowsTheCalendar(t *testing.T) {
	const layout = "Mon 2006-01-02 15:04 MST"
	for name, tt := range map[string]struct {
		zone, end string
		every     time.Duration
		period    snapshotting.Period
		want      []string
	}{
		"days end at local midnight": {"America/Los_Angeles", "2026-03-09 23:30", time.Hour, snapshotting.Day,
			[]string{"Sat 2026-03-07 23:30 PST", "Sun 2026-03-08 23:30 PDT", "Mon 2026-03-09 23:30 PDT"}},
		"weeks end on Sunday": {"UTC", "2027-01-10 02:00", 24 * time.Hour, snapshotting.Week,
			[]string{"Sun 2026-12-27 02:00 UTC", "Sun 2027-01-03 02:00 UTC", "Sun 2027-01-10 02:00 UTC"}},
		"months end on their last day": {"Asia/Tokyo", "2027-03-31 02:00", 24 * time.Hour, snapshotting.Month,
			[]string{"Sun 2027-01-31 02:00 JST", "Sun 2027-02-28 02:00 JST", "Wed 2027-03-31 02:00 JST"}},
		"hours with an offset of 30 minutes": {"Asia/Kolkata", "2027-01-05 12:45", 15 * time.Minute, snapshotting.Hour,
			[]string{"Tue 2027-01-05 10:45 IST", "Tue 2027-01-05 11:45 IST", "Tue 2027-01-05 12:45 IST"}},
		"the repeated hour": {"Europe/Berlin", "2026-10-25 03:30", time.Hour, snapshotting.Hour,
			[]string{"Sun 2026-10-25 02:30 CEST", "Sun 2026-10-25 02:30 CET", "Sun 2026-10-25 03:30 CET"}},
	} {
		t.Run(name, func(t *testing.T) {
			zone, err := time.LoadLocation(tt.zone)
			if err != nil {
				t.Fatal(err)
			}
			end, _ := time.ParseInLocation("2006-01-02 15:04", tt.end, zone)
			var times []time.Time
			for at := end.Add(-400 * tt.every); !at.After(end); at = at.Add(tt.every) {
				all := append(times, at)
				times = nil
				for _, i := range slices.Backward(snapshotting.Retained(all, len(tt.want), tt.period, 0)) {
					times = append(times, all[i])
				}
			}
			var got []string
			for _, at := range times {
				got = append(got, at.Format(layout))
			}
			// The period before the oldest is kept for as long as it is not a full count of periods old.
			if extra := len(got) - len(tt.want); extra < 0 || extra > 1 || !slices.Equal(got[extra:], tt.want) {
				t.Errorf("kept %q, want %q", got, tt.want)
			}
		})
	}
}
