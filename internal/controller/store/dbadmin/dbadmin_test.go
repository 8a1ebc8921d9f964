package dbadmin_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/dbadmin"
	"github.com/holdfast-storage/holdfast/internal/controller/store/pitr"
	"github.com/holdfast-storage/holdfast/internal/controller/store/sqlite"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/test/tools"
)

func open(t *testing.T, path string) *sqlite.DB {
	t.Helper()
	d, err := sqlite.Open(t.Context(), path, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatalf("open: %v", err)
	}
	t.Cleanup(func() { _ = d.Close() })
	return d
}

// openFilled creates a database with n records at revision 1 and leaves it open.
func openFilled(t *testing.T, path string, n int) *sqlite.DB {
	t.Helper()
	d := open(t, path)
	l, err := d.Lead(t.Context(), "controller-1", time.Now(), time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	var cs []store.Change
	for i := range n {
		cs = append(cs, store.Change{
			Kind: "node",
			Key:  fmt.Sprintf("é<%d>", i),
			Data: fmt.Appendf(nil, `{ "n": %d }`, i),
		})
	}
	if _, err := d.Apply(t.Context(), l, 0, cs); err != nil {
		t.Fatal(err)
	}
	return d
}

func load(t *testing.T, path string) store.Snapshot {
	t.Helper()
	d := open(t, path)
	snap, err := d.Load(t.Context())
	if err = errors.Join(err, d.Close()); err != nil {
		t.Fatal(err)
	}
	return snap
}

func TestCheckWhileControllerRuns(t *testing.T) {
	path := filepath.Join(t.TempDir(), "holdfast.db")
	openFilled(t, path, 20)
	r, err := dbadmin.Check(t.Context(), path)
	if err != nil {
		t.Fatal(err)
	}
	countsMatch := r.Records == 20 && r.Rev == 1 && r.Kinds["node"] == 20
	if !r.OK || !countsMatch || r.Holder != "controller-1" {
		t.Errorf("report is %+v", r)
	}
	if want := fmt.Sprintf("Process %d (", os.Getpid()); !strings.HasPrefix(r.InUseBy, want) {
		t.Errorf("in use by %q, want %q", r.InUseBy, want)
	}
	var text bytes.Buffer
	if err := r.WriteText(&text); err != nil || !strings.Contains(text.String(), "intact and complete") {
		t.Errorf("text (%v):\n%s", err, &text)
	}
	if _, err := json.Marshal(r); err != nil {
		t.Error(err)
	}
}

func TestRepairAndImportFailWhileControllerRuns(t *testing.T) {
	path := filepath.Join(t.TempDir(), "holdfast.db")
	d := openFilled(t, path, 3)
	var doc bytes.Buffer
	if _, err := dbadmin.Export(t.Context(), path, &doc); err != nil {
		t.Fatal(err)
	}
	_, err1 := dbadmin.Repair(t.Context(), path)
	_, err2 := dbadmin.Import(t.Context(), path, &doc, true)
	for _, err := range []error{err1, err2} {
		f, ok := apierror.As(err)
		if !ok || !errors.Is(err, store.ErrLeaseHeld) || !strings.Contains(f.Cause, fmt.Sprint(os.Getpid())) {
			t.Errorf("got %v, want an error that names the holder", err)
		}
	}
	if snap, err := d.Load(t.Context()); err != nil || len(snap.Records) != 3 {
		t.Errorf("%d records (%v), want 3", len(snap.Records), err)
	}
}

func TestExportImport(t *testing.T) {
	from, to := filepath.Join(t.TempDir(), "a.db"), filepath.Join(t.TempDir(), "b.db")
	openFilled(t, from, 10)
	var doc bytes.Buffer
	if r, err := dbadmin.Export(t.Context(), from, &doc); err != nil || !r.OK || r.Records != 10 {
		t.Fatalf("export: %+v, %v", r, err)
	}
	text := doc.Bytes()
	result, err := dbadmin.Import(t.Context(), to, bytes.NewReader(text), false)
	if err != nil || result.Records != 10 || result.Backup != "" {
		t.Fatalf("import: %+v, %v", result, err)
	}
	got := load(t, to)
	for i, r := range got.Records {
		if string(r.Data) != fmt.Sprintf(`{ "n": %d }`, i) || r.Rev != got.Rev || got.Rev <= 1 {
			t.Errorf("record %q is %s at %d of %d", r.Key, r.Data, r.Rev, got.Rev)
		}
	}
	if _, err := dbadmin.Import(t.Context(), to, bytes.NewReader(text), false); err == nil ||
		load(t, to).Rev != got.Rev {
		t.Errorf("a database with records was replaced without force: %v", err)
	}
	result, err = dbadmin.Import(t.Context(), to, bytes.NewReader(text), true)
	if err != nil || result.Rev <= got.Rev {
		t.Fatalf("forced import: %+v, %v", result, err)
	}
	if diff := cmp.Diff(got, load(t, result.Backup)); diff != "" {
		t.Errorf("backup from before the import (-want +got):\n%s", diff)
	}
}

// TestImportStartsNewEpoch covers a database that is moved to another host. The satellites have seen the old
// database's epoch and reject a lower one.
func TestImportStartsNewEpoch(t *testing.T) {
	dir := t.TempDir()
	from, to := filepath.Join(dir, "from.db"), filepath.Join(dir, "to.db")
	d := openFilled(t, from, 3)
	previous, err := d.Lead(t.Context(), "controller-1", time.Now(), time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		var doc bytes.Buffer
		if _, err := dbadmin.Export(t.Context(), from, &doc); err != nil {
			t.Fatal(err)
		}
		if _, err := dbadmin.Import(t.Context(), to, &doc, true); err != nil {
			t.Fatal(err)
		}
		next := open(t, to)
		lease, err := next.Lead(t.Context(), "controller-2", time.Now(), time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		if lease.Epoch <= previous.Epoch {
			t.Fatalf("the new controller has epoch %d, the previous one had %d", lease.Epoch, previous.Epoch)
		}
		if err := errors.Join(next.Resign(t.Context(), lease), next.Close()); err != nil {
			t.Fatal(err)
		}
		previous, from, to = lease, to, filepath.Join(dir, "again.db")
	}
}

func TestImportRejectsInvalidDocument(t *testing.T) {
	rec := `{"kind":"k","key":"a","rev":1,"data":1}`
	head := `{"format":"holdfast-database","version":1,"rev":1,"records":[`
	for name, doc := range map[string]string{
		"empty":            ``,
		"truncated":        head + rec,
		"trailing":         head + rec + `]} {}`,
		"other format":     `{"format":"x","version":1,"records":[]}`,
		"newer version":    `{"format":"holdfast-database","version":99,"records":[]}`,
		"duplicate record": head + rec + "," + rec + `]}`,
		"no key":           head + `{"kind":"k","data":1}]}`,
		"no data":          head + `{"kind":"k","key":"a"}]}`,
	} {
		path := filepath.Join(t.TempDir(), "holdfast.db")
		_, err := dbadmin.Import(t.Context(), path, strings.NewReader(doc), true)
		if f, ok := apierror.As(err); !ok || f.Cause == "" || f.Correction == "" {
			t.Errorf("%s: got %v, want an error with cause and correction", name, err)
		}
		if _, err := os.Stat(path); err == nil {
			t.Errorf("%s: a database was created", name)
		}
	}
}

// backUpAndAddRecord writes an automatic backup, then adds a record that exists only in the change log.
func backUpAndAddRecord(t *testing.T, path string) {
	t.Helper()
	dir := filepath.Dir(path)
	export := func(w io.Writer) error { _, err := dbadmin.Export(t.Context(), path, w); return err }
	if _, err := pitr.Directory(dir).Write(t.Context(), time.Now().Add(-time.Hour), export); err != nil {
		t.Fatal(err)
	}
	log := &pitr.ChangeLog{Dir: dir, Log: slog.New(slog.DiscardHandler)}
	log.Append(2, time.Now(), []store.Change{{Kind: "node", Key: "late", Data: []byte(`{}`)}})
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	log.Run(ctx) // writes the pending changes before it returns
}

func TestCheckExportAndRepairDamagedFile(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	path := filepath.Join(t.TempDir(), "holdfast.db")
	if err := openFilled(t, path, 500).Close(); err != nil {
		t.Fatal(err)
	}
	backUpAndAddRecord(t, path)
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	clear(b[:100])
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
	r, err := dbadmin.Check(t.Context(), path)
	if err != nil || r.OK || len(r.Damage) == 0 {
		t.Fatalf("check: %+v, %v", r, err)
	}
	var doc bytes.Buffer
	if r, err := dbadmin.Export(t.Context(), path, &doc); err != nil || r.OK {
		t.Errorf("the export of a damaged database must report the damage: %+v, %v", r, err)
	}
	if after, err := os.ReadFile(path); err != nil || !bytes.Equal(after, b) {
		t.Error("check or export changed the file")
	}
	result, err := dbadmin.Repair(t.Context(), path)
	if err != nil || len(result.Done) == 0 {
		t.Fatalf("repair: %+v, %v", result, err)
	}
	r, err = dbadmin.Check(t.Context(), path)
	if len(result.SafeMode) != 1 || !strings.Contains(result.SafeMode[0].Reason, "change log, at revision 2") {
		t.Errorf("a restored database must start in safe mode: %+v", result)
	}
	if err != nil || r.Records != 501 || len(r.DamagedFiles) != 1 {
		t.Errorf("check after repair: %+v, %v", r, err)
	}
	if second, err := dbadmin.Repair(t.Context(), path); err != nil || len(second.Done)+len(second.Acknowledged) > 0 {
		t.Errorf("second repair: %+v, %v", second, err)
	}
}

func TestNoDatabase(t *testing.T) {
	path := filepath.Join(t.TempDir(), "none.db")
	_, err1 := dbadmin.Check(t.Context(), path)
	_, err2 := dbadmin.Repair(t.Context(), path)
	for _, err := range []error{err1, err2} {
		if _, ok := apierror.As(err); !ok {
			t.Errorf("got %v, want an API error", err)
		}
	}
	if _, err := os.Stat(path); err == nil {
		t.Error("a database was created")
	}
}
