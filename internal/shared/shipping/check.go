package shipping

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// Check finds out whether backups can be kept in a store, by a small object of its own. The
// error says what is missing.
func Check(ctx context.Context, s Store) error {
	if err := s.List(ctx, "", func(Object) bool { return false }); err != nil {
		return err
	}
	key, text := "holdfast-check-"+rand.Text(), []byte("This object only shows that backups can be written here.\n")
	if err := s.Put(ctx, key, text); err != nil {
		return err
	}
	r, err := s.Open(ctx, key, 0)
	if err != nil {
		return err
	}
	got, err := io.ReadAll(io.LimitReader(r, 1<<10))
	_ = r.Close() // it was only read
	if err != nil {
		return fmt.Errorf("read object %s: %w", key, err)
	}
	if !bytes.Equal(got, text) {
		return apierror.New(v1.FailInvalidBackupConfig, "The remote does not give back what was written.").
			Because("%d bytes were written, and %d others read", len(text), len(got)).Fix("Check that field 'endpoint' is the address of an S3 service, not of its web pages, and that nothing between changes the data.")
	}
	id, err := s.Begin(ctx, key)
	if err != nil {
		return err
	}
	if err := s.Abandon(ctx, key, id); err != nil {
		return err
	}
	return s.Delete(ctx, key)
}
