package crd

import (
	"bytes"
	"compress/gzip"
	"crypto/rand"
	"io"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store/storetest"
)

// backupContent concatenates the parts of all backups, as the kubectl command in the user guide does.
func backupContent(s *fakeServer) ([]byte, error) {
	var packed bytes.Buffer
	for _, name := range slices.Sorted(maps.Keys(s.objects)) {
		if o := s.objects[name]; o.Metadata.Labels[backupLabel] != "" {
			packed.Write(o.Data)
		}
	}
	z, err := gzip.NewReader(&packed)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(z)
}

func TestBackups(t *testing.T) {
	server := newFakeServer()
	db := server.mustOpen(t, &storetest.Faults{})
	archive, before := Backups{db.api}, server.count()
	export := make([]byte, 2<<20) // three parts
	_, _ = rand.Read(export)
	write := func(at time.Time) {
		t.Helper()
		if _, err := archive.Write(t.Context(), at, func(w io.Writer) error {
			_, err := w.Write(export)
			return err
		}); err != nil {
			t.Fatal(err)
		}
	}
	wantListed := func(want ...time.Time) {
		t.Helper()
		if got, err := archive.List(t.Context()); err != nil || !slices.Equal(got, want) {
			t.Fatalf("listed %v, %v; want %v", got, err, want)
		}
	}

	at := time.Date(2027, 1, 1, 3, 0, 0, 0, time.UTC)
	write(at)
	delete(server.objects, "backup-20270101-030000-002")
	wantListed()

	at = at.Add(time.Minute)
	write(at)
	wantListed(at)
	if got, err := backupContent(server); err != nil || !bytes.Equal(got, export) {
		t.Errorf("the joined parts differ from the export: %v", err)
	}
	if slices.ContainsFunc(slices.Collect(maps.Keys(server.objects)), db.isChunk) {
		t.Error("the garbage collector would delete the backup")
	}
	if err := archive.Remove(t.Context(), at); err != nil || server.count() != before {
		t.Errorf("%d objects remain, want %d: %v", server.count(), before, err)
	}
}
