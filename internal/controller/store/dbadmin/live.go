package dbadmin

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// ExportOpen writes the document of Export for a database that the caller's own controller has
// open. What cannot be read is listed in the document.
func ExportOpen(ctx context.Context, db store.Store, epoch uint64, w io.Writer) error {
	snap, err := db.Load(ctx)
	if err != nil {
		return err
	}
	out := bufio.NewWriter(w)
	err = write(out, snap, epoch, problems(snap.Bad), time.Now().UTC())
	if err = errors.Join(err, out.Flush()); err != nil {
		return fmt.Errorf("write export: %w", err)
	}
	return nil
}
