package space_test

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/status/space"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

var begin = time.Date(2026, 3, 1, 5, 30, 0, 0, time.UTC)

// filling is a cluster whose pool has been written down each hour for some days, and grows by
// 24 MiB a day from 100 MiB on.
func filling(t *testing.T, days int) *model.World {
	t.Helper()
	w := model.NewWorld()
	do := func(now time.Time, fn func(*model.Tx)) {
		tx := w.Begin(model.Env{Now: now})
		fn(tx)
		w = tx.Commit(w.Rev + 1)
	}
	do(begin, func(tx *model.Tx) {
		tx.PutNode(&model.Node{Name: "n1", Type: model.NodeSatellite})
		tx.SetNodeStatus(&model.NodeStatus{Node: "n1", State: model.ConnOnline})
		tx.PutPool(&model.Pool{Node: "n1", Name: "pool", Kind: v1.ProviderKindLvmThin})
	})
	for hour := range 24 * days {
		now := begin.Add(time.Duration(hour) * time.Hour)
		do(now, func(tx *model.Tx) {
			tx.SetPoolStatus(&model.PoolStatus{Node: "n1", Pool: "pool", Known: true, TotalKiB: 1000 << 10, FreeKiB: (900 - int64(hour)) << 10})
			space.Note(tx)
		})
		if space.Due(w, now.Add(20*time.Minute)) {
			t.Fatalf("%s is written down twice", now)
		}
	}
	return w
}

func TestAhead(t *testing.T) {
	if _, ok := space.Ahead(filling(t, 2), "n1", "pool"); ok {
		t.Error("two days say how it goes on")
	}
	w := filling(t, 20)
	got, ok := space.Ahead(w, "N1", "pool")
	if want := (space.Outlook{DailyKiB: 24 << 10, FullInDays: 17}); !ok || got != want {
		t.Errorf("the outlook is %+v, want %+v", got, want)
	}
}

func TestRecordEnds(t *testing.T) {
	w := filling(t, 430)
	if n := w.SpaceDays.Len(); n != 401 {
		t.Errorf("%d days are kept", n)
	}
}

func TestReport(t *testing.T) {
	w := filling(t, 20)
	got := strings.Join(strings.Fields(space.Report(w, begin.Add(20*24*time.Hour))), " ")
	for _, part := range []string{"n1 pool 1000 MiB 579 MiB +24 MiB in about 17 days", "2026-03 339.50 MiB 579 MiB"} {
		if !strings.Contains(got, part) {
			t.Errorf("the report lacks %q: %s", part, got)
		}
	}
}
