// Package notifier delivers notifications of alerts. A notification is stored before it is sent and removed
// afterwards, so it arrives at least once, also across a failover.
package notifier

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/monitoring/notification"
	"github.com/holdfast-storage/holdfast/internal/platform/workqueue"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	// evaluateKey is the key in the work queue that is not the name of a receiver.
	evaluateKey      = ""
	evaluateInterval = 10 * time.Second
	// settleTime is how long a problem must last, or be absent, before receivers are notified.
	settleTime = 30 * time.Second
	// warmUpTime is how long a new leader needs to learn of all problems, and therefore resolves none.
	warmUpTime = 2 * time.Minute
	// refreshInterval is how often Alertmanager must be reminded of the firing alerts.
	refreshInterval = time.Minute
	// maxWorkers exceeds the number of receivers, so that a slow receiver delays nothing else.
	maxWorkers = notification.MaxReceivers + 1
)

// Notifier evaluates the alerts while there are receivers.
type Notifier struct {
	eng    *engine.Engine
	status func(*model.World) v1.ClusterStatus
	sender Sender
	log    *slog.Logger
	queue  *workqueue.Queue
	// attempts holds the attempts of each receiver by its UUID.
	attempts sync.Map

	// The remaining fields belong to the worker of evaluateKey.
	started   time.Time
	evaluated *model.World
	groups    map[string]notification.Group
	// firstSeen and lastSeen are by group key.
	firstSeen, lastSeen map[string]time.Time
}

// New returns a Notifier. It registers a listener with the engine, so the engine must not be running yet.
func New(eng *engine.Engine, status func(*model.World) v1.ClusterStatus, sender Sender, log *slog.Logger) *Notifier {
	n := &Notifier{eng: eng, status: status, sender: sender, log: log, firstSeen: map[string]time.Time{},
		lastSeen: map[string]time.Time{}}
	n.queue = workqueue.New(maxWorkers, func(ctx context.Context, key string) (time.Duration, error) {
		if key == evaluateKey {
			return n.evaluate(ctx)
		}
		return n.deliver(ctx, key)
	})
	eng.Listen(func(old, now *model.World, _ model.Touched) {
		if old.Receivers.Len() == 0 && now.Receivers.Len() > 0 {
			n.queue.Add(evaluateKey)
		}
	})
	return n
}

// Run delivers notifications until ctx is canceled.
func (n *Notifier) Run(ctx context.Context) {
	n.started = time.Now()
	n.queue.Add(evaluateKey)
	for r := range n.eng.World().Receivers.All {
		n.queue.Add(r.Name)
	}
	n.queue.Run(ctx)
}

func (n *Notifier) evaluate(ctx context.Context) (time.Duration, error) {
	w, now := n.eng.World(), time.Now()
	if w.Receivers.Len() == 0 {
		n.evaluated = nil
		clear(n.firstSeen)
		return 0, nil
	}
	if w != n.evaluated {
		n.evaluated, n.groups = w, notification.Groups(w, n.status(w).Alerts, now)
	}
	firing := map[string]notification.Group{}
	for key, g := range n.groups {
		n.firstSeen[key], n.lastSeen[key] = cmp.Or(n.firstSeen[key], now), now
		if now.Sub(n.firstSeen[key]) >= settleTime {
			firing[key] = g
		}
	}
	for _, key := range notification.Unverifiable(w) {
		n.lastSeen[key] = now
	}
	for key, at := range n.lastSeen {
		if now.Sub(at) >= settleTime+evaluateInterval { // the problem may have lasted until the next evaluation
			delete(n.firstSeen, key)
			delete(n.lastSeen, key)
		}
	}
	recent := maps.Clone(n.lastSeen)
	isOver := func(key string) bool { return recent[key].IsZero() && now.Sub(n.started) >= warmUpTime }
	_, err := n.eng.DoIfChanges(ctx, "", func(tx *model.Tx) error {
		notification.Enqueue(tx, firing, isOver)
		return nil
	})
	for r := range n.eng.World().Receivers.All {
		isFailing := r.Status.Problem != "" && !strings.HasSuffix(r.Status.Problem, errPartlyDelivered.Error())
		if len(r.Queue) > 0 && !isFailing {
			n.queue.Add(r.Name)
		} else {
			n.queue.AddAfter(r.Name, refreshInterval)
		}
	}
	return evaluateInterval, err
}

// deliver sends the oldest notification of a receiver. The work queue retries a failure with a backoff.
func (n *Notifier) deliver(ctx context.Context, name string) (again time.Duration, _ error) {
	r, ok := n.eng.World().Receivers.Get(name)
	if !ok {
		return 0, nil
	}
	stored, _ := n.attempts.Load(r.UUID)
	earlier, _ := stored.(attempts)
	if pause := time.Until(earlier.notBefore); pause > 0 {
		return pause, nil
	}
	remaining := *r
	if earlier.skipped >= len(r.Queue) {
		earlier.skipped = 0
	}
	remaining.Queue = r.Queue[earlier.skipped:]
	batch := notification.NextBatch(&remaining)
	if len(batch) == 0 {
		return 0, nil
	}
	failure := n.send(ctx, r, batch)
	if ctx.Err() != nil {
		return 0, ctx.Err()
	}
	next, settled := earlier.after(failure, r.Queue)
	n.attempts.Store(r.UUID, next)
	if isRefusal(failure) && len(settled) > 0 {
		n.log.Error("dropped a notification that its receiver refuses", "receiver", r.Name, "title", batch[0].Title)
	}
	if failure != nil && r.Status.Problem == "" {
		n.log.Warn("notification failed; retrying", "receiver", r.Name, "err", failure)
	}
	_, err := n.eng.DoIfChanges(ctx, "", func(tx *model.Tx) error {
		recordDelivery(tx, r, settled, failure)
		return nil
	})
	if isRefusal(failure) && (next.skipped > 0 || len(settled) > 0) {
		return time.Second, err // the next notification must not wait for a backoff
	}
	if isRefusal(failure) {
		return refusalInterval, err
	}
	if errors.Is(failure, errPartlyDelivered) {
		failure = nil // the other recipients must not wait for a backoff
	}
	if len(r.Queue) > 1 && failure == nil {
		again = time.Second // Slack accepts one message per second
	}
	return again, cmp.Or(failure, err)
}

// refusalInterval is the pause after a receiver has refused all that is queued.
const refusalInterval = 30 * time.Second

// send sends a batch. If that is refused, it sends each notification alone, and returns the result of the first.
func (n *Notifier) send(ctx context.Context, r *model.Receiver, batch []v1.Notification) error {
	failure := n.sender.Send(ctx, r.NotificationReceiver, batch...)
	if !isRefusal(failure) || len(batch) == 1 {
		return failure
	}
	failure = n.sender.Send(ctx, r.NotificationReceiver, batch[0])
	for _, reminder := range batch[1:] {
		if err := n.sender.Send(ctx, r.NotificationReceiver, reminder); err != nil && !isRefusal(err) {
			return err
		}
	}
	return failure
}

func recordDelivery(tx *model.Tx, sent *model.Receiver, settled []string, failure error) {
	current, ok := tx.Receivers.Get(sent.Name)
	if !ok || current.UUID != sent.UUID {
		return
	}
	next := *current
	if isDropped := isRefusal(failure) && len(settled) > 0; failure == nil || isDropped {
		next.Status.Problem = ""
	} else if !isSameProblem(failure.Error(), current.Status.Problem) {
		next.Status.Problem = failure.Error()
	}
	next.Queue = slices.DeleteFunc(slices.Clone(next.Queue), func(n v1.Notification) bool {
		return slices.Contains(settled, n.ID)
	})
	if len(settled) > 0 && isDelivered(failure) {
		next.Status.Delivered = tx.Now.UnixMilli()
	}
	if next.Status != current.Status || len(next.Queue) != len(current.Queue) {
		tx.PutReceiver(&next)
	}
}

// isSameProblem ignores the IDs and times in errors, which would cause a database write for each retry.
func isSameProblem(a, b string) bool {
	const statusCodeLength = 3
	isID := func(word string) bool { return len(word) > statusCodeLength && strings.ContainsAny(word, "0123456789") }
	return slices.Equal(slices.DeleteFunc(strings.Fields(a), isID), slices.DeleteFunc(strings.Fields(b), isID))
}
