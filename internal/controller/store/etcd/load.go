package etcd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// pageSize is the number of keys read per request. It is large, because etcd counts all remaining keys for every page.
const pageSize = 40_000

// Load implements store.Store.
func (d *DB) Load(ctx context.Context) (store.Snapshot, error) {
	ctx, cancel := context.WithTimeout(ctx, loadTimeout)
	defer cancel()
	snap, err := d.load(ctx)
	return snap, d.translateError(err)
}

// head is a consistent view of the database.
type head struct {
	rev uint64
	// etcdRev is the etcd revision at which all keys are read.
	etcdRev int64
	// changed holds the keys of a pending batch; see overlay.
	changed map[string][]byte
}

// read executes reads in one request. Each request is retried separately, because a large read as a whole can take
// longer than an attempt may.
func (d *DB) read(ctx context.Context, gets ...clientv3.Op) (r *clientv3.TxnResponse, err error) {
	err = d.retry(ctx, 1, func(ctx context.Context) error {
		r, err = d.client.Txn(ctx).Then(gets...).Commit()
		return err
	})
	return r, err
}

func (d *DB) readHead(ctx context.Context) (h head, err error) {
	r, err := d.read(ctx, d.get(keyRev), d.get(keyPending))
	if err != nil {
		return h, err
	}
	if h.rev, err = strconv.ParseUint(responseValue(r.Responses[0]), 10, 64); err != nil {
		return h, fmt.Errorf("cannot parse the database revision: %w", err)
	}
	h.etcdRev = r.Header.Revision
	if pendingValue := responseValue(r.Responses[1]); pendingValue != "" {
		h.changed, err = d.overlay(ctx, pendingValue, h.etcdRev)
	}
	return h, err
}

func (d *DB) load(ctx context.Context) (snap store.Snapshot, err error) {
	h, err := d.readHead(ctx)
	if err != nil {
		return snap, err
	}
	snap.Rev = h.rev
	chunks := map[string][]byte{}
	if err := d.scan(ctx, dirChunk, h, func(key string, data []byte) {
		chunks[key] = data
	}); err != nil {
		return snap, err
	}
	chunkKeysByRecord := map[string][]string{}
	kinds := map[string]string{}
	err = d.scan(ctx, dirObject, h, func(key string, data []byte) {
		rec, keys, reason := decode(key, data, chunks)
		if reason != "" {
			snap.Bad = append(snap.Bad, store.BadRecord{Kind: rec.Kind, Key: rec.Key, Reason: reason, DataLost: true})
			return
		}
		if len(keys) > 0 {
			chunkKeysByRecord[key] = keys
		}
		// Intern the kind, because there are few kinds and many records.
		if kind, ok := kinds[rec.Kind]; ok {
			rec.Kind = kind
		} else {
			kinds[rec.Kind] = rec.Kind
		}
		snap.Records = append(snap.Records, rec)
	})
	if err != nil {
		return snap, err
	}
	slices.SortFunc(snap.Records, func(a, b store.Record) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Key, b.Key))
	})
	d.mu.Lock()
	d.chunks = chunkKeysByRecord
	d.mu.Unlock()
	return snap, nil
}

// overlay returns the keys that the pending batch changes. A batch is first staged, that is, written to
// temporary keys. It is pending from its commit until it has been expanded into records. A nil value means
// that the key is deleted.
func (d *DB) overlay(ctx context.Context, pendingValue string, etcdRev int64) (map[string][]byte, error) {
	p, err := parseStagedBatch(pendingValue)
	if err != nil {
		return nil, err
	}
	groups, err := d.readStaged(ctx, p, etcdRev)
	if err != nil {
		return nil, err
	}
	out := map[string][]byte{}
	for _, g := range groups {
		for _, o := range g {
			out[o.Key] = o.Value
		}
	}
	return out, nil
}

// scan yields all keys under dir as of h.
func (d *DB) scan(ctx context.Context, dir string, h head, yield func(string, []byte)) error {
	from, end := d.prefix+dir, clientv3.GetPrefixRangeEnd(d.prefix+dir)
	for {
		r, err := d.client.Get(ctx, from, clientv3.WithRange(end), clientv3.WithLimit(pageSize),
			clientv3.WithRev(h.etcdRev))
		if err != nil {
			return err
		}
		for _, kv := range r.Kvs {
			key := strings.TrimPrefix(string(kv.Key), d.prefix)
			if _, overridden := h.changed[key]; !overridden {
				yield(key, kv.Value)
			}
		}
		if !r.More {
			break
		}
		from = string(r.Kvs[len(r.Kvs)-1].Key) + "\x00"
	}
	for key, data := range h.changed {
		if data != nil && strings.HasPrefix(key, dir) {
			yield(key, data)
		}
	}
	return nil
}

// decode parses a record and returns the keys of its chunks. If the record is invalid, reason describes the
// defect.
func decode(key string, value []byte, chunks map[string][]byte) (r store.Record, chunkKeys []string, reason string) {
	path := strings.TrimPrefix(key, dirObject)
	kind, name, _ := strings.Cut(path, "/")
	var err1, err2 error
	r.Kind, err1 = url.PathUnescape(kind)
	r.Key, err2 = url.PathUnescape(name)
	head, data, ok := bytes.Cut(value, []byte("\n"))
	if err1 != nil || err2 != nil {
		return store.Record{Kind: kind, Key: name}, nil, "the etcd key is not a valid record key"
	}
	if !ok {
		return store.Record{Kind: kind, Key: name}, nil, "the etcd value has no header line"
	}
	// The header holds the revision, followed by the number of chunks if the record has any.
	rev, count, isChunked := strings.Cut(string(head), " ")
	n, err1 := strconv.ParseUint(rev, 10, 64)
	if isChunked {
		var total int
		total, err2 = strconv.Atoi(count)
		for i := range total {
			chunk := fmt.Sprintf("%s%s/%s/%04d", dirChunk, rev, path, i)
			chunkKeys = append(chunkKeys, chunk)
			data = append(slices.Clip(data), chunks[chunk]...)
		}
	}
	if err1 != nil || err2 != nil || !json.Valid(data) {
		return r, nil, "the etcd value is not a valid record"
	}
	r.Rev, r.Data = n, data
	return r, chunkKeys, ""
}
