package backuprunner

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/backup"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/remote"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// ask gives the question that a node with work is asked now; nil for none. The caller holds mu.
func (s *Shipper) ask(name string, ts []*model.Transfer) func(context.Context) {
	peer, online := s.cfg.Peer(name)
	n := s.nodes[name]
	if n == nil {
		n = &node{at: time.Now()}
		s.nodes[name] = n
	}
	if n.asking {
		return nil
	}
	if !online {
		if time.Since(n.at) < patience {
			return nil
		}
		return func(ctx context.Context) {
			for _, t := range ts {
				s.fail(ctx, t, fmt.Errorf("node '%s' has been out of reach for %s", name, patience))
			}
		}
	}
	n.asking = true
	return func(ctx context.Context) {
		answer, asked, err := s.tell(ctx, peer, name, ts)
		// Until what it says is stored it is not asked again: it may have been restarted, and
		// would do once more what others rely on already.
		defer func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			n.asking = false
		}()
		s.mu.Lock()
		if err == nil {
			n.at, n.holds = time.Now(), append(asked, answer.CleaningUp...)
			for _, r := range answer.Jobs {
				s.reports[r.ID], s.histories[r.ID] = r, s.histories[r.ID].add(n.at, r)
			}
		}
		s.mu.Unlock()
		if err != nil {
			s.cfg.Log.Warn("a node was not told of its work for backups", "node", name, "err", err)
			return
		}
		for _, r := range answer.Jobs {
			if i := slices.IndexFunc(ts, func(t *model.Transfer) bool { return t.ID == r.ID }); i >= 0 {
				s.take(ctx, ts[i], r)
			}
		}
	}
}

// tell hands a node its work, and answers the ids of what it was asked for.
func (s *Shipper) tell(ctx context.Context, peer link.Peer, name string, ts []*model.Transfer) (wire.ShipResponse, []string, error) {
	req := wire.ShipRequest{Fence: s.cfg.Fence(), RateKiB: backup.Rate(s.cfg.Engine.World(), name)}
	var ids []string
	for _, t := range ts {
		job, err := s.job(ctx, t)
		if errors.Is(err, errNotYet) {
			continue
		}
		if err != nil {
			s.fail(ctx, t, err)
			continue
		}
		req.Jobs, ids = append(req.Jobs, backup.Current(s.cfg.Engine.World(), t, job)), append(ids, job.ID)
	}
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	answer, err := peer.Ship(ctx, req)
	return answer, ids, err
}

// errNotYet is work that cannot begin now, but later.
var errNotYet = errors.New("not yet")

// fail ends a transfer, unless what is in its way may go away.
func (s *Shipper) fail(ctx context.Context, t *model.Transfer, err error) {
	if ctx.Err() != nil {
		return
	}
	s.with(ctx, t, func(tx *model.Tx, t *model.Transfer) error { backup.Fail(tx, t, words(err), false); return nil })
}

// words is an error with its cause and its correction.
func words(err error) string {
	if f, ok := apierror.As(err); ok {
		return strings.TrimSpace(f.Error() + " " + f.Correction)
	}
	return err.Error()
}

// job is worked out when a transfer is first given to its node: what it rests on must be there,
// and its name must be free.
func (s *Shipper) job(ctx context.Context, t *model.Transfer) (wire.ShipJob, error) {
	s.mu.Lock()
	job, known := s.jobs[t.ID]
	s.mu.Unlock()
	if known {
		return job, nil
	}
	w := s.cfg.Engine.World()
	c, err := s.prepare(ctx, w, t)
	if err == nil {
		job, err = backup.Job(w, t, c)
	}
	if err != nil {
		return job, s.later(w, t, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.jobs[t.ID] = job
	delete(s.failing, t.ID)
	return job, nil
}

// prepare reads what there is at the remote of a transfer, and makes sure of a place for a new
// backup.
func (s *Shipper) prepare(ctx context.Context, w *model.World, t *model.Transfer) (*backupmanifest.Catalog, error) {
	switch {
	case t.To != nil:
		return nil, nil
	case t.From != nil:
		return backup.Offered(t.From)
	}
	store, err := s.open(w, t.Remote)
	if err != nil {
		return nil, err
	}
	if t.Kind == model.TransferBackup {
		return nil, s.free(ctx, store, t)
	}
	return s.read(ctx, t.Remote, store, "")
}

// later tells errors that may go away by themselves: a remote that does not answer, or a
// master passphrase that nobody has entered yet.
func (s *Shipper) later(w *model.World, t *model.Transfer, err error) error {
	_, unlocked := w.MasterKey()
	f, named := apierror.As(err)
	temporary := !errors.Is(err, shipping.ErrPermanent) && !errors.Is(err, shipping.ErrNotFound) && (!named || f.Err != nil)
	if errors.Is(err, errNotYet) || !unlocked && w.Crypt() != nil || temporary && s.failingFor(t) < patience {
		s.cfg.Log.Debug("work for a backup waits", "res", t.Definition, "err", err)
		return errNotYet
	}
	return err
}

// patience is how long a remote may be out of reach before a transfer is given up.
const patience = 10 * time.Minute

// free makes sure that a backup replaces no other, and that the whole chain below it is still there:
// lifecycle rules of buckets remove the full backup first.
func (s *Shipper) free(ctx context.Context, store shipping.Store, t *model.Transfer) error {
	if !backup.OwnsName(t) {
		return s.claim(ctx, store, t)
	}
	if t.BaseBackup == "" {
		return nil
	}
	c, err := s.read(ctx, t.Remote, store, t.Definition+"_")
	if err != nil {
		return err
	}
	if base, there := c.Find(t.BaseBackup); there && backup.Sound(s.cfg.Engine.World(), t.Remote, c, base) {
		return nil
	}
	s.cfg.Log.Warn("the last backup is incomplete or damaged; a full backup is made",
		"res", t.Definition, "remote", t.Remote)
	s.with(ctx, t, func(tx *model.Tx, t *model.Transfer) error {
		next := *t
		next.Base, next.BaseBackup, next.BaseSnapshot = "", "", ""
		tx.PutTransfer(&next)
		return nil
	})
	return errNotYet
}

func (s *Shipper) open(w *model.World, name string) (shipping.Store, error) {
	r, err := remote.Find(w, name, model.RemoteS3)
	if err != nil {
		return nil, err
	}
	link, err := remote.Open(w, r)
	if err != nil {
		return nil, err
	}
	return s.cfg.Open(link)
}

// take takes over what a node says of a transfer.
func (s *Shipper) take(ctx context.Context, t *model.Transfer, r wire.ShipReport) {
	if r.Done && t.Kind != model.TransferBackup {
		s.mu.Lock()
		job := s.jobs[t.ID]
		s.mu.Unlock()
		s.with(ctx, t, func(tx *model.Tx, t *model.Transfer) error { backup.NoteRead(tx, t, job); return nil })
	}
	switch {
	case r.Problem != nil:
		why := words(&apierror.Error{Message: r.Problem.Message, Cause: r.Problem.Cause, Correction: r.Problem.Correction})
		s.with(ctx, t, func(tx *model.Tx, t *model.Transfer) error {
			backup.FailOnNode(tx, t, why, r.Problem)
			return nil
		})
	case !r.Done || t.To != nil:
	case t.Kind == model.TransferVerify || t.Kind == model.TransferRestoreTest:
		s.with(ctx, t, func(tx *model.Tx, t *model.Transfer) error { backup.Proven(tx, t, r); return nil })
	case t.Kind == model.TransferRestore:
		s.acknowledge(ctx, t)
		why := errors.New("its replica could not be stored; the controller's log says why")
		if !s.with(ctx, t, func(tx *model.Tx, t *model.Transfer) error {
			err := backup.Fetched(tx, t, r)
			why = cmp.Or(err, why)
			return err
		}) {
			s.fail(ctx, t, why)
		}
	default:
		s.describe(ctx, t, r)
	}
}

// describe completes a backup by its description.
func (s *Shipper) describe(ctx context.Context, t *model.Transfer, r wire.ShipReport) {
	w := s.cfg.Engine.World()
	if now, ok := w.Transfers.Get(t.Definition, t.ID); !ok || now.Phase != t.Phase {
		return // it was aborted
	}
	store, err := s.open(w, t.Remote)
	if err == nil {
		key, m := backup.Describe(w, t, r, time.Now())
		var data []byte
		if data, err = json.Marshal(m); err == nil {
			err = shipping.RetryPolicy{MaxAttempts: 3, InitialDelay: time.Second, MaxDelay: time.Second}.Do(ctx, func() error { return store.Put(ctx, key, data) })
		}
	}
	if err == nil {
		err = quick().Do(ctx, func() error { return store.Delete(ctx, backup.Claim(t)) })
	}
	if err != nil {
		if err = s.later(w, t, err); !errors.Is(err, errNotYet) {
			s.fail(ctx, t, fmt.Errorf("write its description: %w", err))
		}
		return
	}
	bytes := int64(0)
	for _, v := range r.Volumes {
		bytes += v.Bytes
	}
	if s.with(ctx, t, func(tx *model.Tx, t *model.Transfer) error { backup.Stored(tx, t, bytes); return nil }) {
		s.retain(ctx, t)
	}
}
