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

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/sqlite"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// Database is a database that can be administered.
type Database interface {
	Check(context.Context) (Report, error)
	Repair(context.Context) (RepairResult, error)
	Export(context.Context, io.Writer) (Report, error)
	Import(ctx context.Context, r io.Reader, force bool) (ImportResult, error)
	// Move is like Import, for an export of a database on which no controller has run since the export. It
	// does not cause safe mode.
	Move(ctx context.Context, r io.Reader, force bool) (ImportResult, error)
}

// File is the path of an SQLite database.
type File string

// Check reads the entire database and reports its state.
func (f File) Check(ctx context.Context) (Report, error) { return Check(ctx, string(f)) }

// Repair quarantines damaged records and acknowledges them.
func (f File) Repair(ctx context.Context) (RepairResult, error) { return Repair(ctx, string(f)) }

// Export writes all readable records as one JSON document.
func (f File) Export(ctx context.Context, w io.Writer) (Report, error) {
	return Export(ctx, string(f), w)
}

// Import replaces the records in the database with the records of a document.
func (f File) Import(ctx context.Context, r io.Reader, force bool) (ImportResult, error) {
	return Import(ctx, string(f), r, force)
}

// Server is a database on a server. Controllers may be using it.
type Server struct {
	// Name identifies the database in reports.
	Name  string
	Store store.Shared
	// BackupDir is the directory for backups of replaced content.
	BackupDir string
	// PreviousFile is the SQLite file that the controller on this host used before, if any.
	PreviousFile string
	// PreemptLeader allows an import while a controller is the leader, by taking the lease from it. That
	// controller is a standby until the import has finished.
	PreemptLeader bool
}

// Check reads the entire database and reports its state.
func (s Server) Check(ctx context.Context) (Report, error) {
	snap, lease, err := s.read(ctx)
	if err != nil {
		return Report{}, err
	}
	r := Report{
		Path:       s.Name,
		Rev:        snap.Rev,
		Records:    len(snap.Records),
		Kinds:      map[string]int{},
		Epoch:      lease.Epoch,
		Holder:     lease.Holder,
		Unresolved: problems(snap.Bad),
		isServer:   true,
	}
	if lease.Holder != "" {
		r.Until = &lease.Until
	}
	for _, rec := range snap.Records {
		r.Kinds[rec.Kind]++
		if rec.Kind == store.KindSafeMode {
			r.Unresolved = append(r.Unresolved, Problem{Reason: decodeSafeModeReason(rec.Data), DataLost: true})
		}
	}
	r.OK = len(r.Unresolved) == 0
	return r, nil
}

func decodeSafeModeReason(data []byte) string {
	var text string
	if json.Unmarshal(data, &text) != nil {
		return "the controller is in safe mode"
	}
	return text
}

func (s Server) read(ctx context.Context) (store.Snapshot, store.Lease, error) {
	snap, err := s.Store.Load(ctx)
	if err != nil {
		return snap, store.Lease{}, err
	}
	lease, _, err := s.Store.Leader(ctx)
	return snap, lease, err
}

// Export writes all readable records as one JSON document. It works while controllers are running.
func (s Server) Export(ctx context.Context, w io.Writer) (Report, error) {
	snap, lease, err := s.read(ctx)
	if err != nil {
		return Report{}, err
	}
	out := bufio.NewWriter(w)
	err = write(out, snap, lease.Epoch, problems(snap.Bad), time.Now().UTC())
	if err = errors.Join(err, out.Flush()); err != nil {
		return Report{}, fmt.Errorf("cannot write the export: %w", err)
	}
	return Report{
		Path:       s.Name,
		OK:         len(snap.Bad) == 0,
		Rev:        snap.Rev,
		Records:    len(snap.Records),
		Unresolved: problems(snap.Bad),
	}, nil
}

// Import replaces the records in the database with the records of a document. A database that is not empty is
// replaced only if force is set, and is exported to a file first.
func (s Server) Import(ctx context.Context, r io.Reader, force bool) (ImportResult, error) {
	doc, err := parse(r)
	if err != nil {
		return ImportResult{}, err
	}
	return s.importDocument(ctx, doc, force)
}

func (s Server) importDocument(ctx context.Context, doc document, force bool) (ImportResult, error) {
	out := ImportResult{Path: s.Name, Records: len(doc.Records)}
	err := s.withLease(ctx, func(ctx context.Context, lease store.Lease) error {
		snap, err := s.Store.Load(ctx)
		if err != nil {
			return err
		}
		if len(snap.Records)+len(snap.Bad) > 0 {
			if !force {
				return notEmptyError(s.Name, snap, doc)
			}
			if out.Backup, err = s.backup(ctx); err != nil {
				return err
			}
		}
		// Advance before changing the content, so that no controller starts on the new content in an old
		// epoch.
		lease, rev, err := s.Store.Advance(ctx, lease, doc.Rev, doc.Epoch+store.MissedEpochs)
		if err != nil {
			return err
		}
		if !s.matchesPreviousFile(ctx, doc) {
			out.SafeModeReason = staleReason(snap, doc)
		}
		out.Rev, err = s.Store.Apply(ctx, lease, rev, replacementChanges(snap, doc, out.SafeModeReason))
		return err
	})
	return out, err
}

// matchesPreviousFile reports whether a document has the last state of the controller on this host. In that
// case no node has been changed since the export.
func (s Server) matchesPreviousFile(ctx context.Context, doc document) bool {
	in, err := sqlite.Inspect(ctx, s.PreviousFile)
	if err != nil || in.HeldBy != "" {
		return false
	}
	sameState := in.Rev > 0 && in.Rev == doc.Rev && in.Lease.Epoch == doc.Epoch
	return sameState && doc.safeModeReason == ""
}

// backup exports the database to a new file that only its owner can read.
func (s Server) backup(ctx context.Context) (string, error) {
	if err := os.MkdirAll(s.BackupDir, 0o700); err != nil {
		return "", fmt.Errorf("cannot create the backup directory: %w", err)
	}
	name := filepath.Join(s.BackupDir, "before-import-"+time.Now().UTC().Format("20060102T150405.000000000Z")+".json")
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return "", fmt.Errorf("cannot create the backup file: %w", err)
	}
	_, err = s.Export(ctx, f)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return "", errors.Join(fmt.Errorf("cannot back up the database before the import: %w", err), os.Remove(name))
	}
	return name, nil
}

// replacementChanges returns the changes that replace the content of a database with the content of a
// document.
func replacementChanges(snap store.Snapshot, doc document, safeModeReason string) []store.Change {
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
	if safeModeReason != "" {
		data, err := json.Marshal(safeModeReason)
		if err != nil {
			panic(err) // encoding a string cannot fail
		}
		changes = append(changes, store.Change{Kind: store.KindSafeMode, Key: store.KeySafeMode, Data: data})
	}
	return changes
}

// Repair only reports the unresolved problems, because a database server maintains the integrity of its own
// data.
func (s Server) Repair(ctx context.Context) (RepairResult, error) {
	r, err := s.Check(ctx)
	out := RepairResult{Path: s.Name, Done: []string{}}
	out.classify(r.Unresolved)
	return out, err
}

// adminLeaseTTL is the duration of the lease that an administrative command holds.
const adminLeaseTTL = 3 * time.Second

// withLease calls fn while holding the lease, so that no controller can write.
func (s Server) withLease(ctx context.Context, fn func(context.Context, store.Lease) error) error {
	host, err := os.Hostname()
	if err != nil {
		return fmt.Errorf("cannot determine the host name: %w", err)
	}
	holder := fmt.Sprintf("the command 'db' on %s (process %d)", host, os.Getpid())
	lease, err := s.lead(ctx, holder)
	if errors.Is(err, store.ErrLeaseHeld) {
		return apierror.New(v1.FailSQL, "The database %s is in use.", s.Name).Because("%v", err).
			Fix("Stop the controllers on all hosts first. The lease of a killed controller expires within seconds.")
	}
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	renewerDone := make(chan struct{})
	go func() {
		defer close(renewerDone)
		s.renewLease(ctx, holder)
	}()
	err = fn(ctx, lease)
	stop()
	<-renewerDone
	resignCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), adminLeaseTTL)
	defer cancel()
	if current, _, lerr := s.Store.Leader(resignCtx); lerr == nil && current.Holder == holder {
		err = errors.Join(err, s.Store.Resign(resignCtx, current))
	}
	return err
}

func (s Server) lead(ctx context.Context, holder string) (store.Lease, error) {
	lease, err := s.Store.Lead(ctx, holder, time.Now(), adminLeaseTTL)
	for range 10 {
		if !s.PreemptLeader || !errors.Is(err, store.ErrLeaseHeld) {
			break
		}
		// Acquire the lease with its expiry time as the current time, so that it counts as expired. This can
		// fail if the holder renews it first.
		var held store.Lease
		if held, _, err = s.Store.Leader(ctx); err != nil {
			return lease, err
		}
		lease, err = s.Store.Lead(ctx, holder, held.Until, adminLeaseTTL)
	}
	return lease, err
}

// renewLease renews the lease until ctx is canceled. Errors are ignored, because the operation itself fails
// if the lease is lost.
func (s Server) renewLease(ctx context.Context, holder string) {
	t := time.NewTicker(adminLeaseTTL / 3)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
			_, _ = s.Store.Lead(ctx, holder, time.Now(), adminLeaseTTL)
		}
	}
}
