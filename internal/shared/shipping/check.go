package shipping

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// Check verifies that a store can hold backups by writing, reading and deleting a small test object. The
// error says what failed.
func Check(ctx context.Context, s Store) error {
	if err := s.List(ctx, "", func(Object) bool { return false }); err != nil {
		return err
	}
	key, text := "holdfast-check-"+rand.Text(), []byte("This object only tests that backups can be written here.\n")
	if err := s.Put(ctx, key, text); err != nil {
		return err
	}
	r, err := s.Open(ctx, key, 0)
	if err != nil {
		return err
	}
	got, err := io.ReadAll(io.LimitReader(r, 1<<10))
	_ = r.Close() // read-only, so Close cannot lose data
	if err != nil {
		return fmt.Errorf("cannot read object %s: %w", key, err)
	}
	if !bytes.Equal(got, text) {
		return apierror.New(v1.FailInvalidBackupConfig, "The remote returned different data than was written.").
			Because("%d bytes were written, and %d different bytes were read", len(text), len(got)).
			Fix("Check that field 'endpoint' is the address of an S3 service, not of its web console, " +
				"and that no proxy modifies the data.")
	}
	id, err := s.CreateUpload(ctx, key)
	if err != nil {
		return err
	}
	if err := s.AbortUpload(ctx, key, id); err != nil {
		return err
	}
	return s.Delete(ctx, key)
}
