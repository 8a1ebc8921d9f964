// Package all knows the store back ends. A new one is a folder below internal/controller/store
// that passes storetest, and a line here.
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

// SQLite keeps the state in a file and makes the file's directory where it is missing.
func SQLite(path string, log *slog.Logger) Opener {
	return func(ctx context.Context) (store.Store, error) {
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return nil, fmt.Errorf("make the directory for the database: %w", err)
		}
		return dbadmin.OpenFile(ctx, path, log)
	}
}

// Server keeps the state in a database server, which several controllers may share.
func Server(from store.Source, log *slog.Logger) Opener {
	return func(ctx context.Context) (store.Store, error) {
		switch {
		case strings.HasPrefix(from.URL, etcd.Scheme):
			return etcd.Open(ctx, from, log)
		case strings.HasPrefix(from.URL, crd.Scheme):
			return crd.Open(ctx, from, log)
		}
		return sqldb.Open(ctx, from, log)
	}
}

// Members keeps the state in the controllers themselves, of which more than half must run.
func Members(f embedded.Folder, log *slog.Logger) Opener {
	return func(ctx context.Context) (store.Store, error) { return f.Open(ctx, log) }
}

// Memory keeps the state for as long as the process lives.
func Memory() Opener {
	return func(context.Context) (store.Store, error) { return mem.New(), nil }
}
