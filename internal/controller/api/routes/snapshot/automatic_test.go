package snapshot

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// TestExpiredAutomatic takes a snapshot every hour for three weeks and checks how many remain.
func TestExpiredAutomatic(t *testing.T) {
	start := time.Date(2026, 3, 2, 0, 30, 0, 0, time.UTC)
	for _, c := range []struct {
		props map[string]string
		want  int
	}{
		{nil, 10},
		{map[string]string{keyKeep: "3"}, 3},
		{map[string]string{keyKeep: "0"}, 21 * 24},
		{map[string]string{keyKeep: "1", "AutoSnapshot/KeepHourly": "24"}, 24},
		{map[string]string{keyKeep: "1", "AutoSnapshot/KeepDaily": "7"}, 7},
		{map[string]string{keyKeep: "1", "AutoSnapshot/KeepWeekly": "2", "AutoSnapshot/KeepDaily": "2"}, 4},
	} {
		now, n := start, 0
		w := model.NewWorld()
		env := func() model.Env {
			return model.Env{Now: now, NewUUID: func() string { n++; return fmt.Sprint(n) }}
		}
		tx := w.Begin(env())
		tx.PutDefinition(&model.Definition{Name: "data", Props: c.props})
		w = tx.Commit(1)
		for i := range 21 * 24 {
			now = start.Add(time.Duration(i) * time.Hour)
			tx := w.Begin(env())
			at := now
			tx.PutSnapshot(&model.SnapshotDefinition{
				Definition:  "data",
				Name:        fmt.Sprintf("auto%05d", i),
				ScheduledAt: &at,
			})
			d, _ := tx.Definitions.Get("data")
			for _, s := range ExpiredAutomatic(tx.World, d, now) {
				tx.DeleteSnapshot("data", s.Name)
			}
			w = tx.Commit(uint64(i + 2))
		}
		remaining := automaticSnapshots(w, "data")
		if len(remaining) != c.want {
			names := slices.Collect(func(yield func(string) bool) {
				for _, s := range remaining {
					if !yield(s.ScheduledAt.Format("Mon 02 15h")) {
						return
					}
				}
			})
			t.Errorf("%v: %d snapshots remain, want %d: %s", c.props, len(remaining), c.want, strings.Join(names, ", "))
		}
	}
}
