package sqlite

import (
	"context"
	"errors"
	"fmt"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// migration upgrades the schema to its version. No migration library is used, because there is only one SQL
// dialect and because the version must be in a checksummed row: a damaged version must not prevent the
// database from opening.
type migration struct {
	version    int
	statements []string
}

// migrations returns all migrations in order. The last migration produces the current schema.
//
// All tables are WITHOUT ROWID. With a single b-tree per table, no index can disagree with its table, and
// each row is in only one place when a damaged file is read page by page. The layout of the meta table never
// changes.
func migrations() []migration {
	return []migration{{version: 1, statements: []string{
		`CREATE TABLE meta (name TEXT NOT NULL PRIMARY KEY, value TEXT NOT NULL, sum INTEGER NOT NULL) WITHOUT ROWID`,
		`CREATE TABLE object (kind TEXT NOT NULL, key TEXT NOT NULL, rev INTEGER NOT NULL, data BLOB NOT NULL,
			sum INTEGER NOT NULL, PRIMARY KEY (kind, key)) WITHOUT ROWID`,
		`CREATE TABLE quarantine (id INTEGER NOT NULL PRIMARY KEY, kind TEXT NOT NULL, key TEXT NOT NULL,
			data BLOB NOT NULL, why TEXT NOT NULL, at INTEGER NOT NULL, acked INTEGER NOT NULL,
			sum INTEGER NOT NULL) WITHOUT ROWID`,
	}}, {version: store.Format}} // only the records have changed
}

// latestVersion returns the schema version that a list of migrations produces.
func latestVersion(ms []migration) int { return ms[len(ms)-1].version }

// checkVersion rejects a database written by a newer version of Holdfast.
func checkVersion(path string, version, supported int) error {
	if version <= supported {
		return nil
	}
	return apierror.New(v1.FailSQL, "The database %s cannot be used by this version of Holdfast.", path).
		Because("Its schema version is %d; this version supports schema versions up to %d.", version, supported).
		Fix("Start the newer version again, or move %s* away and import the backup from before the upgrade.", path)
}

// migrate upgrades the schema from the given version to the latest, in one transaction.
func (c *conn) migrate(ctx context.Context, from int, ms []migration) error {
	return c.write(ctx, func(ctx context.Context) error {
		for _, m := range ms {
			if m.version <= from {
				continue
			}
			for _, s := range m.statements {
				if _, err := c.c.ExecContext(ctx, s); err != nil {
					return fmt.Errorf("cannot migrate the schema to version %d: %w", m.version, err)
				}
			}
		}
		if err := c.prepare(ctx); err != nil {
			return err
		}
		return c.writeMeta(ctx, metaSchema, latestVersion(ms))
	})
}

// upgrade backs up and migrates a database with an older schema.
func (d *DB) upgrade(ctx context.Context) error {
	var version int
	switch err := readMeta(ctx, d.conn, metaSchema, &version); {
	case errors.Is(err, errBadMeta):
		// quarantineBadRows rewrites the version. A file that does not match a known schema was detected
		// earlier.
		version = latestVersion(d.opt.migrations)
	case err != nil:
		return err
	}
	if err := checkVersion(d.path, version, latestVersion(d.opt.migrations)); err != nil {
		return err
	}
	if version == latestVersion(d.opt.migrations) {
		return nil
	}
	file, err := d.copyTo(ctx, fmt.Sprintf("before-v%d", latestVersion(d.opt.migrations)))
	if err != nil {
		return fmt.Errorf("cannot back up the database before the schema migration: %w", err)
	}
	d.log.InfoContext(ctx, "migrating the database schema", "from", version, "to", latestVersion(d.opt.migrations),
		"copy", file)
	return d.conn.migrate(ctx, version, d.opt.migrations)
}
