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

// led opens a database with one record.
func led(t *testing.T, path string) (*DB, store.Lease) {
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
	if _, err := d.Apply(t.Context(), lease, snap.Rev, []store.Change{{Kind: "node", Key: "alpha", Data: []byte(`{}`)}}); err != nil {
		t.Fatal(err)
	}
	return d, lease
}

// TestLostFileIsNoticed: nothing is written into a file that a restart would not find, and
// what it holds is saved.
func TestLostFileIsNoticed(t *testing.T) {
	for what, harm := range map[string]func(path string) error{
		"removed": os.Remove,
		"replaced": func(path string) error {
			return errors.Join(os.Remove(path), os.WriteFile(path, []byte("another"), 0o600))
		},
	} {
		t.Run(what, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "a.db")
			d, lease := led(t, path)
			if err := harm(path); err != nil {
				t.Fatal(err)
			}
			_, err := d.Apply(t.Context(), lease, 1, []store.Change{{Kind: "node", Key: "bravo", Data: []byte(`{}`)}})
			f, ok := apierror.As(err)
			if !ok || !strings.Contains(f.Correction, ".rescued-") {
				t.Fatalf("%v", err)
			}
			if _, err := d.Lead(t.Context(), "a", time.Now(), time.Hour); err == nil {
				t.Error("the lease was renewed in a file that is gone")
			}
			saved := siblings(path, "rescued")
			if len(saved) != 1 {
				t.Fatalf("copies: %v", saved)
			}
			in, err := Inspect(t.Context(), saved[0])
			if err != nil || len(in.Records) != 1 {
				t.Errorf("the copy has %d records, %v", len(in.Records), err)
			}
		})
	}
}

func TestCutFileIsNoticed(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a.db")
	d, lease := led(t, path)
	if err := os.Truncate(path, pageSize); err != nil {
		t.Fatal(err)
	}
	if _, err := d.Apply(t.Context(), lease, 1, []store.Change{{Kind: "node", Key: "bravo", Data: []byte(`{}`)}}); err == nil || !strings.Contains(err.Error(), "cut") {
		t.Errorf("%v", err)
	}
}

// TestLostDefinitionsAreTold: an empty database in place of a lost one is no clean start.
func TestLostDefinitionsAreTold(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a.db")
	d, _ := led(t, path)
	if err := errors.Join(d.Close(), removeDB(path)); err != nil {
		t.Fatal(err)
	}
	again, err := Open(t.Context(), path, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer again.Close()
	snap, err := again.Load(t.Context())
	if err != nil || len(snap.Bad) != 1 || !snap.Bad[0].Lost {
		t.Errorf("%+v, %v", snap.Bad, err)
	}
}

// TestLogIsCarriedOverAfterAFailedWrite: no later change lies behind a hole in the log.
func TestLogIsCarriedOverAfterAFailedWrite(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a.db")
	d, lease := led(t, path)
	// As after a commit whose flush has failed.
	if err := d.conn.close(); err != nil {
		t.Fatal(err)
	}
	d.conn, d.doubt = nil, true
	if _, err := d.Apply(t.Context(), lease, 1, []store.Change{{Kind: "node", Key: "bravo", Data: []byte(`{}`)}}); err != nil || d.doubt {
		t.Errorf("%v, doubt %v", err, d.doubt)
	}
}
