package dbadmin

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/sqlite"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// Place is a database that can be looked after.
type Place interface {
	Check(context.Context) (Report, error)
	Repair(context.Context) (Repaired, error)
	Export(context.Context, io.Writer) (Report, error)
	Import(ctx context.Context, r io.Reader, force bool) (Imported, error)
	// Move is Import for the export of a database on which no controller has run since: nodes go on
	// getting orders.
	Move(ctx context.Context, r io.Reader, force bool) (Imported, error)
}

// File is a database of SQLite, by its path.
type File string

// Check reads the whole database and says how it is.
func (f File) Check(ctx context.Context) (Report, error) { return Check(ctx, string(f)) }

// Repair moves aside what is damaged and acknowledges what is in quarantine.
func (f File) Repair(ctx context.Context) (Repaired, error) { return Repair(ctx, string(f)) }

// Export writes all readable records as one JSON document.
func (f File) Export(ctx context.Context, w io.Writer) (Report, error) {
	return Export(ctx, string(f), w)
}

// Import puts the records of a document in place of those in the database.
func (f File) Import(ctx context.Context, r io.Reader, force bool) (Imported, error) {
	return Import(ctx, string(f), r, force)
}

// Server is a database on a server, which controllers may be using.
type Server struct {
	// Name is how the database is called in reports.
	Name  string
	Store store.Shared
	// Copies is the folder for exports of what is replaced.
	Copies string
	// Former is the file of SQLite that the controller on this host has used before, if any.
	Former string
	// Displace lets work begin while a controller leads, which then stands by until the end.
	Displace bool
}

// Check reads the whole database and says how it is.
func (s Server) Check(ctx context.Context) (Report, error) {
	snap, lease, err := s.read(ctx)
	if err != nil {
		return Report{}, err
	}
	r := Report{Path: s.Name, Rev: snap.Rev, Records: len(snap.Records), Kinds: map[string]int{}, Epoch: lease.Epoch, Holder: lease.Holder,
		Unsolved: problems(snap.Bad), server: true}
	if lease.Holder != "" {
		r.Until = &lease.Until
	}
	for _, rec := range snap.Records {
		r.Kinds[rec.Kind]++
		if rec.Kind == store.KindHeldBack {
			r.Unsolved = append(r.Unsolved, Problem{Why: reason(rec.Data), Lost: true})
		}
	}
	r.OK = len(r.Unsolved) == 0
	return r, nil
}

func reason(data []byte) string {
	var why string
	if json.Unmarshal(data, &why) != nil {
		return "orders to the nodes are held back"
	}
	return why
}

func (s Server) read(ctx context.Context) (store.Snapshot, store.Lease, error) {
	snap, err := s.Store.Load(ctx)
	if err != nil {
		return snap, store.Lease{}, err
	}
	lease, _, err := s.Store.Leader(ctx)
	return snap, lease, err
}

// Export writes all readable records as one JSON document, also while controllers run.
func (s Server) Export(ctx context.Context, w io.Writer) (Report, error) {
	snap, lease, err := s.read(ctx)
	if err != nil {
		return Report{}, err
	}
	out := bufio.NewWriter(w)
	err = write(out, snap, lease.Epoch, problems(snap.Bad), time.Now().UTC())
	if err = errors.Join(err, out.Flush()); err != nil {
		return Report{}, fmt.Errorf("write export: %w", err)
	}
	return Report{Path: s.Name, OK: len(snap.Bad) == 0, Rev: snap.Rev, Records: len(snap.Records), Unsolved: problems(snap.Bad)}, nil
}

// Import puts the records of a document in place of those in the database. One with records is
// only replaced with force, after it has been exported to a file.
func (s Server) Import(ctx context.Context, r io.Reader, force bool) (Imported, error) {
	doc, err := parse(r)
	if err != nil {
		return Imported{}, err
	}
	return s.put(ctx, doc, force)
}

func (s Server) put(ctx context.Context, doc document, force bool) (Imported, error) {
	out := Imported{Path: s.Name, Records: len(doc.Records)}
	err := s.alone(ctx, func(ctx context.Context, lease store.Lease) error {
		snap, err := s.Store.Load(ctx)
		if err != nil {
			return err
		}
		if len(snap.Records)+len(snap.Bad) > 0 {
			if !force {
				return notEmpty(s.Name, snap, doc)
			}
			if out.Copy, err = s.copyAway(ctx); err != nil {
				return err
			}
		}
		// Before the content changes: a controller must not begin on it in an old epoch.
		lease, rev, err := s.Store.Advance(ctx, lease, doc.Rev, doc.Epoch)
		if err != nil {
			return err
		}
		if !s.isOf(ctx, doc) {
			out.HeldBack = outdated(snap, doc)
		}
		out.Rev, err = s.Store.Apply(ctx, lease, rev, exchange(snap, doc, out.HeldBack))
		return err
	})
	return out, err
}

// isOf tells whether a document has what the controller on this host knew last: then no node
// has been changed since.
func (s Server) isOf(ctx context.Context, doc document) bool {
	in, err := sqlite.Inspect(ctx, s.Former)
	return err == nil && in.HeldBy == "" && in.Rev > 0 && in.Rev == doc.Rev && in.Lease.Epoch == doc.Epoch && doc.heldBack == ""
}

// copyAway exports the database to a new file that only its owner can read.
func (s Server) copyAway(ctx context.Context) (string, error) {
	if err := os.MkdirAll(s.Copies, 0o700); err != nil {
		return "", fmt.Errorf("make the folder for the copy: %w", err)
	}
	name := filepath.Join(s.Copies, "before-import-"+time.Now().UTC().Format("20060102T150405.000000000Z")+".json")
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return "", fmt.Errorf("make the copy: %w", err)
	}
	_, err = s.Export(ctx, f)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return "", errors.Join(fmt.Errorf("copy the database before the import: %w", err), os.Remove(name))
	}
	return name, nil
}

// exchange is what makes the content of a database that of a document.
func exchange(snap store.Snapshot, doc document, heldBack string) []store.Change {
	changes := make([]store.Change, 0, len(snap.Records)+len(snap.Bad)+len(doc.Records)+1)
	for _, r := range snap.Records {
		changes = append(changes, store.Change{Kind: r.Kind, Key: r.Key})
	}
	for _, b := range snap.Bad {
		if b.Kind != "" {
			changes = append(changes, store.Change{Kind: b.Kind, Key: b.Key})
		}
	}
	for _, r := range doc.Records {
		changes = append(changes, store.Change{Kind: r.Kind, Key: r.Key, Data: r.Data})
	}
	if heldBack != "" {
		why, err := json.Marshal(heldBack)
		if err != nil {
			panic(err) // texts are always encoded
		}
		changes = append(changes, store.Change{Kind: store.KindHeldBack, Key: store.KeyHeldBack, Data: why})
	}
	return changes
}

// Repair has nothing to mend: servers look after their data themselves. It says what is not solved.
func (s Server) Repair(ctx context.Context) (Repaired, error) {
	r, err := s.Check(ctx)
	out := Repaired{Path: s.Name, Done: []string{}}
	out.sort(r.Unsolved)
	return out, err
}

// workingLease is how long the lease lasts under which the database is worked on.
const workingLease = 3 * time.Second

// alone works on the database while no controller does.
func (s Server) alone(ctx context.Context, work func(context.Context, store.Lease) error) error {
	host, err := os.Hostname()
	if err != nil {
		return fmt.Errorf("find this host's name: %w", err)
	}
	holder := fmt.Sprintf("the command 'db' on %s (process %d)", host, os.Getpid())
	lease, err := s.lead(ctx, holder)
	if errors.Is(err, store.ErrHeld) {
		return apierror.New(v1.FailSQL, "The database %s is in use.", s.Name).Because("%v", err).
			Fix("Stop all controllers on all hosts first. The lease of one that was killed ends within seconds.")
	}
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	kept := make(chan struct{})
	go func() {
		defer close(kept)
		s.keep(ctx, holder)
	}()
	err = work(ctx, lease)
	stop()
	<-kept
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), workingLease)
	defer cancel()
	if now, _, lerr := s.Store.Leader(last); lerr == nil && now.Holder == holder {
		err = errors.Join(err, s.Store.Resign(last, now))
	}
	return err
}

func (s Server) lead(ctx context.Context, holder string) (store.Lease, error) {
	lease, err := s.Store.Lead(ctx, holder, time.Now(), workingLease)
	for range 10 {
		if !s.Displace || !errors.Is(err, store.ErrHeld) {
			break
		}
		// At the end of its time the lease is free. It may be renewed before that is written.
		var held store.Lease
		if held, _, err = s.Store.Leader(ctx); err != nil {
			return lease, err
		}
		lease, err = s.Store.Lead(ctx, holder, held.Until, workingLease)
	}
	return lease, err
}

// keep renews the lease during long work. If that fails the work does.
func (s Server) keep(ctx context.Context, holder string) {
	t := time.NewTicker(workingLease / 3)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
			_, _ = s.Store.Lead(ctx, holder, time.Now(), workingLease)
		}
	}
}
