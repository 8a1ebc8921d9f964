package operation

import (
	"fmt"
	"maps"
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func TestPrune(t *testing.T) {
	const old = keepFor + time.Hour
	type group struct {
		op  model.Operation
		age time.Duration // 0 means running
		n   int
	}
	failed, scheduled := model.Operation{Problem: &v1.ApiCallRc{}}, model.Operation{Scheduled: true}
	for name, c := range map[string]struct {
		groups map[string]group
		want   map[string]int
	}{
		"by age": {
			map[string]group{"new": {age: time.Hour, n: 1}, "old": {age: old, n: 1}, "running": {n: 1},
				"alert": {failed, old, 1}},
			map[string]int{"new": 1, "running": 1, "alert": 1},
		},
		"schedules first, alerts last": {
			map[string]group{"scheduled": {scheduled, time.Hour, 5}, "user": {age: 2 * time.Hour, n: maxFinished},
				"alert": {failed, old, 3}},
			map[string]int{"user": maxFinished - 3, "alert": 3},
		},
		"a burst does not displace other operations": {
			map[string]group{"scheduled": {scheduled, time.Second, 2 * maxFinished}, "user": {age: time.Hour, n: 1}},
			map[string]int{"scheduled": 2 * maxFinished, "user": 1},
		},
	} {
		tx := model.NewWorld().Begin(model.Env{Now: time.Unix(1e9, 0)})
		for kind, g := range c.groups {
			for i := range g.n {
				op := g.op
				if op.ID, op.Kind = fmt.Sprint(kind, i), kind; g.age > 0 {
					op.Ended = new(tx.Now.Add(-g.age))
				}
				tx.PutOperation(&op)
			}
		}
		Prune(tx)
		got := map[string]int{}
		for op := range tx.Operations.All {
			got[op.Kind]++
		}
		if !maps.Equal(got, c.want) {
			t.Errorf("%s: kept %v, want %v", name, got, c.want)
		}
	}
}
