package etcd

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// View implements store.Viewer.
func (d *DB) View(ctx context.Context, fn func(rev uint64, read store.ReadFunc) error) error {
	ctx, cancel := context.WithTimeout(ctx, loadTimeout)
	defer cancel()
	h, err := d.readHead(ctx)
	if err != nil {
		return d.translateError(err)
	}
	return fn(h.rev, func(ids []store.RecordID) (out []store.Record, err error) {
		for group := range slices.Chunk(ids, maxOps) {
			if out, err = d.appendRecords(ctx, h, out, group); err != nil {
				return nil, d.translateError(err)
			}
		}
		return out, nil
	})
}

// appendRecords reads records in one request and appends them to out. It also notes their chunks, which this
// controller must delete if it becomes the leader and replaces the records.
func (d *DB) appendRecords(
	ctx context.Context, h head, out []store.Record, ids []store.RecordID,
) ([]store.Record, error) {
	gets := make([]clientv3.Op, len(ids))
	for i, id := range ids {
		gets[i] = clientv3.OpGet(d.prefix+recordKey(id.Kind, id.Key), clientv3.WithRev(h.etcdRev))
	}
	r, err := d.read(ctx, gets...)
	if err != nil {
		return nil, err
	}
	chunkKeys := map[string][]string{}
	for i, id := range ids {
		key := recordKey(id.Kind, id.Key)
		value, isPending := h.changed[key]
		if !isPending {
			value = []byte(responseValue(r.Responses[i]))
		}
		rec := store.Record{Kind: id.Kind, Key: id.Key}
		chunkKeys[key] = nil
		if len(value) > 0 {
			if rec, chunkKeys[key], err = d.decodeWithChunks(ctx, h, key, value); err != nil {
				return nil, err
			}
		}
		out = append(out, rec)
	}
	d.setChunks(chunkKeys)
	return out, nil
}

// decodeWithChunks is like decode, but first reads the record's chunks if it has any.
func (d *DB) decodeWithChunks(ctx context.Context, h head, key string, value []byte) (store.Record, []string, error) {
	chunks := map[string][]byte{}
	header, _, _ := bytes.Cut(value, []byte("\n"))
	if rev, _, isChunked := strings.Cut(string(header), " "); isChunked {
		dir := dirChunk + rev + "/" + strings.TrimPrefix(key, dirObject) + "/"
		if err := d.scan(ctx, dir, h, func(key string, data []byte) { chunks[key] = data }); err != nil {
			return store.Record{}, nil, err
		}
	}
	rec, chunkKeys, reason := decode(key, value, chunks)
	if reason != "" {
		return rec, nil, fmt.Errorf("%w: %s: %s", store.ErrBadRecord, key, reason)
	}
	return rec, chunkKeys, nil
}
