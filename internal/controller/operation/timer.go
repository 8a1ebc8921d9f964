package operation

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Usual delays of timers.
const (
	// Never is the delay for a change that does not concern a timer.
	Never time.Duration = -1
	// Promptly combines the reports that arrive together.
	Promptly = 250 * time.Millisecond
	// CheckInterval is the time between two checks of an object that waits for a timeout.
	CheckInterval = 10 * time.Second
	// RetryInterval is the time after which work that was not possible is tried again.
	RetryInterval = time.Minute
)

// Timer is work that depends on time. A change wakes it, and it repeats only while it has something to wait for, so a
// healthy cluster costs nothing. Timers do not delay each other. One that hangs or keeps failing raises an alert.
type Timer struct {
	// Name is a noun phrase for the log and the alert, such as "purge of the trash".
	Name string
	// Wake returns how long after a change the timer runs at the latest, or Never. It is called in the engine's writer,
	// and must be fast.
	Wake func(Change) time.Duration
	// PerResource replaces Wake. The timer then runs separately for each resource, this long after the resource, a node
	// or the controller's settings have changed.
	PerResource time.Duration
	// Run does the work, and returns when to run again, or 0. An error is logged, and retried with backoff.
	Run func(ctx context.Context, t Tick) (again time.Duration, err error)
}

// Change is a change of the state. The start of a leader is a change of everything, in which Old equals New.
type Change struct {
	Old, New *model.World
	model.Touched
}

// ChangesNodes reports whether a node may have been modified, or gone online or offline.
func (c Change) ChangesNodes() bool {
	return c.All || slices.ContainsFunc(c.DirectNodes, func(node string) bool {
		before, _ := c.Old.Nodes.Get(node)
		after, _ := c.New.Nodes.Get(node)
		return before != after || c.Old.Online(node) != c.New.Online(node)
	})
}

// WakeIf returns delay if a change concerns a timer, and otherwise Never.
func WakeIf(isConcerned bool, delay time.Duration) time.Duration {
	if isConcerned {
		return delay
	}
	return Never
}

// Tick is one run of a timer.
type Tick struct {
	// World is the state at Now. Started is when this controller began to run timers. Differences between these times
	// follow the monotonic clock.
	World        *model.World
	Now, Started time.Time
	// Resource is the key of the resource, for a timer with PerResource.
	Resource string
	// Commit stores a change, if it changes anything, and logs the actions that it returns. The journal omits a
	// change without an actor. The function may be called more than once.
	Commit func(actor string, change func(*model.Tx) (actions []string)) error
	// Go starts work that outlasts the tick. The runtime waits for it before it stops.
	Go func(func())
}

// Schedule returns the next occurrence of each kind of scheduled work for a resource. started is that of Tick.
type Schedule func(w *model.World, d *model.Definition, now, started time.Time) []Job

// Job is scheduled work for a resource. If it stays due for too long, the runtime raises an alert.
type Job struct {
	// Name is a noun phrase that tells the job from the others of its resource, such as "automatic snapshot".
	Name string
	Due  time.Time
	// Remote is the remote for which Run may wait. Each remote has its own queue, as have the jobs without one.
	Remote string
	// Obstacle, if not empty, is a clause that says why the job must not start now.
	Obstacle string
	// Grace extends the time for which the job may be late without an alert.
	Grace time.Duration
	// Run does the work, or records why that has failed. Either way, the job must not be due afterwards.
	Run func(context.Context) error
}
