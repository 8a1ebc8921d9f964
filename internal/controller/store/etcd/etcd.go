// Package etcd stores the controller's state in etcd. Several controllers may share the database.
//
// A small batch is written as a single etcd transaction. A larger batch is staged first. The transaction that
// commits it marks it as pending, and the batch is then expanded into its records. A reader in the meantime
// sees the records as if the expansion were complete.
//
// Invariants: a write is retried until etcd confirms it or the timeout expires, and it is never applied
// twice, because each batch has a unique ID. This package must not interpret the records.
package etcd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

const (
	// retryTimeout is how long a write waits for an unresponsive cluster.
	retryTimeout = 10 * time.Second
	// attemptTimeout is how long one member may take before another member is tried.
	attemptTimeout = 3 * time.Second
	// perRequestTimeout is the extra time that a large write gets for each of its requests.
	perRequestTimeout = 200 * time.Millisecond
	// loadTimeout limits how long loading all records may take.
	loadTimeout = time.Minute
)

// Scheme is the prefix of the URLs that this package handles.
const Scheme = "etcd://"

// Keys, relative to the prefix.
const (
	keyFormat = "format"
	// keyRev holds the revision, and keyBatchID the ID of the batch that created it.
	keyRev     = "revision"
	keyBatchID = "mark"
	// keyLease holds the lease, and keyOwner its holder and epoch. keyOwner does not change when the lease is
	// renewed, so writes can be made conditional on it.
	keyLease = "lease"
	keyOwner = "owner"
	// keyNotice holds the leader's notice to the other controllers.
	keyNotice = "notice"
	// keyPending names a staged batch that is committed but not yet expanded.
	keyPending = "pending"
	dirStaged  = "staged/"
	dirObject  = "object/"
	// dirChunk holds the chunks of values that are too large for one key.
	dirChunk = "part/"
)

// formatVersion is the version of the key layout that this binary writes.
const formatVersion = "1"

// DB is a database in etcd. It is safe for concurrent use.
type DB struct {
	// NextElection, if not nil, returns a channel that is closed when etcd next elects a leader. It must be set
	// before the database is used.
	NextElection func() <-chan struct{}

	client *clientv3.Client
	prefix string
	hosts  string
	log    *slog.Logger

	mu sync.Mutex
	// chunks lists the chunk keys of each oversized record, by record key.
	chunks map[string][]string
	// compactRev is the etcd revision up to which the next compaction discards history.
	compactRev int64
	writes     int
}

var _ store.Shared = (*DB)(nil)

// Open connects to etcd and creates the initial keys if they do not exist.
func Open(ctx context.Context, src store.Source, log *slog.Logger) (*DB, error) {
	hosts, endpoints := endpoints(src)
	d := &DB{
		prefix: strings.TrimRight(src.Prefix, "/") + "/holdfast/",
		hosts:  hosts,
		log:    log,
		chunks: map[string][]string{},
	}
	var err error
	d.client, err = clientv3.New(clientv3.Config{
		Endpoints:            endpoints,
		TLS:                  src.TLS,
		Username:             src.User,
		Password:             src.Password,
		DialTimeout:          attemptTimeout,
		DialKeepAliveTime:    10 * time.Second,
		DialKeepAliveTimeout: attemptTimeout,
		MaxCallSendMsgSize:   64 << 20,
		Logger:               zap.NewNop(),
	})
	if err != nil {
		return nil, d.openError(err)
	}
	if err := d.prepare(ctx); err != nil {
		return nil, errors.Join(d.openError(err), d.client.Close())
	}
	return d, nil
}

// thisHost is the display name of a server that is reached through a Unix socket.
const thisHost = "this host"

// endpoints parses a URL of the form etcd://HOST[:PORT][,HOST…], or unix:///PATH for a server on this host.
func endpoints(src store.Source) (hosts string, urls []string) {
	if strings.HasPrefix(src.URL, "unix:") {
		return thisHost, []string{src.URL}
	}
	hosts = strings.TrimSuffix(strings.TrimPrefix(src.URL, Scheme), "/")
	scheme := "http://"
	if src.TLS != nil {
		scheme = "https://"
	}
	for h := range strings.SplitSeq(hosts, ",") {
		h = strings.TrimSpace(h)
		if i := strings.LastIndex(h, ":"); i < 0 || strings.HasSuffix(h, "]") {
			h += ":2379"
		}
		urls = append(urls, scheme+h)
	}
	return hosts, urls
}

func (d *DB) prepare(ctx context.Context) error {
	return d.retry(ctx, 1, func(ctx context.Context) error {
		r, err := d.client.Txn(ctx).If(clientv3.Compare(clientv3.CreateRevision(d.prefix+keyFormat), "=", 0)).
			Then(d.put(keyFormat, formatVersion), d.put(keyRev, "0"), d.put(keyLease, "{}"), d.put(keyOwner, "")).
			Else(d.get(keyFormat)).Commit()
		if err != nil || r.Succeeded {
			return err
		}
		if stored := responseValue(r.Responses[0]); stored != formatVersion {
			return apierror.New(v1.FailSQL, "The database in etcd at %s cannot be used by this version of Holdfast.",
				d.hosts).
				Because("Its format is %q; this version supports %q.", stored, formatVersion).
				Fix("Start the newer version again.")
		}
		return nil
	})
}

func (d *DB) put(key, value string) clientv3.Op { return clientv3.OpPut(d.prefix+key, value) }
func (d *DB) get(key string) clientv3.Op        { return clientv3.OpGet(d.prefix + key) }

// valueIs returns the condition that a key has the given value.
func (d *DB) valueIs(key, value string) clientv3.Cmp {
	return clientv3.Compare(clientv3.Value(d.prefix+key), "=", value)
}

// keyMissing returns the condition that a key does not exist.
func (d *DB) keyMissing(key string) clientv3.Cmp {
	return clientv3.Compare(clientv3.CreateRevision(d.prefix+key), "=", 0)
}

// Close implements store.Store.
func (d *DB) Close() error {
	if err := d.client.Close(); err != nil && !errors.Is(err, context.Canceled) {
		return fmt.Errorf("cannot close the connection to etcd: %w", err)
	}
	return nil
}
