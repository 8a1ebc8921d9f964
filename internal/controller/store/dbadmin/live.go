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

// ExportOpen is like Export, for a database that the calling controller has open. Unreadable records are
// listed in the document.
func ExportOpen(ctx context.Context, db store.Store, epoch uint64, w io.Writer) error {
	snap, err := db.Load(ctx)
	if err != nil {
		return err
	}
	out := bufio.NewWriter(w)
	err = write(out, snap, epoch, problems(snap.Bad), time.Now().UTC())
	if err = errors.Join(err, out.Flush()); err != nil {
		return fmt.Errorf("cannot write the export: %w", err)
	}
	return nil
}
