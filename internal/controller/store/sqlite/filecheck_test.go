package sqlite

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// openWithRecord opens a database, acquires the lease and writes one record.
func openWithRecord(t *testing.T, path string) (*DB, store.Lease) {
	t.Helper()
	d, err := Open(t.Context(), path, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = d.Close() })
	lease, err := d.Lead(t.Context(), "a", time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	snap, err := d.Load(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := d.Apply(t.Context(), lease, snap.Rev, []store.Change{{
		Kind: "node",
		Key:  "alpha",
		Data: []byte(`{}`),
	}}); err != nil {
		t.Fatal(err)
	}
	return d, lease
}

// TestUnlinkedFileIsDetected checks that a deleted or replaced database file is no longer written to, and
// that its content is saved.
func TestUnlinkedFileIsDetected(t *testing.T) {
	for name, damage := range map[string]func(path string) error{
		"removed": os.Remove,
		"replaced": func(path string) error {
			return errors.Join(os.Remove(path), os.WriteFile(path, []byte("another"), 0o600))
		},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "a.db")
			d, lease := openWithRecord(t, path)
			if err := damage(path); err != nil {
				t.Fatal(err)
			}
			_, err := d.Apply(t.Context(), lease, 1, []store.Change{{Kind: "node", Key: "bravo", Data: []byte(`{}`)}})
			f, ok := apierror.As(err)
			if !ok || !strings.Contains(f.Correction, ".rescued-") {
				t.Fatalf("%v", err)
			}
			if _, err := d.Lead(t.Context(), "a", time.Now(), time.Hour); err == nil {
				t.Error("the lease was renewed in an unlinked file")
			}
			saved := labeledFiles(path, "rescued")
			if len(saved) != 1 {
				t.Fatalf("rescued copies = %v, want one", saved)
			}
			in, err := Inspect(t.Context(), saved[0])
			if err != nil || len(in.Records) != 1 {
				t.Errorf("the copy has %d records, %v", len(in.Records), err)
			}
		})
	}
}

func TestTruncatedFileIsDetected(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a.db")
	d, lease := openWithRecord(t, path)
	if err := os.Truncate(path, pageSize); err != nil {
		t.Fatal(err)
	}
	if _, err := d.Apply(t.Context(), lease, 1, []store.Change{{
		Kind: "node",
		Key:  "bravo",
		Data: []byte(`{}`),
	}}); err == nil || !strings.Contains(err.Error(), "truncated") {
		t.Errorf("%v", err)
	}
}

// TestMissingFileIsReported checks that the loss is reported when an empty database is created in place of a
// missing file.
func TestMissingFileIsReported(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a.db")
	d, _ := openWithRecord(t, path)
	if err := errors.Join(d.Close(), removeDB(path)); err != nil {
		t.Fatal(err)
	}
	reopened, err := Open(t.Context(), path, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer reopened.Close()
	snap, err := reopened.Load(t.Context())
	if err != nil || len(snap.Bad) != 1 || !snap.Bad[0].DataLost {
		t.Errorf("%+v, %v", snap.Bad, err)
	}
}

// TestCheckpointAfterFailedWrite checks that the log is checkpointed after a failed write, so that no later
// commit follows a hole.
func TestCheckpointAfterFailedWrite(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a.db")
	d, lease := openWithRecord(t, path)
	// Simulate a commit whose sync failed.
	if err := d.conn.close(); err != nil {
		t.Fatal(err)
	}
	d.conn, d.needsCheckpoint = nil, true
	if _, err := d.Apply(t.Context(), lease, 1, []store.Change{{
		Kind: "node",
		Key:  "bravo",
		Data: []byte(`{}`),
	}}); err != nil || d.needsCheckpoint {
		t.Errorf("%v, needsCheckpoint %v", err, d.needsCheckpoint)
	}
}
