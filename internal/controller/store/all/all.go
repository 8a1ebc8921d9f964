// Package all opens any of the store backends. To add a backend, create a package under
// internal/controller/store that passes storetest, and register it here.
package all

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/crd"
	"github.com/holdfast-storage/holdfast/internal/controller/store/dbadmin"
	"github.com/holdfast-storage/holdfast/internal/controller/store/etcd"
	"github.com/holdfast-storage/holdfast/internal/controller/store/etcd/embedded"
	"github.com/holdfast-storage/holdfast/internal/controller/store/mem"
	"github.com/holdfast-storage/holdfast/internal/controller/store/sqldb"
)

// Opener opens a store when the controller is ready for it.
type Opener func(context.Context) (store.Store, error)

// SQLite returns an Opener for an SQLite file. It creates the file's directory if necessary.
func SQLite(path string, log *slog.Logger) Opener {
	return func(ctx context.Context) (store.Store, error) {
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return nil, fmt.Errorf("cannot create the database directory: %w", err)
		}
		return dbadmin.OpenFile(ctx, path, log)
	}
}

// Server returns an Opener for a database server, which several controllers may share.
func Server(src store.Source, log *slog.Logger) Opener {
	return func(ctx context.Context) (store.Store, error) {
		switch {
		case strings.HasPrefix(src.URL, etcd.Scheme):
			return etcd.Open(ctx, src, log)
		case strings.HasPrefix(src.URL, crd.Scheme):
			return crd.Open(ctx, src, log)
		}
		return sqldb.Open(ctx, src, log)
	}
}

// Members returns an Opener for the etcd cluster embedded in the controllers, a majority of which must be
// running.
func Members(dir embedded.Dir, log *slog.Logger) Opener {
	return func(ctx context.Context) (store.Store, error) { return dir.Open(ctx, log) }
}

// Memory returns an Opener for a store that lasts only as long as the process.
func Memory() Opener {
	return func(context.Context) (store.Store, error) { return mem.New(), nil }
}
