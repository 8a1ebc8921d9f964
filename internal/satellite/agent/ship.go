package agent

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// transferLease is how long transfers continue without a request from a controller. A controller that aborted
// a transfer may have been unable to notify the node.
const transferLease = 5 * time.Minute

// transferSet holds the node's backup transfers.
type transferSet struct {
	mu    sync.Mutex
	byID  map[string]*transfer
	lease *time.Timer
	// limiter limits the combined bandwidth of all transfers.
	limiter bandwidthLimiter
	// metadataMu is held while a thin pool's metadata is read.
	metadataMu sync.Mutex
	// readers counts the transfers and copies that have a snapshot device open, by path. It is guarded by mu.
	readers map[string]int
	// swept is true once the progress files of earlier runs have been cleaned up.
	swept bool
}

func newTransferSet() *transferSet {
	return &transferSet{byID: map[string]*transfer{}, limiter: newBandwidthLimiter(), readers: map[string]int{}}
}

// addReaders changes the number of readers of a device, and returns the new number.
func (s *transferSet) addReaders(path string, n int) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.readers[path] += n
	if s.readers[path] == 0 {
		delete(s.readers, path)
	}
	return s.readers[path]
}

// transfer is a job that has been started.
type transfer struct {
	a      *Agent
	job    link.ShipJob
	store  shipping.Store
	cancel context.CancelFunc
	// limiter enforces the job's share of its remote's bandwidth limit.
	limiter bandwidthLimiter
	// leaseExpired is true if the transfer was stopped because no controller renewed it. It is guarded by
	// transferSet.mu.
	leaseExpired bool
	// totalBytes, readBytes and transferredBytes track the progress.
	totalBytes, readBytes, transferredBytes atomic.Int64

	mu       sync.Mutex
	finished bool
	volumes  []link.ShipVolumeReport
	offer    *link.Offer
	ports    map[string]int
	problem  *v1.ApiCallRc
	// destination receives the address of the node to which the offered streams must be sent.
	destination chan link.Delivery
}

// Ship sets the node's backup jobs. It starts new jobs and stops jobs that are no longer requested.
func (a *Agent) Ship(req link.ShipRequest) link.ShipResponse {
	a.transfers.mu.Lock()
	defer a.transfers.mu.Unlock()
	if a.transfers.lease != nil {
		a.transfers.lease.Stop()
	}
	a.transfers.limiter.setLimit(req.RateKiB)
	var out link.ShipResponse
	if !a.transfers.swept {
		a.sweepProgress(req.Jobs)
		a.transfers.swept = true
	}
	for _, job := range req.Jobs {
		t, started := a.transfers.byID[job.ID]
		if started && t.leaseExpired {
			if !t.isFinished() {
				// Wait for the old transfer to stop, because two transfers would overwrite each other's data.
				out.Jobs = append(out.Jobs, link.ShipReport{ID: job.ID})
				continue
			}
			started = false
		}
		if !started {
			t = a.startTransfer(job)
			a.transfers.byID[job.ID] = t
		}
		t.limiter.setLimit(job.RateKiB)
		t.sendTo(job.Deliver)
		out.Jobs = append(out.Jobs, t.report())
	}
	for id, t := range a.transfers.byID {
		if slices.ContainsFunc(req.Jobs, func(j link.ShipJob) bool { return j.ID == id }) {
			continue
		}
		t.cancel()
		if !t.isFinished() {
			out.CleaningUp = append(out.CleaningUp, id)
			continue
		}
		delete(a.transfers.byID, id)
		a.removeProgress(t.job)
	}
	slices.Sort(out.CleaningUp)
	if len(a.transfers.byID) > 0 {
		a.transfers.lease = time.AfterFunc(transferLease, a.expireTransfers)
	}
	return out
}

// expireTransfers stops all transfers. They resume if a controller requests them again.
func (a *Agent) expireTransfers() {
	a.transfers.mu.Lock()
	defer a.transfers.mu.Unlock()
	for _, t := range a.transfers.byID {
		t.leaseExpired = true
		t.cancel()
	}
}

func (a *Agent) startTransfer(job link.ShipJob) *transfer {
	job.Kind = link.ShipKind(strings.TrimSuffix(string(job.Kind), link.ShipExtended))
	t := &transfer{a: a, job: job, limiter: newBandwidthLimiter(), destination: make(chan link.Delivery, 1)}
	t.limiter.setLimit(job.RateKiB)
	for _, v := range job.Volumes {
		for _, o := range v.Objects {
			t.totalBytes.Add(o.Bytes)
		}
	}
	var ctx context.Context
	ctx, t.cancel = context.WithCancel(a.lifecycle.ctx)
	err := a.lifecycle.start(func() { t.finish(t.run(ctx)) })
	if err != nil {
		t.finish(err)
	}
	return t
}

// finish records the result of the transfer. A transfer that is interrupted by the satellite's shutdown has
// no result, because a reported failure would abort a transfer that the next process can resume.
func (t *transfer) finish(err error) {
	if err != nil && t.a.lifecycle.ctx.Err() != nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.finished = true
	if err != nil {
		t.problem = toProblem(err)
		t.a.cfg.Log.Warn("backup transfer failed", "res", t.job.Resource, "snapshot", t.job.Snapshot, "op",
			t.job.Kind, "err", err)
	}
	t.cancel()
}

func (t *transfer) isFinished() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.finished
}

func (t *transfer) report() link.ShipReport {
	t.mu.Lock()
	defer t.mu.Unlock()
	return link.ShipReport{
		ID:             t.job.ID,
		Done:           t.finished && t.problem == nil,
		Problem:        t.problem,
		Volumes:        slices.Clone(t.volumes),
		Offer:          t.offer,
		Ports:          t.ports,
		TotalKiB:       t.totalBytes.Load() / 1024,
		ReadKiB:        t.readBytes.Load() / 1024,
		TransferredKiB: t.transferredBytes.Load() / 1024,
	}
}

// run transfers the volumes sequentially, because one volume is enough to saturate the network.
func (t *transfer) run(ctx context.Context) error {
	if t.job.Kind == link.ShipOffer {
		return t.offerVolumes(ctx)
	}
	if t.a.cfg.OpenRemote == nil {
		return apierror.New(v1.FailImplementationError, "This satellite cannot access remotes.").
			Because("it was built without support for remotes").Fix("Use another node.")
	}
	var err error
	if t.store, err = t.a.cfg.OpenRemote(t.job.Remote); err != nil {
		return err
	}
	if l, ok := t.store.(shipping.Listener); ok {
		defer l.Close() // no more senders are expected
		t.mu.Lock()
		t.ports = l.Ports()
		t.mu.Unlock()
	}
	for _, v := range t.job.Volumes {
		var rep link.ShipVolumeReport
		switch t.job.Kind {
		case link.ShipUpload:
			if rep, err = t.upload(ctx, v); err == nil && t.job.Digest {
				rep.Digest, err = t.snapshotDigest(ctx, v)
			}
		case link.ShipDownload:
			rep, err = t.download(ctx, v)
		case link.ShipVerify:
			err = t.receive(ctx, v, nil, 0, downloadProgress{}, nil)
		default:
			err = apierror.New(v1.FailInvalidRequest, "Unknown backup job kind '%s'.", t.job.Kind).
				Because("this satellite is older than the controller").Fix("Update the satellite.")
		}
		if err != nil {
			return err
		}
		rep.Number, rep.Suffix = v.Number, v.Suffix
		t.mu.Lock()
		t.volumes = append(t.volumes, rep)
		t.mu.Unlock()
	}
	return nil
}
