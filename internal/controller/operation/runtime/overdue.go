package runtime

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/platform/redact"
	"github.com/holdfast-storage/holdfast/internal/platform/workqueue"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	// overdueAfter is how long any work may be late before that raises an alert.
	overdueAfter = 10 * time.Minute
	// overdueInterval is the time between two updates of the alerts while there is pending work.
	overdueInterval = time.Minute
)

// Overdue follows the work that is due, and publishes in the World what is late. It measures with the monotonic clock
// from when this leader first found the work due, so neither downtime nor a step of the clock raises an alert.
type Overdue struct {
	engine *engine.Engine
	queue  *workqueue.Queue

	mu      sync.Mutex
	pending map[workID]pendingWork
}

// workID identifies a timer or a job. resource is a key, or empty.
type workID struct{ name, resource string }

type pendingWork struct {
	since time.Time
	grace time.Duration
	cause string
}

// NewOverdue returns an Overdue.
func NewOverdue(eng *engine.Engine) *Overdue {
	o := &Overdue{engine: eng, pending: map[workID]pendingWork{}}
	o.queue = workqueue.New(1, o.publish)
	return o
}

// Run keeps the alerts up to date until ctx is canceled.
func (o *Overdue) Run(ctx context.Context) { o.queue.Run(ctx) }

// begin records that work is due, unless that is known.
func (o *Overdue) begin(id workID, grace time.Duration, cause string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if _, isKnown := o.pending[id]; !isKnown {
		o.pending[id] = pendingWork{since: time.Now(), grace: overdueAfter + grace, cause: cause}
		o.queue.AddAfter(allKey, overdueAfter)
	}
}

// explain replaces the reason why work is still due.
func (o *Overdue) explain(id workID, cause string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if work, isKnown := o.pending[id]; isKnown {
		work.cause = string(redact.Text([]byte(cause)))
		o.pending[id] = work
	}
}

func (o *Overdue) end(id workID) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.pending, id)
}

func (o *Overdue) late(w *model.World) (out []model.OverdueWork, hasPending bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for id, work := range o.pending {
		if time.Since(work.since) < work.grace {
			continue
		}
		late := model.OverdueWork{Name: id.name, Cause: work.cause, SinceUnixMS: work.since.UnixMilli()}
		if d, ok := w.Definitions.Get(id.resource); ok {
			late.Resource = d.Name
		}
		out = append(out, late)
	}
	slices.SortFunc(out, func(a, b model.OverdueWork) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Resource, b.Resource))
	})
	return out, len(o.pending) > 0
}

func (o *Overdue) publish(ctx context.Context, _ string) (again time.Duration, err error) {
	w := o.engine.World()
	late, hasPending := o.late(w)
	if hasPending {
		again = overdueInterval
	}
	if !slices.Equal(late, w.ControllerStatus().Overdue) {
		_, err = o.engine.Do(ctx, "", func(tx *model.Tx) error { tx.SetOverdue(late); return nil })
	}
	return again, err
}
