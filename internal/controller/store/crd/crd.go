// Package crd stores the controller's state in Kubernetes custom resources, so that the controller can run on
// any node. It uses few objects, and most changes write only one:
//
//   - The head holds the revision, the lease, the most recent changes, and the list of segments.
//   - A segment holds earlier changes, split into chunks that fit the API server's size limit. Eight segments
//     are periodically merged into one.
//
// Invariants: the head alone determines what is committed. It is written with the resource version that was
// read, so that only one of two concurrent writers succeeds. A chunk that the head does not reference has no
// effect. Only the garbage collector (collect.go) deletes the database's chunks. This package must not
// interpret the records.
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

// Scheme is the prefix of the URLs that this package handles. "k8s" alone means the cluster in which the
// controller runs; "k8s:http://127.0.0.1:8001" connects through 'kubectl proxy'.
const Scheme = "k8s"

// DB is a database in Kubernetes. It is safe for concurrent use.
type DB struct {
	api  *apiClient
	name string
	log  *slog.Logger

	// mu is held while the head is written. head caches the last head that was written or read, and is nil if
	// the current head is unknown.
	mu   sync.Mutex
	head *head

	// lease is the lease that Lead last returned, or nil if this process has never been the leader.
	lease atomic.Pointer[store.Lease]
	// maintenance prevents merges and the garbage collector from running concurrently, and guards orphans.
	maintenance sync.Mutex
	orphans     map[string]orphan
	collecting  sync.WaitGroup

	merging      sync.WaitGroup
	cancel       context.CancelFunc
	bgCtx        context.Context //nolint:containedctx // merges continue in the background
	mergeMu      sync.Mutex
	mergeRunning bool
}

var _ store.Shared = (*DB)(nil)

// Open connects to the API server, and creates the CustomResourceDefinition and the head if they do not
// exist.
func Open(ctx context.Context, src store.Source, log *slog.Logger) (*DB, error) {
	a, err := connect(src)
	if err != nil {
		return nil, err
	}
	return openAt(ctx, a, src.Prefix, log)
}

func openAt(ctx context.Context, a *apiClient, prefix string, log *slog.Logger) (*DB, error) {
	d := &DB{api: a, name: strings.ToLower(strings.Trim(prefix, "/")) + "holdfast", log: log}
	if err := d.retry(ctx, d.prepare); err != nil {
		return nil, d.openError(err)
	}
	d.bgCtx, d.cancel = context.WithCancel(context.Background())
	d.collecting.Go(func() { d.runCollector(d.bgCtx) })
	return d, nil
}

// prepare creates the CustomResourceDefinition and the head if they do not exist.
func (d *DB) prepare(ctx context.Context) error {
	_, err := d.readHead(ctx)
	if !hasStatus(err, notFound) {
		return err
	}
	// If the database has lost its head, creating an empty head would turn its chunks into garbage.
	names, err := d.api.names(ctx)
	if err != nil && !hasStatus(err, notFound) {
		return err
	}
	if !slices.Contains(names, d.name) && slices.ContainsFunc(names, d.isChunk) {
		return d.damagedError("the object " + d.name + " is missing, but its chunks exist")
	}
	_, err = d.api.write(ctx, http.MethodPost, d.name, kubeObject{Head: (&head{Format: formatVersion}).text()})
	if hasStatus(err, notFound) {
		if err := d.api.createCRD(ctx); err != nil && !hasStatus(err, conflict) {
			return fmt.Errorf("cannot create the CustomResourceDefinition for the database: %w", err)
		}
		return errRetry // a new resource type is not served immediately
	}
	if hasStatus(err, conflict) {
		return nil
	}
	return err
}

// Close implements store.Store.
func (d *DB) Close() error {
	d.cancel()
	d.merging.Wait()
	d.collecting.Wait()
	d.api.http.CloseIdleConnections()
	return nil
}
