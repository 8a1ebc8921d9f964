// Package crd keeps the controller's state in objects of Kubernetes, so that the controller can run
// on any node. There are few, and each change writes one of them:
//
//   - the head has the revision, the lease, the last changes, and the names of the pieces;
//   - a piece has earlier changes, in as many chunks as fit into the API server's limits. Eight
//     pieces are merged into one from time to time.
//
// Invariant: only the head says what is valid. It is written with the version that was read, so
// that of two writers one is refused; a chunk that it does not name means nothing. Only the garbage
// collector (collect.go) deletes its chunks. This package must not know what the records mean.
package crd

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// Scheme begins the URLs that are meant for this package: k8s alone is the cluster that the
// controller runs in, and k8s:http://127.0.0.1:8001 what 'kubectl proxy' gives.
const Scheme = "k8s"

// DB is a database in Kubernetes. It is safe for concurrent use.
type DB struct {
	api  *api
	name string
	log  *slog.Logger

	// mu is held while the head is written; head is as it was written or read last, nil if that is
	// not known.
	mu   sync.Mutex
	head *head

	// lease is the lease that Lead returned last; nil if this process has never led.
	lease atomic.Pointer[store.Lease]
	// maintenance keeps merges and the garbage collector apart, and guards orphans.
	maintenance sync.Mutex
	orphans     map[string]orphan
	collecting  sync.WaitGroup

	merging  sync.WaitGroup
	end      context.CancelFunc
	life     context.Context //nolint:containedctx // merging goes on between calls
	busyLock sync.Mutex
	busy     bool
}

var _ store.Shared = (*DB)(nil)

// Open reaches the API server and makes the kind of object and the head where they are missing.
func Open(ctx context.Context, from store.Source, log *slog.Logger) (*DB, error) {
	a, err := connect(from)
	if err != nil {
		return nil, err
	}
	return openAt(ctx, a, from.Prefix, log)
}

func openAt(ctx context.Context, a *api, prefix string, log *slog.Logger) (*DB, error) {
	d := &DB{api: a, name: strings.ToLower(strings.Trim(prefix, "/")) + "holdfast", log: log}
	if err := d.persist(ctx, d.prepare); err != nil {
		return nil, d.openFault(err)
	}
	d.life, d.end = context.WithCancel(context.Background())
	d.collecting.Go(func() { d.runCollector(d.life) })
	return d, nil
}

// prepare makes what is missing.
func (d *DB) prepare(ctx context.Context) error {
	_, err := d.readHead(ctx)
	if !is(err, notFound) {
		return err
	}
	// An empty head would turn the chunks of a database that has lost its head into garbage.
	names, err := d.api.names(ctx)
	if err != nil && !is(err, notFound) {
		return err
	}
	if !slices.Contains(names, d.name) && slices.ContainsFunc(names, d.isChunk) {
		return d.damaged("the object " + d.name + " is missing, but its chunks exist")
	}
	_, err = d.api.write(ctx, http.MethodPost, d.name, object{Head: (&head{Format: format}).text()})
	if is(err, notFound) {
		if err := d.api.define(ctx); err != nil && !is(err, conflict) {
			return fmt.Errorf("define the kind of object for the database: %w", err)
		}
		return errAgain // it is not served at once
	}
	if is(err, conflict) {
		return nil
	}
	return err
}

// Close implements store.Store.
func (d *DB) Close() error {
	d.end()
	d.merging.Wait()
	d.collecting.Wait()
	d.api.http.CloseIdleConnections()
	return nil
}
