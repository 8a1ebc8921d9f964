package server

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/core/nodetoken"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/gateway"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/node/space"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/redundancy"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/scrub"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/trash"
	"github.com/holdfast-storage/holdfast/internal/controller/rules"
	"github.com/holdfast-storage/holdfast/internal/platform/workqueue"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	housekeepingWorkers = 8
	// checkInterval is the time between a change and the check of its object, and between further checks
	// while the object waits for a timeout.
	checkInterval = 10 * time.Second
	// targetDelay combines the changes that may let a gateway target proceed.
	targetDelay = 250 * time.Millisecond
	// retryInterval is the time after which a placement that has failed is retried.
	retryInterval = time.Minute
)

// Keys in the housekeeping queue. taskResource and taskRules are followed by a slash and the key of a resource.
const (
	taskResource  = "resource"
	taskRules     = "rules"
	taskAll       = "all"
	taskNodes     = "nodes"
	taskTargets   = "targets"
	taskTokens    = "tokens"
	taskSpace     = "space"
	taskBalance   = "balance"
	taskScrubs    = "scrubs"
	taskDatabase  = "database"
	taskMoves     = "moves"
	taskTrash     = "trash"
	taskRebuild   = "rebuild"
	taskRebalance = "rebalance"
)

// housekeeping runs the work that depends on time. A change wakes the tasks of its objects, and a task repeats
// only while it has something to wait for, so healthy resources cost nothing.
type housekeeping struct {
	*Controller
	queue *workqueue.Queue
	// repairs holds a repairBackoff by resource key.
	repairs sync.Map
	// balanced is when the balancer last ran.
	balanced time.Time
	// started is when this controller became the leader.
	started time.Time
	// failedSince maps the UUID of a resource to when it was first seen to need a rebuild.
	failedSince map[string]time.Time
}

func newHousekeeping(c *Controller) *housekeeping {
	h := &housekeeping{Controller: c}
	h.queue = workqueue.New(housekeepingWorkers, h.process)
	c.eng.Listen(h.onChange)
	return h
}

func (h *housekeeping) run(ctx context.Context) {
	h.balanced, h.started = time.Now(), time.Now()
	h.onChange(nil, h.eng.World(), model.Touched{All: true})
	h.queue.AddAfter(taskDatabase, retryInterval)
	h.queue.Run(ctx)
}

func (h *housekeeping) onChange(old, w *model.World, t model.Touched) {
	for key := range t.Definitions {
		h.queue.AddAfter(taskResource+"/"+key, checkInterval)
		h.queue.AddAfter(taskRules+"/"+key, retryInterval)
		if old != nil && scrub.IsRunning(old, key) && !scrub.IsRunning(w, key) {
			h.queue.AddAfter(taskScrubs, time.Second) // other resources may be waiting for its nodes
		}
	}
	if t.All || len(t.Definitions) > 0 {
		h.queue.AddAfter(taskScrubs, retryInterval)
	}
	if t.All {
		h.queue.Add(taskBalance)
	}
	if old != nil && !rotationTime(old).Equal(rotationTime(w)) {
		h.queue.AddAfter(taskDatabase, time.Second) // the times of backups have whole seconds
	}
	hasChanged := func(node string) bool {
		before, _ := old.Nodes.Get(node)
		after, _ := w.Nodes.Get(node)
		return before != after || old.Online(node) != w.Online(node)
	}
	nodesChanged := t.All || slices.ContainsFunc(t.DirectNodes, hasChanged)
	if nodesChanged {
		h.queue.AddAfter(taskAll, checkInterval)
	}
	if nodesChanged || t.Files {
		h.queue.Add(taskTokens)
	}
	if t.All || len(t.DirectNodes) > 0 {
		h.queue.AddAfter(taskNodes, checkInterval)
	}
	h.queue.AddAfter(taskSpace, checkInterval)
	h.wakeMoves(w, t)
	if w.Trash.Len() > 0 {
		h.queue.AddAfter(taskTrash, retryInterval)
	}
	for target := range w.Targets.All {
		if target.Deleting != nil || !gateway.IsReady(target) {
			h.queue.AddAfter(taskTargets, targetDelay)
			break
		}
	}
}

func (h *housekeeping) process(ctx context.Context, key string) (again time.Duration, err error) {
	switch task, resource, _ := strings.Cut(key, "/"); task {
	case taskResource:
		again, err = h.checkResource(ctx, resource)
	case taskRules:
		again, err = h.revisit(ctx, resource)
	case taskAll:
		for d := range h.eng.World().Definitions.All {
			h.queue.Add(taskResource + "/" + model.Key(d.Name))
			h.queue.AddAfter(taskRules+"/"+model.Key(d.Name), retryInterval-checkInterval)
		}
	case taskNodes:
		if redundancy.NodesNeedAttention(h.eng.World()) {
			again, err = checkInterval, h.commit(ctx, "housekeeping", redundancy.MaintainNodes)
		}
	case taskTargets:
		err = h.updateTargets(ctx)
	case taskTokens:
		err = h.commit(ctx, "housekeeping", func(tx *model.Tx) []string {
			return nodetoken.Reconcile(tx, !h.cfg.InPod)
		})
	case taskSpace:
		again, err = h.recordSpace(ctx)
	case taskBalance:
		again, err = h.balance(ctx)
	case taskScrubs:
		again, err = h.startScrubs(ctx)
	case taskTrash:
		again, err = h.purgeTrash(ctx)
	case taskMoves:
		again, err = h.scheduleMoves(ctx)
	case taskRebuild:
		again, err = h.rebuild(ctx)
	case taskRebalance:
		if redundancy.IsRebalanceAutomatic(h.eng.World()) {
			again, err = rebalanceInterval, h.commit(ctx, "housekeeping", redundancy.RebalanceAutomatically)
		}
	case taskDatabase:
		again, err = h.backUpDatabase(ctx)
	}
	if err != nil && ctx.Err() == nil {
		h.cfg.Log.Error("automatic maintenance failed; retrying", "task", key, "err", err)
	}
	return again, err
}

// commit stores a change, if it changes anything, and logs the actions that it returns.
func (h *housekeeping) commit(ctx context.Context, actor string, change func(*model.Tx) []string) error {
	var actions []string
	out, err := h.eng.DoIfChanges(ctx, actor, func(tx *model.Tx) error { actions = change(tx); return nil })
	if err == nil && out.World != nil {
		for _, action := range actions {
			h.cfg.Log.Info("automatic maintenance", "action", action)
		}
	}
	return err
}

// revisit applies the rules to a resource again, for example to place a tiebreaker for which no node was found.
func (h *housekeeping) revisit(ctx context.Context, name string) (time.Duration, error) {
	w := h.eng.World()
	if d, ok := w.Definitions.Get(name); !ok || !rules.NeedsRevisit(w, d) {
		return 0, nil
	}
	return retryInterval, h.commit(ctx, "housekeeping", func(tx *model.Tx) []string { tx.Revisit(name); return nil })
}

// updateTargets records which volumes of the gateway targets are ready. It deletes the resource of a deleted
// target once all reachable nodes have stopped its services and no node uses it.
func (h *housekeeping) updateTargets(ctx context.Context) (errs error) {
	for listed := range h.eng.World().Targets.All {
		if listed.Deleting == nil && gateway.IsReady(listed) {
			continue
		}
		_, err := h.eng.DoIfChanges(ctx, "gateway", func(tx *model.Tx) error {
			switch t, exists := tx.Targets.Get(string(listed.Kind), listed.ID); {
			case !exists:
			case t.Deleting == nil:
				gateway.MarkReady(tx, t)
			case gateway.IsStopped(tx.World, t):
				return gateway.FinishDelete(tx, t)
			}
			return nil
		})
		errs = errors.Join(errs, err)
	}
	return errs
}

// recordSpace records the usage of the storage pools once an hour. The change has no actor, so it does not
// appear in the journal.
func (h *housekeeping) recordSpace(ctx context.Context) (again time.Duration, err error) {
	now := time.Now()
	if space.IsDue(h.eng.World(), now) {
		_, err = h.eng.Do(ctx, "", func(tx *model.Tx) error { space.Record(tx); return nil })
	}
	return now.Truncate(time.Hour).Add(time.Hour).Sub(now), err
}

// balance adjusts the number of replicas at the configured interval.
func (h *housekeeping) balance(ctx context.Context) (time.Duration, error) {
	interval := redundancy.BalanceInterval(h.eng.World())
	if wait := interval - time.Since(h.balanced); wait > 0 {
		return wait, nil
	}
	var outcome redundancy.Outcome
	err := h.commit(ctx, "balance", func(tx *model.Tx) []string {
		outcome = redundancy.Balance(tx)
		return outcome.Log
	})
	if outcome.IsQueued {
		return checkInterval, err
	}
	h.balanced = time.Now()
	return interval, err
}

// startScrubs starts the scheduled scrubs that are due. The search reads all resources, so it runs outside of a
// transaction.
func (h *housekeeping) startScrubs(ctx context.Context) (time.Duration, error) {
	due, searchInterval := scrub.Due(h.eng.World(), time.Now()), 10*time.Minute
	if due.IsUrgent {
		searchInterval = time.Minute
	}
	if !due.IsScheduled && len(due.Overdue) == 0 {
		return 0, nil
	}
	return searchInterval, h.commit(ctx, "housekeeping", func(tx *model.Tx) []string {
		return scrub.StartScheduled(tx, due)
	})
}

// purgeTrash purges the entries that have expired.
func (h *housekeeping) purgeTrash(ctx context.Context) (time.Duration, error) {
	if h.eng.World().Trash.Len() == 0 {
		return 0, nil
	}
	// A step of the wall clock must not shorten the retention.
	now := slices.MinFunc([]time.Time{time.Now(), h.started.Round(0).Add(time.Since(h.started))}, time.Time.Compare)
	return retryInterval, h.commit(ctx, "housekeeping", func(tx *model.Tx) []string {
		return trash.PurgeExpired(tx, now)
	})
}
