// Package etcd keeps the controller's state in etcd. Several controllers may share it.
//
// A batch is one transaction of etcd's where it is small enough. A larger one is staged
// first; the transaction that makes it valid names it as pending, and then it is unfolded
// into its records. Who loads meanwhile reads the records as if that had been done.
//
// Invariant: a write is repeated until etcd has confirmed it or the time is over, and it is
// never made twice: each batch bears a mark of its own. This package must not know what the
// records mean.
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

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

const (
	// patience is how long a change waits for a cluster that does not answer.
	patience = 10 * time.Second
	// attempt is how long one member may take before another one is asked.
	attempt = 3 * time.Second
	// perRequest is what a large write has in addition for each of its requests.
	perRequest = 200 * time.Millisecond
	// loading bounds how long reading everything may take.
	loading = time.Minute
)

// Scheme begins the URLs that are meant for this package.
const Scheme = "etcd://"

// Keys below the prefix.
const (
	keyFormat = "format"
	// keyRev has the revision, keyMark the mark of the batch that led to it.
	keyRev  = "revision"
	keyMark = "mark"
	// keyLease has the lease, keyOwner who holds it and in which epoch. The latter stays
	// the same while the lease is renewed, so that writes can be made conditional on it.
	keyLease = "lease"
	keyOwner = "owner"
	// keyNotice has what the leader has announced.
	keyNotice = "notice"
	// keyPending names a staged batch that is valid, but not unfolded yet.
	keyPending = "pending"
	dirStaged  = "staged/"
	dirObject  = "object/"
	// dirPart has the values that are too large for one key.
	dirPart = "part/"
)

// format is that of the keys that this program writes.
const format = "1"

// DB is a database in etcd. It is safe for concurrent use.
type DB struct {
	client *clientv3.Client
	prefix string
	where  string
	log    *slog.Logger

	mu sync.Mutex
	// parts are the keys of values that did not fit into one, by the key of their record.
	parts map[string][]string
	// old is a revision of etcd's whose history nobody needs any more, after so many writes.
	old    int64
	writes int
}

var _ store.Shared = (*DB)(nil)

// Open connects to etcd and makes the first keys where they are missing.
func Open(ctx context.Context, from store.Source, log *slog.Logger) (*DB, error) {
	hosts, endpoints := endpoints(from)
	d := &DB{prefix: strings.TrimRight(from.Prefix, "/") + "/holdfast/", where: hosts, log: log, parts: map[string][]string{}}
	var err error
	d.client, err = clientv3.New(clientv3.Config{Endpoints: endpoints, TLS: from.TLS, Username: from.User, Password: from.Password,
		DialTimeout: attempt, DialKeepAliveTime: 10 * time.Second, DialKeepAliveTimeout: attempt, MaxCallSendMsgSize: 64 << 20, Logger: zap.NewNop()})
	if err != nil {
		return nil, d.openFault(err)
	}
	if err := d.prepare(ctx); err != nil {
		return nil, errors.Join(d.openFault(err), d.client.Close())
	}
	return d, nil
}

// thisHost is where a server is that has a socket.
const thisHost = "this host"

// endpoints takes etcd://HOST[:PORT][,HOST…] apart. A server on this host may have a socket
// instead, unix:///PATH.
func endpoints(from store.Source) (hosts string, urls []string) {
	if strings.HasPrefix(from.URL, "unix:") {
		return thisHost, []string{from.URL}
	}
	hosts = strings.TrimSuffix(strings.TrimPrefix(from.URL, Scheme), "/")
	scheme := "http://"
	if from.TLS != nil {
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
	return d.persist(ctx, 1, func(ctx context.Context) error {
		r, err := d.client.Txn(ctx).If(clientv3.Compare(clientv3.CreateRevision(d.prefix+keyFormat), "=", 0)).
			Then(d.put(keyFormat, format), d.put(keyRev, "0"), d.put(keyLease, "{}"), d.put(keyOwner, "")).
			Else(d.get(keyFormat)).Commit()
		if err != nil || r.Succeeded {
			return err
		}
		if have := value(r.Responses[0]); have != format {
			return apierror.New(v1.FailSQL, "The database in etcd at %s cannot be used by this version of Holdfast.", d.where).
				Because("Its format is %q; this program knows %q.", have, format).Fix("Start the newer version again.")
		}
		return nil
	})
}

func (d *DB) put(key, value string) clientv3.Op { return clientv3.OpPut(d.prefix+key, value) }
func (d *DB) get(key string) clientv3.Op        { return clientv3.OpGet(d.prefix + key) }

// is a condition that a key has a value.
func (d *DB) is(key, value string) clientv3.Cmp {
	return clientv3.Compare(clientv3.Value(d.prefix+key), "=", value)
}

// missing is a condition that there is no such key.
func (d *DB) missing(key string) clientv3.Cmp {
	return clientv3.Compare(clientv3.CreateRevision(d.prefix+key), "=", 0)
}

// Close implements store.Store.
func (d *DB) Close() error {
	if err := d.client.Close(); err != nil && !errors.Is(err, context.Canceled) {
		return fmt.Errorf("close the connection to etcd: %w", err)
	}
	return nil
}
