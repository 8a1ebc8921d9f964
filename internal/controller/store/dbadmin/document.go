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

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/sqlite"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// Format and Version name the exported document.
const (
	Format  = "holdfast-database"
	Version = 1
)

// document is the exported form. It holds all secrets that the database holds.
type document struct {
	Format     string    `json:"format"`
	Version    int       `json:"version"`
	Rev        uint64    `json:"rev"`
	Epoch      uint64    `json:"lease_epoch"`
	ExportedAt time.Time `json:"exported_at"`
	// Bad is what could not be exported.
	Bad     []Problem `json:"bad,omitempty"`
	Records []record  `json:"records"`

	// heldBack is why nodes got no orders by the definitions when they were exported.
	heldBack string
	// final tells that no controller has run since the export.
	final bool
}

type record struct {
	Kind string          `json:"kind"`
	Key  string          `json:"key"`
	Rev  uint64          `json:"rev"`
	Data json.RawMessage `json:"data"`
}

// Export writes all readable records as one JSON document, and answers the report
// of what it has read: a damaged database is exported as far as it goes.
func Export(ctx context.Context, path string, w io.Writer) (Report, error) {
	in, err := sqlite.Inspect(ctx, path)
	if err != nil {
		return Report{}, err
	}
	bad := problems(in.Bad)
	for _, why := range append(in.Broken, in.Losses...) {
		bad = append(bad, Problem{Why: why})
	}
	out := bufio.NewWriter(w)
	err = write(out, in.Snapshot, in.Lease.Epoch, bad, time.Now().UTC())
	if err = errors.Join(err, out.Flush()); err != nil {
		return Report{}, fmt.Errorf("write export: %w", err)
	}
	return Report{Path: path, OK: len(bad) == 0, Rev: in.Rev, Records: len(in.Records), Unsolved: bad}, nil
}

// Write writes a state that comes from elsewhere as a document that Import takes. from is when it
// was so.
func Write(w io.Writer, state store.Snapshot, from time.Time) error {
	out := bufio.NewWriter(w)
	err := write(out, state, 0, nil, from.UTC())
	if err = errors.Join(err, out.Flush()); err != nil {
		return fmt.Errorf("write export: %w", err)
	}
	return nil
}

// write streams the document, so that data stays byte for byte what it is.
func write(out *bufio.Writer, snap store.Snapshot, epoch uint64, bad []Problem, now time.Time) error {
	head, err := json.Marshal(document{Format: Format, Version: Version, Rev: snap.Rev, Epoch: epoch, ExportedAt: now, Bad: bad, Records: []record{}})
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
		_, err3 := fmt.Fprintf(out, "%s\n{\"kind\":%s,\"key\":%s,\"rev\":%d,\"data\":%s}", sep, kind, key, r.Rev, r.Data)
		if err := errors.Join(err1, err2, err3); err != nil {
			return err
		}
	}
	_, err = out.WriteString("\n]}\n")
	return err
}

// Imported is what Import has done.
type Imported struct {
	Path    string `json:"path"`
	Rev     uint64 `json:"rev"`
	Records int    `json:"records"`
	// Copy is the database as it was before, if it was not empty.
	Copy string `json:"backup,omitempty"`
	// HeldBack says why the controller will give no orders until somebody agrees.
	HeldBack string `json:"safe_mode,omitempty"`
}

// Import puts the records of a document in place of those in the database. A
// database with records is only replaced with force, after it has been copied.
// The whole document is checked before anything is written.
func Import(ctx context.Context, path string, r io.Reader, force bool) (Imported, error) {
	doc, err := parse(r)
	if err != nil {
		return Imported{}, err
	}
	return File(path).put(ctx, doc, force)
}

func (f File) put(ctx context.Context, doc document, force bool) (Imported, error) {
	path := string(f)
	d, err := sqlite.Open(ctx, path, slog.New(slog.DiscardHandler))
	if err != nil {
		return Imported{}, err
	}
	out, err := replace(ctx, d, path, doc, force)
	return out, closing(d, err)
}

func replace(ctx context.Context, d *sqlite.DB, path string, doc document, force bool) (Imported, error) {
	out := Imported{Path: path, Records: len(doc.Records)}
	snap, err := d.Load(ctx)
	if err != nil {
		return out, err
	}
	if used := len(snap.Records) + len(snap.Bad); used > 0 {
		if !force {
			return out, notEmpty(path, snap, doc)
		}
		if out.Copy, err = d.CopyTo(ctx, "before-import"); err != nil {
			return out, fmt.Errorf("copy database before import: %w", err)
		}
	}
	records := make([]store.Record, 0, len(doc.Records))
	for _, r := range doc.Records {
		records = append(records, store.Record{Kind: r.Kind, Key: r.Key, Data: r.Data})
	}
	if out.Rev, err = d.Replace(ctx, doc.Rev, doc.Epoch, records); err != nil {
		return out, err
	}
	if out.HeldBack = outdated(snap, doc); out.HeldBack != "" {
		err = d.HoldBack(ctx, out.HeldBack)
	}
	return out, err
}

func notEmpty(name string, snap store.Snapshot, doc document) error {
	return apierror.New(v1.FailInvalidDbExportFile, "The database %s is not empty.", name).
		Because("It holds %d records at revision %d; %s.", len(snap.Records), snap.Rev, compare(snap.Records, doc)).
		Fix("Use --force to replace them; the database is copied first.")
}

// outdated says why nodes may have changed since a document was written; empty if the
// database that it replaces knows of no change.
func outdated(before store.Snapshot, doc document) string {
	of := fmt.Sprintf("the definitions are those of an export of %s UTC, at revision %d", doc.ExportedAt.UTC().Format(time.DateTime), doc.Rev)
	switch {
	case doc.final:
	case before.Rev == 0:
		return of + "; it is not known what was changed on the nodes since"
	case doc.Rev == before.Rev:
		// What is put back over itself is a copy that nodes did not obey any more.
		return of + ", which is what was there; nodes may have been changed by newer ones"
	case doc.Rev < before.Rev:
		return fmt.Sprintf("%s, although revision %d was written: %s", of, before.Rev, compare(before.Records, doc))
	}
	return doc.heldBack
}

// diary is the kind of records that every change writes, which tell nothing in a comparison.
const diary = "journal"

// compare says in what a document differs from the records of a database.
func compare(have []store.Record, doc document) string {
	in := make(map[[2]string]record, len(doc.Records))
	for _, r := range doc.Records {
		if r.Kind != diary {
			in[[2]string{r.Kind, r.Key}] = r
		}
	}
	var lacks []string
	other := 0
	for _, r := range have {
		if r.Kind == diary {
			continue
		}
		d, ok := in[[2]string{r.Kind, r.Key}]
		if !ok {
			lacks = append(lacks, fmt.Sprintf("%s %q", r.Kind, r.Key))
		} else if !bytes.Equal(d.Data, r.Data) {
			other++
		}
		delete(in, [2]string{r.Kind, r.Key})
	}
	const shown = 10
	names := strings.Join(lacks[:min(len(lacks), shown)], ", ")
	if len(lacks) > shown {
		names += ", …"
	}
	if names != "" {
		names = " (" + names + ")"
	}
	return fmt.Sprintf("records that the export lacks: %d%s; that it has in another version: %d; that the database lacks: %d",
		len(lacks), names, other, len(in))
}

// Read reads the state that an exported document holds.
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

// parse reads a document and refuses one that cannot be imported as a whole.
func parse(r io.Reader) (document, error) {
	var doc document
	dec := json.NewDecoder(r)
	if err := dec.Decode(&doc); err != nil {
		return doc, refuse("it is not a complete JSON document: %v", err)
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return doc, refuse("something follows after the document")
	}
	if doc.Format != Format {
		return doc, refuse("field format is %q, not %q", doc.Format, Format)
	}
	if doc.Version < 1 || doc.Version > Version {
		return doc, refuse("field version is %d; this program knows versions 1 to %d", doc.Version, Version)
	}
	seen := make(map[[2]string]bool, len(doc.Records))
	for i, r := range doc.Records {
		at := [2]string{r.Kind, r.Key}
		err := store.CheckChange(store.Change{Kind: r.Kind, Key: r.Key, Data: r.Data})
		switch {
		case err != nil:
			return doc, refuse("record %d: %v", i, err)
		case r.Data == nil:
			return doc, refuse("record %d (%s %q) has no data", i, r.Kind, r.Key)
		case seen[at]:
			return doc, refuse("record %d: %s %q is there twice", i, r.Kind, r.Key)
		}
		seen[at] = true
		if r.Kind == store.KindHeldBack {
			doc.heldBack = reason(r.Data)
		}
	}
	if i := slices.IndexFunc(doc.Bad, Problem.holdsBack); i >= 0 {
		doc.heldBack = doc.Bad[i].Why
	}
	doc.Records = slices.DeleteFunc(doc.Records, func(r record) bool { return r.Kind == store.KindHeldBack })
	return doc, nil
}

func refuse(format string, args ...any) error {
	return apierror.New(v1.FailInvalidDbExportFile, "The file cannot be imported; nothing was changed.").
		Because(format, args...).
		Fix("Use a file written by 'holdfast-controller db export', unchanged and complete.")
}
