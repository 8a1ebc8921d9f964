package dbadmin

import (
	"context"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/pitr"
	"github.com/holdfast-storage/holdfast/internal/controller/store/sqlite"
)

// OpenFile opens an SQLite database. If records are missing from a damaged file, it restores them from
// the automatic backups and the change log in the same directory.
func OpenFile(ctx context.Context, path string, log *slog.Logger) (*sqlite.DB, error) {
	return sqlite.OpenWithRestore(ctx, path, log, func() (store.Snapshot, error) {
		dir := filepath.Dir(path)
		// A clock that was set back must not hide the latest changes.
		state, err := pitr.Restore(dir, time.Now().AddDate(100, 0, 0), Read)
		if err == nil {
			return state, nil
		}
		// The change log has a gap or is damaged. The newest backup on its own is still a consistent state.
		return pitr.Directory(dir).ReadNewest(Read)
	})
}
