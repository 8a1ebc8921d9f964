package effects

import (
	"context"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// A silent remote must not delay the transfers of another. The poll of a node therefore never waits for a remote: each
// transfer does that in a task of its own, before and after the node's part.

// stalledAfter is how long a transfer without progress keeps its place on a node against those of other remotes.
const stalledAfter = 20 * time.Second

func usesBucket(t *model.Transfer) bool {
	return t.To == nil && t.From == nil && t.Kind != model.TransferMove
}

// endsOnRemote reports whether a node has done its part of a transfer, and a request to the remote remains.
func endsOnRemote(t *model.Transfer, r wire.ShipReport) bool {
	needsManifest := t.Kind == model.TransferBackup && t.To == nil
	notifiesSender := t.From != nil && t.From.Linstor != nil
	return r.Done && r.Problem == nil && (needsManifest || notifiesSender)
}

// readyJob returns the job to send to a node. A completed job is not sent again, because a restarted satellite would
// overwrite the data that the manifest describes.
func (s *Runner) readyJob(t *model.Transfer) (job wire.ShipJob, isReady bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	job, isPrepared := s.jobs[t.ID]
	return job, isPrepared && !endsOnRemote(t, s.reports[t.ID])
}

// remoteTask returns the task that a running transfer needs on its remote now, or nil.
func (s *Runner) remoteTask(t *model.Transfer) func(context.Context) {
	s.mu.Lock()
	_, isPrepared := s.jobs[t.ID]
	r := s.reports[t.ID]
	s.mu.Unlock()
	switch {
	case endsOnRemote(t, r):
		return s.exclusiveTask(t, func(ctx context.Context, t *model.Transfer) { s.applyReport(ctx, t, r) })
	case usesBucket(t) && !isPrepared:
		return s.exclusiveTask(t, s.prepareJob)
	case t.To != nil:
		return s.exclusiveTask(t, s.pollCluster)
	case t.From != nil && t.From.Linstor != nil && !t.From.Linstor.Notified:
		return s.exclusiveTask(t, s.requestLinstorSend)
	}
	return nil
}

// stalledTransfers returns the running transfers that have made no progress for stalledAfter.
func (s *Runner) stalledTransfers(w *model.World) backup.Stalled {
	s.mu.Lock()
	defer s.mu.Unlock()
	out, since := backup.Stalled{}, time.Now().Add(-stalledAfter)
	for _, t := range activeTransfers(w) {
		out[t.ID] = t.Started != nil && t.Started.Before(since) && !s.histories[t.ID].hasProgressSince(since)
	}
	return out
}
