package runtime_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/controller/operation/runtime"
	"github.com/holdfast-storage/holdfast/internal/controller/status"
	"github.com/holdfast-storage/holdfast/internal/controller/store/mem"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// withWork runs timers and a schedule on an engine that has the resource "db".
func withWork(t *testing.T, timers []operation.Timer, schedule operation.Schedule, test func(alerts func() string)) {
	log := slog.New(slog.DiscardHandler)
	eng, err := engine.Open(t.Context(), engine.Config{Store: mem.New(), Holder: "test", Log: log,
		Now:      time.Now,
		LeaseTTL: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	env, overdue := &runtime.Env{Engine: eng, Log: log}, runtime.NewOverdue(eng)
	ctx, stop := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop()
	for _, work := range []func(context.Context){runtime.NewTimers(env, overdue, timers).Run, overdue.Run,
		runtime.NewJobs(env, overdue, []operation.Schedule{schedule}).Run} {
		wg.Go(func() { work(ctx) })
	}
	wg.Go(func() { _ = eng.Run(ctx) })
	if _, err := eng.Do(ctx, "test", func(tx *model.Tx) error {
		tx.PutDefinition(&model.Definition{Name: "db"})
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	test(func() string {
		var lines []string
		for _, a := range status.Cluster(eng.World()).Alerts {
			lines = append(lines, a.Resource+": "+a.Message+" "+a.Cause)
		}
		return strings.Join(slices.Sorted(slices.Values(lines)), "\n")
	})
}

func TestWorkThatDoesNotHappenIsAnAlert(t *testing.T) {
	const want = `: The failing timer is overdue. no luck
: The hanging timer is overdue. it has started, and does not end
db: The blocked job is overdue. it is in the way
db: The hanging job is overdue. it is waiting for remote 'far'`
	synctest.Test(t, func(t *testing.T) {
		fault, repair := context.WithCancel(t.Context())
		timer := func(name string, run func() error) operation.Timer {
			return operation.Timer{Name: name, Wake: func(operation.Change) time.Duration { return time.Second },
				Run: func(context.Context, operation.Tick) (time.Duration, error) { return time.Minute, run() }}
		}
		hang := func() error { <-fault.Done(); return nil }
		timers := []operation.Timer{timer("hanging timer", hang), timer("healthy timer", func() error { return nil }),
			timer("failing timer", func() error {
				if fault.Err() == nil {
					return errors.New("no luck")
				}
				return nil
			})}
		schedule := func(_ *model.World, _ *model.Definition, now, _ time.Time) []operation.Job {
			if fault.Err() != nil {
				return nil
			}
			return []operation.Job{
				{Name: "hanging job", Due: now, Remote: "far", Run: func(context.Context) error { return hang() }},
				{Name: "healthy job", Due: now, Remote: "near", Run: func(context.Context) error { return nil }},
				{Name: "blocked job", Due: now, Obstacle: "it is in the way"},
				{Name: "patient job", Due: now, Obstacle: "it is in the way", Grace: time.Hour},
			}
		}
		withWork(t, timers, schedule, func(alerts func() string) {
			expectAfter := func(wait time.Duration, want string) {
				time.Sleep(wait)
				if got := alerts(); got != want {
					t.Errorf("got the alerts\n%s\nwant\n%s", got, want)
				}
			}
			expectAfter(9*time.Minute, "")
			expectAfter(3*time.Minute, want)
			repair()
			expectAfter(2*time.Minute, "")
		})
	})
}
