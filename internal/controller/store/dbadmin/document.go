package dbadmin

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/sqlite"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// Format and Version identify the format of an export document.
const (
	Format  = "holdfast-database"
	Version = store.Format
)

// document is an export of the database. It contains all of the database's secrets.
type document struct {
	Format     string    `json:"format"`
	Version    int       `json:"version"`
	Rev        uint64    `json:"rev"`
	Epoch      uint64    `json:"lease_epoch"`
	ExportedAt time.Time `json:"exported_at"`
	// Bad lists everything that could not be exported.
	Bad     []Problem `json:"bad,omitempty"`
	Records []record  `json:"records"`

	// safeModeReason is set if the controller was in safe mode when the database was exported.
	safeModeReason string
	// isCurrent means that no controller has run since the export.
	isCurrent bool
}

type record struct {
	Kind string          `json:"kind"`
	Key  string          `json:"key"`
	Rev  uint64          `json:"rev"`
	Data json.RawMessage `json:"data"`
}

// Export writes all readable records as one JSON document and returns a report. A damaged database is
// exported as far as possible.
func Export(ctx context.Context, path string, w io.Writer) (Report, error) {
	in, err := sqlite.Inspect(ctx, path)
	if err != nil {
		return Report{}, err
	}
	bad := problems(in.Bad)
	for _, reason := range append(in.FileDamage, in.Losses...) {
		bad = append(bad, Problem{Reason: reason})
	}
	out := bufio.NewWriter(w)
	err = write(out, in.Snapshot, in.Lease.Epoch, bad, time.Now().UTC())
	if err = errors.Join(err, out.Flush()); err != nil {
		return Report{}, fmt.Errorf("cannot write the export: %w", err)
	}
	return Report{Path: path, OK: len(bad) == 0, Rev: in.Rev, Records: len(in.Records), Unresolved: bad}, nil
}

// Write writes a state from another source as a document that Import accepts. asOf is the time at which the
// state was current.
func Write(w io.Writer, state store.Snapshot, asOf time.Time) error {
	out := bufio.NewWriter(w)
	err := write(out, state, 0, nil, asOf.UTC())
	if err = errors.Join(err, out.Flush()); err != nil {
		return fmt.Errorf("cannot write the export: %w", err)
	}
	return nil
}

// write streams the document by hand, so that record data is preserved byte for byte.
func write(out *bufio.Writer, snap store.Snapshot, epoch uint64, bad []Problem, now time.Time) error {
	head, err := json.Marshal(document{
		Format:     Format,
		Version:    Version,
		Rev:        snap.Rev,
		Epoch:      epoch,
		ExportedAt: now,
		Bad:        bad,
		Records:    []record{},
	})
	if err != nil {
		return err
	}
	if _, err := out.Write(head[:len(head)-len("]}")]); err != nil {
		return err
	}
	for i, r := range snap.Records {
		kind, err1 := json.Marshal(r.Kind)
		key, err2 := json.Marshal(r.Key)
		sep := ","
		if i == 0 {
			sep = ""
		}
		_, err3 := fmt.Fprintf(out, "%s\n{\"kind\":%s,\"key\":%s,\"rev\":%d,\"data\":%s}",
			sep, kind, key, r.Rev, r.Data)
		if err := errors.Join(err1, err2, err3); err != nil {
			return err
		}
	}
	_, err = out.WriteString("\n]}\n")
	return err
}

// ImportResult is the result of Import.
type ImportResult struct {
	Path    string `json:"path"`
	Rev     uint64 `json:"rev"`
	Records int    `json:"records"`
	// Backup is the path of the backup of the previous database, unless that database was empty.
	Backup string `json:"backup,omitempty"`
	// SafeModeReason is set if the controller will start in safe mode.
	SafeModeReason string `json:"safe_mode,omitempty"`
}

// Import replaces the records in the database with the records of a document. A database that is not empty is
// replaced only if force is set, and is backed up first. The entire document is validated before anything is
// written.
func Import(ctx context.Context, path string, r io.Reader, force bool) (ImportResult, error) {
	doc, err := parse(r)
	if err != nil {
		return ImportResult{}, err
	}
	return File(path).importDocument(ctx, doc, force)
}

func (f File) importDocument(ctx context.Context, doc document, force bool) (ImportResult, error) {
	path := string(f)
	d, err := sqlite.Open(ctx, path, slog.New(slog.DiscardHandler))
	if err != nil {
		return ImportResult{}, err
	}
	out, err := replace(ctx, d, path, doc, force)
	return out, closeAfter(d, err)
}

func replace(ctx context.Context, d *sqlite.DB, path string, doc document, force bool) (ImportResult, error) {
	out := ImportResult{Path: path, Records: len(doc.Records)}
	snap, err := d.Load(ctx)
	if err != nil {
		return out, err
	}
	if used := len(snap.Records) + len(snap.Bad); used > 0 {
		if !force {
			return out, notEmptyError(path, snap, doc)
		}
		if out.Backup, err = d.CopyTo(ctx, "before-import"); err != nil {
			return out, fmt.Errorf("cannot back up the database before the import: %w", err)
		}
	}
	records := make([]store.Record, 0, len(doc.Records))
	for _, r := range doc.Records {
		records = append(records, store.Record{Kind: r.Kind, Key: r.Key, Data: r.Data})
	}
	if out.Rev, err = d.Replace(ctx, doc.Rev, doc.Epoch, records); err != nil {
		return out, err
	}
	out.SafeModeReason = staleReason(snap, doc)
	if out.SafeModeReason != "" {
		err = d.RequireConfirmation(ctx, out.SafeModeReason)
	}
	return out, err
}

func notEmptyError(name string, snap store.Snapshot, doc document) error {
	return apierror.New(v1.FailInvalidDbExportFile, "The database %s is not empty.", name).
		Because("It contains %d records at revision %d; %s.",
			len(snap.Records), snap.Rev, describeDifferences(snap.Records, doc)).
		Fix("Use --force to replace them; the database is backed up first.")
}

// staleReason explains why the nodes may have changed since a document was exported. It returns "" only if the
// document is known to be current. The revision of the replaced database cannot prove that: a controller that has
// started on an empty database counts from zero again.
func staleReason(before store.Snapshot, doc document) string {
	origin := fmt.Sprintf("the definitions come from an export of %s UTC, at revision %d",
		doc.ExportedAt.UTC().Format(time.DateTime), doc.Rev)
	switch {
	case doc.isCurrent:
		return doc.safeModeReason
	case before.Rev == 0, doc.Rev > before.Rev:
		return origin + "; the nodes may have been changed since then"
	case doc.Rev == before.Rev:
		// Importing an export over the same revision suggests that the database was itself a stale copy that
		// the nodes no longer followed.
		return origin + ", the same revision as the replaced database; newer definitions may have changed the nodes"
	}
	return fmt.Sprintf("%s, but the database was at revision %d: %s",
		origin, before.Rev, describeDifferences(before.Records, doc))
}

// kindJournal is the kind of the records that every change writes. Comparisons ignore them.
const kindJournal = "journal"

// describeDifferences describes how a document differs from the records of a database.
func describeDifferences(stored []store.Record, doc document) string {
	exported := make(map[[2]string]record, len(doc.Records))
	for _, r := range doc.Records {
		if r.Kind != kindJournal {
			exported[[2]string{r.Kind, r.Key}] = r
		}
	}
	var missing []string
	different := 0
	for _, r := range stored {
		if r.Kind == kindJournal {
			continue
		}
		d, ok := exported[[2]string{r.Kind, r.Key}]
		if !ok {
			missing = append(missing, fmt.Sprintf("%s %q", r.Kind, r.Key))
		} else if !bytes.Equal(d.Data, r.Data) {
			different++
		}
		delete(exported, [2]string{r.Kind, r.Key})
	}
	const maxNamesShown = 10
	names := strings.Join(missing[:min(len(missing), maxNamesShown)], ", ")
	if len(missing) > maxNamesShown {
		names += ", …"
	}
	if names != "" {
		names = " (" + names + ")"
	}
	return fmt.Sprintf("records missing from the export: %d%s; different in the export: %d; "+
		"missing from the database: %d",
		len(missing), names, different, len(exported))
}

// Read returns the state in an export document.
func Read(r io.Reader) (store.Snapshot, error) {
	doc, err := parse(r)
	if err != nil {
		return store.Snapshot{}, err
	}
	out := store.Snapshot{Rev: doc.Rev, Records: make([]store.Record, 0, len(doc.Records))}
	for _, r := range doc.Records {
		out.Records = append(out.Records, store.Record{Kind: r.Kind, Key: r.Key, Rev: r.Rev, Data: r.Data})
	}
	return out, nil
}

// parse reads a document and rejects it unless all of it can be imported.
func parse(r io.Reader) (document, error) {
	var doc document
	dec := json.NewDecoder(r)
	if err := dec.Decode(&doc); err != nil {
		return doc, invalidExport("it is not a complete JSON document: %v", err)
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return doc, invalidExport("unexpected data follows the document")
	}
	if doc.Format != Format {
		return doc, invalidExport("field format is %q, expected %q", doc.Format, Format)
	}
	if doc.Version < 1 || doc.Version > Version {
		return doc, invalidExport("field version is %d; this version supports 1 to %d", doc.Version, Version)
	}
	seen := make(map[[2]string]bool, len(doc.Records))
	for i, r := range doc.Records {
		id := [2]string{r.Kind, r.Key}
		err := store.CheckChange(store.Change{Kind: r.Kind, Key: r.Key, Data: r.Data})
		switch {
		case err != nil:
			return doc, invalidExport("record %d: %v", i, err)
		case r.Data == nil:
			return doc, invalidExport("record %d (%s %q) has no data", i, r.Kind, r.Key)
		case seen[id]:
			return doc, invalidExport("record %d: %s %q is a duplicate", i, r.Kind, r.Key)
		}
		seen[id] = true
		if r.Kind == store.KindSafeMode {
			doc.safeModeReason = decodeSafeModeReason(r.Data)
		}
	}
	if i := slices.IndexFunc(doc.Bad, Problem.requiresSafeMode); i >= 0 {
		doc.safeModeReason = doc.Bad[i].Reason
	}
	doc.Records = slices.DeleteFunc(doc.Records, func(r record) bool { return r.Kind == store.KindSafeMode })
	return doc, nil
}

func invalidExport(format string, args ...any) error {
	return apierror.New(v1.FailInvalidDbExportFile, "The file cannot be imported; nothing was changed.").
		Because(format, args...).
		Fix("Use a complete, unmodified file written by 'holdfast-controller db export'.")
}
