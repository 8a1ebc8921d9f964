package etcd

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// By default, etcd limits a transaction to 128 operations and a request to 1.5 MiB.
const (
	maxOps          = 120
	maxRequestBytes = 1 << 20
	maxValueBytes   = 512 << 10
)

// op writes a key relative to the prefix, or deletes it if Value is nil.
type op struct {
	Key   string
	Value []byte
}

// group is a list of operations that fits into one transaction.
type group []op

// recordKey returns the etcd key of a record.
func recordKey(kind, key string) string {
	return dirObject + url.PathEscape(kind) + "/" + url.PathEscape(key)
}

// plan converts changes to groups of key operations; the last change to a record wins. It also returns the
// new chunks of the changed records, which are valid only once the batch is confirmed.
func (d *DB) plan(rev uint64, changes []store.Change) ([]group, map[string][]string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	last := make(map[string]int, len(changes))
	for i, c := range changes {
		last[recordKey(c.Kind, c.Key)] = i
	}
	var out []group
	chunks := map[string][]string{}
	size := 0
	add := func(o op) {
		n := len(o.Key) + len(o.Value) + 16
		if len(out) == 0 || len(out[len(out)-1]) == maxOps || size+n > maxRequestBytes {
			out, size = append(out, nil), 0
		}
		out[len(out)-1] = append(out[len(out)-1], o)
		size += n
	}
	for i, c := range changes {
		key := recordKey(c.Kind, c.Key)
		if last[key] != i {
			continue
		}
		for _, chunk := range d.chunks[key] {
			add(op{Key: chunk})
		}
		chunks[key] = nil
		if c.Data == nil {
			add(op{Key: key})
			continue
		}
		for rest := c.Data; len(rest) > 0 && len(c.Data) > maxValueBytes; {
			n := min(len(rest), maxValueBytes)
			chunk := fmt.Sprintf("%s%d/%s/%04d", dirChunk, rev, strings.TrimPrefix(key, dirObject), len(chunks[key]))
			add(op{Key: chunk, Value: rest[:n]})
			chunks[key] = append(chunks[key], chunk)
			rest = rest[n:]
		}
		add(op{Key: key, Value: encodeValue(rev, len(chunks[key]), c.Data)})
	}
	return out, chunks
}

// setChunks records the chunks of a confirmed batch.
func (d *DB) setChunks(chunks map[string][]string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for key, names := range chunks {
		if len(names) == 0 {
			delete(d.chunks, key)
		} else {
			d.chunks[key] = names
		}
	}
}

// encodeValue returns the etcd value of a record: its revision, followed by either its data or the number of
// its chunks.
func encodeValue(rev uint64, chunks int, data []byte) []byte {
	if chunks > 0 {
		return fmt.Appendf(nil, "%d %d\n", rev, chunks)
	}
	return append(append(strconv.AppendUint(nil, rev, 10), '\n'), data...)
}

func (d *DB) ops(g group) []clientv3.Op {
	out := make([]clientv3.Op, len(g))
	for i, o := range g {
		if o.Value == nil {
			out[i] = clientv3.OpDelete(d.prefix + o.Key)
		} else {
			out[i] = clientv3.OpPut(d.prefix+o.Key, string(o.Value))
		}
	}
	return out
}

// stagedBatch identifies a staged batch.
type stagedBatch struct {
	BatchID string
	Groups  int
}

func (p stagedBatch) String() string { return fmt.Sprintf("%s %d", p.BatchID, p.Groups) }

func (p stagedBatch) key(i int) string { return fmt.Sprintf("%s%s/%06d", dirStaged, p.BatchID, i) }

func parseStagedBatch(text string) (p stagedBatch, err error) {
	if _, err = fmt.Sscanf(text, "%s %d", &p.BatchID, &p.Groups); err != nil {
		return p, fmt.Errorf("cannot parse the key %s: %w", keyPending, err)
	}
	return p, nil
}

// stage writes the groups of a large batch to staging keys, where they have no effect yet.
func (d *DB) stage(ctx context.Context, b batch) error {
	p := stagedBatch{BatchID: b.id}
	for i, g := range b.groups {
		var text bytes.Buffer
		if err := gob.NewEncoder(&text).Encode(g); err != nil {
			return fmt.Errorf("cannot encode a batch: %w", err)
		}
		r, err := d.client.Txn(ctx).If(d.valueIs(keyOwner, owner(b.lease))).
			Then(d.put(p.key(i), text.String())).Commit()
		if err != nil {
			return err
		}
		if !r.Succeeded {
			return nil // the commit that follows reports the reason
		}
	}
	return nil
}

// readStaged reads the groups of a batch at the given etcd revision; 0 means the latest.
func (d *DB) readStaged(ctx context.Context, p stagedBatch, etcdRev int64) ([]group, error) {
	out := make([]group, p.Groups)
	for i := range out {
		r, err := d.client.Get(ctx, d.prefix+p.key(i), clientv3.WithRev(etcdRev))
		if err != nil {
			return nil, err
		}
		if len(r.Kvs) == 0 {
			return nil, fmt.Errorf("%w: part of a staged batch", errKeyDeleted)
		}
		if err := gob.NewDecoder(bytes.NewReader(r.Kvs[0].Value)).Decode(&out[i]); err != nil {
			return nil, fmt.Errorf("cannot decode a batch: %w", err)
		}
	}
	return out, nil
}

// errKeyDeleted means that another controller has already expanded the batch.
var errKeyDeleted = errors.New("the key no longer exists")
