// Package dbconfig maps the controller's configuration to a database. It opens the configured database,
// records which database was used last, and moves the cluster state between databases.
//
// Invariant: the controller never starts on an empty or stale database just because its configuration has
// changed.
package dbconfig

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/all"
	"github.com/holdfast-storage/holdfast/internal/controller/store/dbadmin"
	"github.com/holdfast-storage/holdfast/internal/controller/store/etcd/embedded"
	"github.com/holdfast-storage/holdfast/internal/platform/certs"
	"github.com/holdfast-storage/holdfast/internal/platform/config"
)

// Opener returns an Opener for the configured database.
func Opener(c *config.Controller, log *slog.Logger) (all.Opener, error) {
	switch {
	case c.DB.InMemory:
		return all.Memory(), nil
	case c.DB.IsRemote(): // opened by its URL, below
	case MemberDir(c).IsMember():
		return all.Members(MemberDir(c), log), nil
	default:
		return all.SQLite(c.DB.Path, log), nil
	}
	src := store.Source{URL: c.DB.URL, User: c.DB.User, Password: c.DB.Password, Prefix: c.DB.EtcdPrefix}
	if pem := c.DB.PEM; pem != (config.Certificates{}) {
		var err error
		src.TLS, err = certs.DatabaseConfig(certs.Files{
			Certificate: c.ResolvePath(pem.Certificate),
			Key:         c.ResolvePath(pem.Key),
			CA:          c.ResolvePath(pem.CA),
		}, c.DB.KeyPassword)
		if err != nil {
			return nil, err
		}
	}
	return all.Server(src, log), nil
}

// MemberDir returns the directory of the embedded etcd member, which holds the state when the controllers are
// highly available without an external database.
func MemberDir(c *config.Controller) embedded.Dir {
	return embedded.Dir(filepath.Join(filepath.Dir(c.DB.Path), "members"))
}

func discardLogger() *slog.Logger { return slog.New(slog.DiscardHandler) }

// Open opens the configured database for administration. The caller must call closeDB.
func Open(ctx context.Context, c *config.Controller) (admin dbadmin.Database, closeDB func(), err error) {
	if dir := MemberDir(c); !c.DB.IsRemote() && dir.IsMember() {
		return openMember(ctx, c, dir)
	}
	if !c.DB.IsRemote() {
		return dbadmin.File(c.DB.Path), func() {}, nil
	}
	open, err := Opener(c, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, nil, fmt.Errorf("[db]: %w", err)
	}
	db, err := open(ctx)
	if err != nil {
		return nil, nil, err
	}
	shared, ok := db.(store.Shared)
	if !ok {
		return nil, nil, errors.Join(fmt.Errorf("%s cannot be administered with this command",
			c.DB.RedactedURL()), db.Close())
	}
	return dbadmin.Server{
		Name:         c.DB.RedactedURL(),
		Store:        shared,
		BackupDir:    filepath.Dir(c.DB.Path),
		PreviousFile: c.DB.Path,
	}, func() { _ = db.Close() }, nil
}

// openMember opens the embedded etcd database, through the running controller if there is one on this host.
func openMember(ctx context.Context, c *config.Controller, dir embedded.Dir) (dbadmin.Database, func(), error) {
	server := dbadmin.Server{
		Name:          string(dir),
		BackupDir:     filepath.Dir(c.DB.Path),
		PreviousFile:  c.DB.Path,
		PreemptLeader: true,
	}
	db, running, err := dir.Connect(ctx, discardLogger())
	if err != nil {
		return nil, nil, err
	}
	if running {
		server.Store = db
		return server, func() { _ = db.Close() }, nil
	}
	member, err := dir.Open(ctx, discardLogger())
	if err != nil {
		return nil, nil, err
	}
	server.Store = member
	return server, func() { _ = member.Close() }, nil
}
