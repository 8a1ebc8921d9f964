package agent

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// shipLease is how long work for backups goes on without a controller that asks for it: one
// that has given it up may not have been able to say so.
const shipLease = 5 * time.Minute

// ships is the work of this node for backups.
type ships struct {
	mu    sync.Mutex
	works map[string]*shipWork
	lease *time.Timer
	// rate limits what all works move together.
	rate bandwidth
	// looking is held while a thin pool's metadata is looked at.
	looking sync.Mutex
	// swept tells that what earlier runs of the satellite have left was looked through.
	swept bool
}

func newShips() *ships {
	return &ships{works: map[string]*shipWork{}, rate: newBandwidth()}
}

// shipWork is one job that was begun.
type shipWork struct {
	a     *Agent
	job   link.ShipJob
	store shipping.Store
	end   context.CancelFunc
	// rate is the job's share of its remote's limit.
	rate bandwidth
	// lapsed tells that it was stopped because no controller had asked for it; ships.mu guards it.
	lapsed bool
	// total, looked and moved are in bytes.
	total, looked, moved atomic.Int64

	mu      sync.Mutex
	ended   bool
	volumes []link.ShipVolumeReport
	offer   *link.Offer
	ports   map[string]int
	problem *v1.ApiCallRc
	// deliver gets the node that what is offered is sent to.
	deliver chan link.Delivery
}

// Ship takes over what the node shall do for backups: work that is new begins, work that is not
// asked for any more ends.
func (a *Agent) Ship(req link.ShipRequest) link.ShipResponse {
	a.ships.mu.Lock()
	defer a.ships.mu.Unlock()
	if a.ships.lease != nil {
		a.ships.lease.Stop()
	}
	a.ships.rate.limit(req.RateKiB)
	var out link.ShipResponse
	if !a.ships.swept {
		a.sweepProgress(req.Jobs)
		a.ships.swept = true
	}
	for _, job := range req.Jobs {
		w, begun := a.ships.works[job.ID]
		if begun && w.lapsed {
			if !w.over() {
				// Two at a time would write over each other.
				out.Jobs = append(out.Jobs, link.ShipReport{ID: job.ID})
				continue
			}
			begun = false
		}
		if !begun {
			w = a.beginShip(job)
			a.ships.works[job.ID] = w
		}
		w.rate.limit(job.RateKiB)
		w.sendTo(job.Deliver)
		out.Jobs = append(out.Jobs, w.report())
	}
	for id, w := range a.ships.works {
		if slices.ContainsFunc(req.Jobs, func(j link.ShipJob) bool { return j.ID == id }) {
			continue
		}
		w.end()
		if !w.over() {
			out.CleaningUp = append(out.CleaningUp, id)
			continue
		}
		delete(a.ships.works, id)
		a.forgetProgress(w.job)
	}
	slices.Sort(out.CleaningUp)
	if len(a.ships.works) > 0 {
		a.ships.lease = time.AfterFunc(shipLease, a.endShips)
	}
	return out
}

// endShips stops all work; a controller that asks for it again has it go on.
func (a *Agent) endShips() {
	a.ships.mu.Lock()
	defer a.ships.mu.Unlock()
	for _, w := range a.ships.works {
		w.lapsed = true
		w.end()
	}
}

func (a *Agent) beginShip(job link.ShipJob) *shipWork {
	w := &shipWork{a: a, job: job, rate: newBandwidth(), deliver: make(chan link.Delivery, 1)}
	w.rate.limit(job.RateKiB)
	for _, v := range job.Volumes {
		for _, o := range v.Objects {
			w.total.Add(o.Bytes)
		}
	}
	var ctx context.Context
	ctx, w.end = context.WithCancel(a.life.ctx)
	err := a.life.start(func() { w.finish(w.run(ctx)) })
	if err != nil {
		w.finish(err)
	}
	return w
}

// finish records the result of the work. Work that the satellite's shutdown interrupts has no result:
// a reported failure would abort the transfer, which the next process can resume.
func (w *shipWork) finish(err error) {
	if err != nil && w.a.life.ctx.Err() != nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ended = true
	if err != nil {
		w.problem = problem(err)
		w.a.cfg.Log.Warn("work for a backup has failed", "res", w.job.Resource, "snapshot", w.job.Snapshot, "op", w.job.Kind, "err", err)
	}
	w.end()
}

func (w *shipWork) over() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.ended
}

func (w *shipWork) report() link.ShipReport {
	w.mu.Lock()
	defer w.mu.Unlock()
	return link.ShipReport{ID: w.job.ID, Done: w.ended && w.problem == nil, Problem: w.problem, Volumes: slices.Clone(w.volumes), Offer: w.offer, Ports: w.ports,
		TotalKiB: w.total.Load() / 1024, ReadKiB: w.looked.Load() / 1024, TransferredKiB: w.moved.Load() / 1024}
}

// run does the volumes one after the other: each of them is fast enough to fill a network.
func (w *shipWork) run(ctx context.Context) error {
	if w.job.Kind == link.ShipOffer {
		return w.offerVolumes(ctx)
	}
	if w.a.cfg.Remote == nil {
		return apierror.New(v1.FailImplError, "This satellite cannot reach remotes.").Because("it was built without that").Fix("Use another node.")
	}
	var err error
	if w.store, err = w.a.cfg.Remote(w.job.Remote); err != nil {
		return err
	}
	if l, ok := w.store.(shipping.Listener); ok {
		defer l.Close() // nobody else comes
		w.mu.Lock()
		w.ports = l.Ports()
		w.mu.Unlock()
	}
	for _, v := range w.job.Volumes {
		var rep link.ShipVolumeReport
		switch w.job.Kind {
		case link.ShipUpload:
			rep, err = w.upload(ctx, v)
		case link.ShipDownload:
			rep, err = w.download(ctx, v)
		case link.ShipVerify:
			err = w.receive(ctx, v, nil, 0, downloaded{}, nil)
		default:
			err = apierror.New(v1.FailInvalidRequest, "'%s' is no work for backups.", w.job.Kind).
				Because("this satellite is older than the controller").Fix("Update the satellite.")
		}
		if err != nil {
			return err
		}
		rep.Number, rep.Suffix = v.Number, v.Suffix
		w.mu.Lock()
		w.volumes = append(w.volumes, rep)
		w.mu.Unlock()
	}
	return nil
}
