package engine

import (
	"context"
	"errors"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// maxBatchRequests limits how many requests share one durable commit.
const maxBatchRequests = 64

// collectBatch returns first and the requests that are already waiting, so that they share one commit. Each
// request is evaluated on the result of the previous one.
func (e *Engine) collectBatch(first *request) []*request {
	batch := []*request{first}
	for len(batch) < maxBatchRequests {
		select {
		case r := <-e.requests:
			batch = append(batch, r)
		default:
			return batch
		}
	}
	return batch
}

type evaluatedRequest struct {
	req *request
	tx  *model.Tx
	out Outcome
}

// commitBatch evaluates a batch, stores it and responds to every request.
func (e *Engine) commitBatch(batch []*request) {
	if e.deposed.Load() {
		failAll(batch, deposedError())
		return
	}
	if e.loadedEpoch.Load() != e.Epoch() {
		e.reload(context.Background()) // if this fails, the store rejects a change to stale state
	}
	done, changes := e.evaluate(batch)
	var err error
	if len(changes) > 0 {
		err = e.persist(done, changes)
	}
	switch {
	case err == nil:
		for _, d := range done {
			e.publish(d.out.World, d.out.Touched)
			d.req.done <- result{out: d.out}
		}
	case len(done) == 1:
		done[0].req.done <- result{err: err}
	case isUnknownOutcome(err):
		// A change that may have been stored must not be applied a second time.
		for _, d := range done {
			if d.tx.HasDurableChanges() {
				d.req.done <- result{err: err}
			} else {
				e.commitBatch([]*request{d.req})
			}
		}
	default:
		// A single request may have caused the failure, so each request gets a commit of its own.
		for _, d := range done {
			e.commitBatch([]*request{d.req})
		}
	}
}

func (e *Engine) evaluate(batch []*request) ([]evaluatedRequest, []store.Change) {
	base := e.World()
	w := base
	var done []evaluatedRequest
	var all changeSet
	for _, r := range batch {
		tx := e.beginOn(w, r.actor)
		if err := e.runUnlessCanceled(tx, r); err != nil {
			r.done <- result{err: err}
			continue
		}
		changes, err := tx.Changes()
		if err != nil {
			r.done <- result{err: err}
			continue
		}
		all.add(changes)
		rev := w.Rev
		if len(changes) > 0 {
			rev = base.Rev + 1
		}
		out := Outcome{Base: tx.Base(), Touched: tx.Touched(), Notes: tx.Notes()}
		w = tx.Commit(rev)
		out.World = w
		done = append(done, evaluatedRequest{req: r, tx: tx, out: out})
	}
	return done, all.list
}

// changeSet holds the records that a batch changes, in the order of their first change. If several requests
// change a record, the last one wins.
type changeSet struct {
	list []store.Change
	// index maps each record to its position in list. It is nil until a second request adds changes.
	index map[[2]string]int
}

func (m *changeSet) add(changes []model.Change) {
	if len(changes) == 0 {
		return
	}
	if m.list != nil && m.index == nil {
		m.index = make(map[[2]string]int, 2*len(m.list))
		for i, c := range m.list {
			m.index[[2]string{c.Kind, c.Key}] = i
		}
	}
	m.list = slices.Grow(m.list, len(changes)+1) // one more for the journal entry
	for _, c := range changes {
		k := [2]string{c.Kind, c.Key}
		if i, seen := m.index[k]; seen {
			m.list[i].Data = c.Data
			continue
		}
		if m.index != nil {
			m.index[k] = len(m.list)
		}
		m.list = append(m.list, store.Change(c))
	}
}

// runUnlessCanceled checks the context only after it has taken the token. A caller that has seen the cancellation
// and then found the request idle therefore knows that its function will not run.
func (e *Engine) runUnlessCanceled(tx *model.Tx, r *request) error {
	r.running <- struct{}{}
	defer func() { <-r.running }()
	if err := r.ctx.Err(); err != nil {
		return err
	}
	return e.runRequest(tx, r)
}

// runRequest runs the request's function and the rules. A panic in either fails only this request.
func (e *Engine) runRequest(tx *model.Tx, r *request) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = NewPanicError(p)
		}
	}()
	if err := r.fn(tx); err != nil {
		return err
	}
	if err := Settle(tx, e.cfg.Rules); err != nil {
		return err
	}
	if e.cfg.Gate != nil {
		e.cfg.Gate(tx)
	}
	return nil
}

func (e *Engine) persist(done []evaluatedRequest, changes []store.Change) error {
	ctx := context.Background()
	base := e.World().Rev
	entry := e.journalEntry(base+1, done, changes)
	changes, err := e.withJournalEntry(changes, entry)
	if err != nil {
		return err
	}
	if _, err = e.cfg.Store.Apply(ctx, *e.lease.Load(), base, changes); err == nil {
		if e.isJournaled(entry) {
			e.journal.put(journalKey(base+1), entry)
		}
		if e.cfg.OnStored != nil {
			e.cfg.OnStored(base+1, changes)
		}
		return nil
	}
	e.cfg.Log.Error("failed to store a change", "rev", base+1, "err", err)
	if errors.Is(err, store.ErrDeposed) {
		e.depose()
	}
	switch {
	case isUnknownOutcome(err):
		e.unresolved.Store(true)
		if !e.deposed.Load() && e.reload(ctx) {
			return apierror.New(v1.FailSQL, "The change was not made: the database did not respond in time.").
				Because("%v", err).Fix("Retry the command.").WithStatus(503)
		}
		return apierror.New(v1.FailSQL, "It is not known whether the change was stored.").
			Because("%v", err).Fix("Check the object, and retry the command if it has not changed.").Wrap(err)
	case errors.Is(err, store.ErrDeposed):
		return deposedError().Wrap(err)
	case errors.Is(err, store.ErrFull):
		return apierror.New(v1.FailSQL,
			"The change was not made: there is no space left for the controller's database.").
			Because("%v", err).
			Fix("Free some space on the database's file system and retry the command. Nothing was changed.").Wrap(err)
	default:
		if f, ok := apierror.As(err); ok {
			return f // it already has a correction
		}
		return apierror.New(v1.FailSQL, "The change was not made: the database rejected it.").
			Because("%v", err).
			Fix("See the controller's log; check the database with 'holdfast-controller db check'.").Wrap(err)
	}
}

func isUnknownOutcome(err error) bool {
	return errors.Is(err, store.ErrUnknownOutcome) || errors.Is(err, store.ErrStale)
}

func failAll(batch []*request, err error) {
	for _, r := range batch {
		r.done <- result{err: err}
	}
}

func deposedError() *apierror.Error {
	return apierror.New(v1.FailUnknownError, "This controller is no longer the leader.").
		Because("another controller has taken over its database").
		Fix("Send the command to the other controller, or stop it and restart this one.").WithStatus(503)
}
