package dbadmin_test

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/dbadmin"
	"github.com/holdfast-storage/holdfast/internal/controller/store/mem"
)

// TestConvert moves a cluster from a file to a server and back.
func TestConvert(t *testing.T) {
	file := filepath.Join(t.TempDir(), "old.db")
	if err := openFilled(t, file, 3).Close(); err != nil {
		t.Fatal(err)
	}
	content := load(t, file).Records
	var first, second bytes.Buffer
	before, err := dbadmin.File(file).Export(t.Context(), &first)
	if err != nil {
		t.Fatal(err)
	}
	server := dbadmin.Server{Name: "server", Store: mem.New(), BackupDir: t.TempDir(), PreviousFile: file}
	in, err := server.Import(t.Context(), &first, false)
	clean := in.SafeModeReason == "" && in.Backup == ""
	if err != nil || !clean || in.Rev <= before.Rev {
		t.Fatalf("Import = %+v, %v", in, err)
	}
	r, err := server.Check(t.Context())
	complete := r.OK && r.Records == 3
	// The satellites may have seen many leaders since the export.
	leaseReleased := r.Epoch > 1000 && r.Holder == ""
	if err != nil || !complete || !leaseReleased {
		t.Errorf("Check = %+v, %v", r, err)
	}
	if _, err := server.Export(t.Context(), &second); err != nil {
		t.Fatal(err)
	}
	other := filepath.Join(t.TempDir(), "new.db")
	if _, err := dbadmin.File(other).Import(t.Context(), &second, false); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(content, load(t, other).Records, cmpopts.IgnoreFields(store.Record{}, "Rev")); diff != "" {
		t.Errorf("after two conversions (-before +after):\n%s", diff)
	}
}

// TestOldExportCausesSafeMode checks that importing an old export does not undo later changes on the nodes
// until an operator confirms it.
func TestOldExportCausesSafeMode(t *testing.T) {
	file := filepath.Join(t.TempDir(), "old.db")
	if err := openFilled(t, file, 3).Close(); err != nil {
		t.Fatal(err)
	}
	var text bytes.Buffer
	if _, err := dbadmin.File(file).Export(t.Context(), &text); err != nil {
		t.Fatal(err)
	}
	server := dbadmin.Server{Name: "server", Store: mem.New(), BackupDir: t.TempDir()}
	if in, err := server.Import(t.Context(), bytes.NewReader(text.Bytes()), false); err != nil ||
		in.SafeModeReason == "" {
		t.Fatalf("Import = %+v, %v", in, err)
	}
	if r, err := server.Check(t.Context()); err != nil || r.OK {
		t.Errorf("Check = %+v, %v", r, err)
	}
	if _, err := server.Import(t.Context(), bytes.NewReader(text.Bytes()), false); err == nil ||
		!strings.Contains(err.Error(), "not empty") {
		t.Errorf("import into a non-empty database: %v", err)
	}
	if in, err := server.Import(t.Context(), bytes.NewReader(text.Bytes()), true); err != nil || in.Backup == "" {
		t.Errorf("Import = %+v, %v", in, err)
	}
	for _, db := range []dbadmin.Database{server, importIntoNewFile(t, text.String())} {
		if out, err := db.Repair(t.Context()); err != nil || len(out.Acknowledged) > 0 || len(out.SafeMode) != 1 {
			t.Errorf("Repair = %+v, %v", out, err)
		}
		var output strings.Builder
		r, err := db.Check(t.Context())
		if err == nil {
			err = r.WriteText(&output)
		}
		if err != nil || r.OK || !strings.Contains(output.String(), "controller compare") {
			t.Errorf("Check = %+v, %v", r, err)
		}
	}
}

// TestImportOverYoungerDatabaseCausesSafeMode covers the usual disaster: the database is lost, and a controller has
// written a few revisions to a new one before the backup is imported.
func TestImportOverYoungerDatabaseCausesSafeMode(t *testing.T) {
	exportAt := func(rev uint64) *bytes.Buffer {
		var text bytes.Buffer
		if err := dbadmin.Write(&text, store.Snapshot{Rev: rev}, time.Now()); err != nil {
			t.Fatal(err)
		}
		return &text
	}
	for _, db := range []dbadmin.Database{
		dbadmin.File(filepath.Join(t.TempDir(), "new.db")),
		dbadmin.Server{Name: "server", Store: mem.New(), BackupDir: t.TempDir()},
	} {
		for _, rev := range []uint64{2, 500} {
			if in, err := db.Import(t.Context(), exportAt(rev), true); err != nil || in.SafeModeReason == "" {
				t.Errorf("%T: import of revision %d = %+v, %v; want safe mode", db, rev, in, err)
			}
		}
	}
}

// importIntoNewFile imports an old export into a new SQLite file.
func importIntoNewFile(t *testing.T, text string) dbadmin.File {
	t.Helper()
	f := dbadmin.File(filepath.Join(t.TempDir(), "new.db"))
	if in, err := f.Import(t.Context(), strings.NewReader(text), false); err != nil || in.SafeModeReason == "" {
		t.Fatalf("Import = %+v, %v", in, err)
	}
	return f
}

func TestServerInUse(t *testing.T) {
	st := mem.New()
	if _, err := st.Lead(t.Context(), "controller", time.Now(), time.Minute); err != nil {
		t.Fatal(err)
	}
	var text bytes.Buffer
	if _, err := (dbadmin.Server{Name: "empty", Store: mem.New()}).Export(t.Context(), &text); err != nil {
		t.Fatal(err)
	}
	importInto := func(s dbadmin.Server) error {
		_, err := s.Import(t.Context(), bytes.NewReader(text.Bytes()), true)
		return err
	}
	if err := importInto(dbadmin.Server{
		Name:      "server",
		Store:     st,
		BackupDir: t.TempDir(),
	}); err == nil || !strings.Contains(err.Error(), "in use") {
		t.Errorf("got %v", err)
	}
	if err := importInto(dbadmin.Server{
		Name:          "server",
		Store:         st,
		BackupDir:     t.TempDir(),
		PreemptLeader: true,
	}); err != nil {
		t.Errorf("import with PreemptLeader: %v", err)
	}
	if l, _, err := st.Leader(t.Context()); err != nil || l.Holder != "" {
		t.Errorf("the lease is still held by %q, %v", l.Holder, err)
	}
}
