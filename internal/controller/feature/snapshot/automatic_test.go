package snapshot_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const keep = "AutoSnapshot/Keep"

// TestExpiredAutomatic takes a snapshot every hour for three weeks and checks how many remain.
func TestExpiredAutomatic(t *testing.T) {
	start := time.Date(2026, 3, 2, 0, 30, 0, 0, time.UTC)
	for _, c := range []struct {
		props map[string]string
		want  int
	}{
		{nil, 10},
		{map[string]string{keep: "3"}, 3},
		{map[string]string{keep: "0"}, 21 * 24},
		{map[string]string{keep: "1", "AutoSnapshot/KeepHourly": "24"}, 24},
		{map[string]string{keep: "1", "AutoSnapshot/KeepDaily": "7"}, 7},
		{map[string]string{keep: "1", "AutoSnapshot/KeepWeekly": "2", "AutoSnapshot/KeepDaily": "2"}, 3},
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
			for _, s := range snapshot.ExpiredAutomatic(tx.World, d, time.UTC) {
				tx.DeleteSnapshot("data", s.Name)
			}
			w = tx.Commit(uint64(i + 2))
		}
		remaining := slices.Collect(w.Snapshots.Under("data"))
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

// TestClockJumps takes hourly snapshots while the clock jumps ten years ahead and is corrected.
func TestClockJumps(t *testing.T) {
	start := time.Date(2026, 3, 2, 0, 30, 0, 0, time.UTC)
	tx := model.NewWorld().Begin(model.Env{})
	d := &model.Definition{Name: "data", Volumes: []model.VolumeDefinition{{}},
		Props: map[string]string{"AutoSnapshot/RunEvery": "60", keep: "2", "AutoSnapshot/KeepHourly": "12"}}
	tx.PutDefinition(d)
	tx.PutResource(&model.Resource{Definition: "data", Node: "n1", Created: &start})
	for i := range 60 {
		now := start.Add(time.Duration(i) * time.Hour)
		if i >= 20 && i < 23 {
			now = now.AddDate(10, 0, 0)
		}
		if at, _ := snapshot.NextAutomatic(tx.World, d, now); at.After(now) {
			t.Fatalf("hour %d: the next snapshot is due only at %s", i, at)
		}
		tx.PutSnapshot(&model.SnapshotDefinition{Definition: "data", Name: fmt.Sprint(i), ScheduledAt: &now,
			Props: map[string]string{snapshotting.KeySequence: fmt.Sprint(i)}})
		for _, s := range snapshot.ExpiredAutomatic(tx.World, d, time.UTC) {
			tx.DeleteSnapshot("data", s.Name)
		}
		// Each jump shifts the ages by an hour.
		for n := range i + 1 {
			_, kept := tx.Snapshots.Get("data", fmt.Sprint(n))
			isLost, isOverdue := i-n < 11 && !kept, i-n > 12 && kept
			if isLost || isOverdue {
				t.Fatalf("hour %d: the snapshot of hour %d is kept: %v", i, n, kept)
			}
		}
	}
}
