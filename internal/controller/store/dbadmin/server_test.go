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

// TestConvert takes a cluster from a file to a server and back.
func TestConvert(t *testing.T) {
	file := filepath.Join(t.TempDir(), "old.db")
	if err := filled(t, file, 3).Close(); err != nil {
		t.Fatal(err)
	}
	content := load(t, file).Records
	var first, back bytes.Buffer
	before, err := dbadmin.File(file).Export(t.Context(), &first)
	if err != nil {
		t.Fatal(err)
	}
	server := dbadmin.Server{Name: "server", Store: mem.New(), Copies: t.TempDir(), Former: file}
	in, err := server.Import(t.Context(), &first, false)
	if err != nil || in.HeldBack != "" || in.Copy != "" || in.Rev <= before.Rev {
		t.Fatalf("imported %+v, %v", in, err)
	}
	r, err := server.Check(t.Context())
	if err != nil || !r.OK || r.Records != 3 || r.Epoch <= 1 || r.Holder != "" {
		t.Errorf("checked %+v, %v", r, err)
	}
	if _, err := server.Export(t.Context(), &back); err != nil {
		t.Fatal(err)
	}
	other := filepath.Join(t.TempDir(), "new.db")
	if _, err := dbadmin.File(other).Import(t.Context(), &back, false); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(content, load(t, other).Records, cmpopts.IgnoreFields(store.Record{}, "Rev")); diff != "" {
		t.Errorf("after two conversions (-before +after):\n%s", diff)
	}
}

// TestOldExportHoldsOrdersBack: what nodes were told since an export is not undone before
// somebody agrees.
func TestOldExportHoldsOrdersBack(t *testing.T) {
	file := filepath.Join(t.TempDir(), "old.db")
	if err := filled(t, file, 3).Close(); err != nil {
		t.Fatal(err)
	}
	var text bytes.Buffer
	if _, err := dbadmin.File(file).Export(t.Context(), &text); err != nil {
		t.Fatal(err)
	}
	server := dbadmin.Server{Name: "server", Store: mem.New(), Copies: t.TempDir()}
	if in, err := server.Import(t.Context(), bytes.NewReader(text.Bytes()), false); err != nil || in.HeldBack == "" {
		t.Fatalf("imported %+v, %v", in, err)
	}
	if r, err := server.Check(t.Context()); err != nil || r.OK {
		t.Errorf("checked %+v, %v", r, err)
	}
	if _, err := server.Import(t.Context(), bytes.NewReader(text.Bytes()), false); err == nil || !strings.Contains(err.Error(), "not empty") {
		t.Errorf("import into a database in use: %v", err)
	}
	if in, err := server.Import(t.Context(), bytes.NewReader(text.Bytes()), true); err != nil || in.Copy == "" {
		t.Errorf("imported %+v, %v", in, err)
	}
	for _, place := range []dbadmin.Place{server, imported(t, text.String())} {
		if out, err := place.Repair(t.Context()); err != nil || len(out.Acknowledged) > 0 || len(out.HeldBack) != 1 {
			t.Errorf("repaired %+v, %v", out, err)
		}
		var said strings.Builder
		if r, err := place.Check(t.Context()); err != nil || r.OK || r.WriteText(&said) != nil || !strings.Contains(said.String(), "controller compare") {
			t.Errorf("checked %+v, %v", r, err)
		}
	}
}

// imported is a new file with the content of an old export.
func imported(t *testing.T, text string) dbadmin.File {
	t.Helper()
	f := dbadmin.File(filepath.Join(t.TempDir(), "new.db"))
	if in, err := f.Import(t.Context(), strings.NewReader(text), false); err != nil || in.HeldBack == "" {
		t.Fatalf("imported %+v, %v", in, err)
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
	put := func(s dbadmin.Server) error {
		_, err := s.Import(t.Context(), bytes.NewReader(text.Bytes()), true)
		return err
	}
	if err := put(dbadmin.Server{Name: "server", Store: st, Copies: t.TempDir()}); err == nil || !strings.Contains(err.Error(), "in use") {
		t.Errorf("got %v", err)
	}
	if err := put(dbadmin.Server{Name: "server", Store: st, Copies: t.TempDir(), Displace: true}); err != nil {
		t.Errorf("with leave to displace the controller: %v", err)
	}
	if l, _, err := st.Leader(t.Context()); err != nil || l.Holder != "" {
		t.Errorf("the lease is left to %q, %v", l.Holder, err)
	}
}
