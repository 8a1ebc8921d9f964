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

// page is how many keys are read at a time.
const page = 10_000

// Load implements store.Store.
func (d *DB) Load(ctx context.Context) (store.Snapshot, error) {
	ctx, cancel := context.WithTimeout(ctx, loading)
	defer cancel()
	snap, err := d.load(ctx)
	return snap, d.fault(err)
}

func (d *DB) load(ctx context.Context) (snap store.Snapshot, err error) {
	r, err := d.client.Txn(ctx).Then(d.get(keyRev), d.get(keyPending)).Commit()
	if err != nil {
		return snap, err
	}
	if snap.Rev, err = strconv.ParseUint(value(r.Responses[0]), 10, 64); err != nil {
		return snap, fmt.Errorf("read the database's revision: %w", err)
	}
	at := r.Header.Revision // everything is read as it was then
	changed := map[string][]byte{}
	if waiting := value(r.Responses[1]); waiting != "" {
		if changed, err = d.overlay(ctx, waiting, at); err != nil {
			return snap, err
		}
	}
	parts := map[string][]byte{}
	if err := d.scan(ctx, dirPart, at, changed, func(key string, data []byte) { parts[key] = data }); err != nil {
		return snap, err
	}
	known := map[string][]string{}
	kinds := map[string]string{}
	err = d.scan(ctx, dirObject, at, changed, func(key string, data []byte) {
		rec, names, why := decode(key, data, parts)
		if why != "" {
			snap.Bad = append(snap.Bad, store.Bad{Kind: rec.Kind, Key: rec.Key, Why: why, Lost: true})
			return
		}
		if len(names) > 0 {
			known[key] = names
		}
		// Few kinds have many records each: their names are kept once.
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
	d.parts = known
	d.mu.Unlock()
	return snap, nil
}

// overlay is what a pending batch makes of the keys; nil means that a key is deleted.
func (d *DB) overlay(ctx context.Context, waiting string, at int64) (map[string][]byte, error) {
	p, err := parsePending(waiting)
	if err != nil {
		return nil, err
	}
	groups, err := d.staged(ctx, p, at)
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

// scan gives all keys of a folder as they were at a revision, with what a pending batch
// changes.
func (d *DB) scan(ctx context.Context, dir string, at int64, changed map[string][]byte, yield func(string, []byte)) error {
	from, end := d.prefix+dir, clientv3.GetPrefixRangeEnd(d.prefix+dir)
	for {
		r, err := d.client.Get(ctx, from, clientv3.WithRange(end), clientv3.WithLimit(page), clientv3.WithRev(at))
		if err != nil {
			return err
		}
		for _, kv := range r.Kvs {
			key := strings.TrimPrefix(string(kv.Key), d.prefix)
			if _, other := changed[key]; !other {
				yield(key, kv.Value)
			}
		}
		if !r.More {
			break
		}
		from = string(r.Kvs[len(r.Kvs)-1].Key) + "\x00"
	}
	for key, data := range changed {
		if data != nil && strings.HasPrefix(key, dir) {
			yield(key, data)
		}
	}
	return nil
}

// decode reads a record; why says what is wrong with it. names are the keys of its parts.
func decode(key string, value []byte, parts map[string][]byte) (r store.Record, names []string, why string) {
	place := strings.TrimPrefix(key, dirObject)
	kind, name, _ := strings.Cut(place, "/")
	var err1, err2 error
	r.Kind, err1 = url.PathUnescape(kind)
	r.Key, err2 = url.PathUnescape(name)
	head, data, ok := bytes.Cut(value, []byte("\n"))
	if err1 != nil || err2 != nil || !ok {
		return store.Record{Kind: kind, Key: name}, nil, "the key in etcd is none of a record's"
	}
	rev, count, split := strings.Cut(string(head), " ")
	n, err1 := strconv.ParseUint(rev, 10, 64)
	if split {
		var total int
		total, err2 = strconv.Atoi(count)
		for i := range total {
			part := fmt.Sprintf("%s%s/%s/%04d", dirPart, rev, place, i)
			names = append(names, part)
			data = append(slices.Clip(data), parts[part]...)
		}
	}
	if err1 != nil || err2 != nil || !json.Valid(data) {
		return r, nil, "the value in etcd is none of a record's"
	}
	r.Rev, r.Data = n, data
	return r, names, ""
}
