// Package dbconfig maps the controller's configuration to a database: it opens the configured
// database, remembers which one was used last, and moves the cluster state between databases.
//
// Invariant: the controller never starts on an empty or stale database only because its configuration
// has changed.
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

// Opener opens the database that the settings name.
func Opener(c *config.Controller, log *slog.Logger) (all.Opener, error) {
	switch {
	case c.DB.InMemory:
		return all.Memory(), nil
	case c.DB.IsRemote():
	case MemberDir(c).Present():
		return all.Members(MemberDir(c), log), nil
	default:
		return all.SQLite(c.DB.Path, log), nil
	}
	from := store.Source{URL: c.DB.URL, User: c.DB.User, Password: c.DB.Password, Prefix: c.DB.EtcdPrefix}
	if pem := c.DB.PEM; pem != (config.Certificates{}) {
		var err error
		from.TLS, err = certs.Database(certs.Files{Certificate: c.ResolvePath(pem.Certificate), Key: c.ResolvePath(pem.Key), CA: c.ResolvePath(pem.CA)}, c.DB.KeyPassword)
		if err != nil {
			return nil, err
		}
	}
	return all.Server(from, log), nil
}

// MemberDir is where the state is kept if this controller is one of several with a database of
// their own.
func MemberDir(c *config.Controller) embedded.Folder {
	return embedded.Folder(filepath.Join(filepath.Dir(c.DB.Path), "members"))
}

func quietly() *slog.Logger { return slog.New(slog.DiscardHandler) }

// Open opens the database that the settings name; done closes it.
func Open(ctx context.Context, c *config.Controller) (place dbadmin.Place, done func(), err error) {
	if f := MemberDir(c); !c.DB.IsRemote() && f.Present() {
		return placeOfMember(ctx, c, f)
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
		return nil, nil, errors.Join(fmt.Errorf("%s cannot be looked after with this command", c.DB.RedactedURL()), db.Close())
	}
	return dbadmin.Server{Name: c.DB.RedactedURL(), Store: shared, Copies: filepath.Dir(c.DB.Path), Former: c.DB.Path}, func() { _ = db.Close() }, nil
}

// placeOfMember is the database of the controllers, through the one that runs on this host.
func placeOfMember(ctx context.Context, c *config.Controller, f embedded.Folder) (dbadmin.Place, func(), error) {
	server := dbadmin.Server{Name: string(f), Copies: filepath.Dir(c.DB.Path), Former: c.DB.Path, Displace: true}
	db, running, err := f.Connect(ctx, quietly())
	if err != nil {
		return nil, nil, err
	}
	if running {
		server.Store = db
		return server, func() { _ = db.Close() }, nil
	}
	own, err := f.Open(ctx, quietly())
	if err != nil {
		return nil, nil, err
	}
	server.Store = own
	return server, func() { _ = own.Close() }, nil
}
