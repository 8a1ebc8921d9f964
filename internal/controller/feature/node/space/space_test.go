package space_test

import (
	"strings"
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/node/space"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

var start = time.Date(2026, 3, 1, 5, 30, 0, 0, time.UTC)

// fillingPool returns a cluster whose pool has been recorded hourly for the given number of days. Its usage
// starts at 100 MiB and grows by 24 MiB a day.
func fillingPool(t *testing.T, days int) *model.World {
	t.Helper()
	w := model.NewWorld()
	do := func(now time.Time, fn func(*model.Tx)) {
		tx := w.Begin(model.Env{Now: now})
		fn(tx)
		w = tx.Commit(w.Rev + 1)
	}
	do(start, func(tx *model.Tx) {
		tx.PutNode(&model.Node{Name: "n1", Type: model.NodeSatellite})
		tx.SetNodeStatus(&model.NodeStatus{Node: "n1", State: model.ConnOnline})
		tx.PutPool(&model.Pool{Node: "n1", Name: "pool", Kind: v1.ProviderKindLvmThin})
	})
	for hour := range 24 * days {
		now := start.Add(time.Duration(hour) * time.Hour)
		do(now, func(tx *model.Tx) {
			tx.SetPoolStatus(&model.PoolStatus{
				Node:     "n1",
				Pool:     "pool",
				Known:    true,
				TotalKiB: 1000 << 10,
				FreeKiB:  (900 - int64(hour)) << 10,
			})
			space.Record(tx)
		})
		if space.IsDue(w, now.Add(20*time.Minute)) {
			t.Fatalf("%s is recorded twice", now)
		}
	}
	return w
}

func TestForecast(t *testing.T) {
	if _, ok := space.Forecast(fillingPool(t, 2), "n1", "pool"); ok {
		t.Error("got a forecast from only two days of history")
	}
	w := fillingPool(t, 20)
	got, ok := space.Forecast(w, "N1", "pool")
	if want := (space.Trend{DailyKiB: 24 << 10, FullInDays: 17}); !ok || got != want {
		t.Errorf("forecast is %+v, want %+v", got, want)
	}
}

func TestHistoryExpires(t *testing.T) {
	w := fillingPool(t, 430)
	if n := w.SpaceDays.Len(); n != 401 {
		t.Errorf("%d days are kept", n)
	}
}

func TestReport(t *testing.T) {
	w := fillingPool(t, 20)
	got := strings.Join(strings.Fields(space.Report(w, start.Add(20*24*time.Hour))), " ")
	for _, part := range []string{"n1 pool 1000 MiB 579 MiB +24 MiB in about 17 days", "2026-03 339.50 MiB 579 MiB"} {
		if !strings.Contains(got, part) {
			t.Errorf("the report does not contain %q: %s", part, got)
		}
	}
}
