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

// Limits of a server that nobody has configured are 128 operations a transaction and 1.5 MiB a
// request.
const (
	maxOps   = 120
	maxBytes = 1 << 20
	maxValue = 512 << 10
)

// op writes a key below the prefix, or deletes it when Value is nil.
type op struct {
	Key   string
	Value []byte
}

// group is what fits into one transaction.
type group []op

// recordKey is where a record is.
func recordKey(kind, key string) string {
	return dirObject + url.PathEscape(kind) + "/" + url.PathEscape(key)
}

// plan turns changes into writes of keys; the last change of a record decides. It also returns the new
// parts of the changed records, which are valid only once the batch is confirmed.
func (d *DB) plan(rev uint64, changes []store.Change) ([]group, map[string][]string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	last := make(map[string]int, len(changes))
	for i, c := range changes {
		last[recordKey(c.Kind, c.Key)] = i
	}
	var out []group
	parts := map[string][]string{}
	size := 0
	add := func(o op) {
		n := len(o.Key) + len(o.Value) + 16
		if len(out) == 0 || len(out[len(out)-1]) == maxOps || size+n > maxBytes {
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
		for _, part := range d.parts[key] {
			add(op{Key: part})
		}
		parts[key] = nil
		if c.Data == nil {
			add(op{Key: key})
			continue
		}
		for rest := c.Data; len(rest) > 0 && len(c.Data) > maxValue; {
			n := min(len(rest), maxValue)
			part := fmt.Sprintf("%s%d/%s/%04d", dirPart, rev, strings.TrimPrefix(key, dirObject), len(parts[key]))
			add(op{Key: part, Value: rest[:n]})
			parts[key] = append(parts[key], part)
			rest = rest[n:]
		}
		add(op{Key: key, Value: header(rev, len(parts[key]), c.Data)})
	}
	return out, parts
}

// setParts records the parts of a confirmed batch.
func (d *DB) setParts(parts map[string][]string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for key, names := range parts {
		if len(names) == 0 {
			delete(d.parts, key)
		} else {
			d.parts[key] = names
		}
	}
}

// header is the value of a record: its revision and data, or the number of its parts.
func header(rev uint64, parts int, data []byte) []byte {
	if parts > 0 {
		return fmt.Appendf(nil, "%d %d\n", rev, parts)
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

// pending names a staged batch.
type pending struct {
	Mark   string
	Groups int
}

func (p pending) String() string { return fmt.Sprintf("%s %d", p.Mark, p.Groups) }

func (p pending) key(i int) string { return fmt.Sprintf("%s%s/%06d", dirStaged, p.Mark, i) }

func parsePending(text string) (p pending, err error) {
	if _, err = fmt.Sscanf(text, "%s %d", &p.Mark, &p.Groups); err != nil {
		return p, fmt.Errorf("read the key %s: %w", keyPending, err)
	}
	return p, nil
}

// stage writes the groups of a large batch to where they mean nothing yet.
func (d *DB) stage(ctx context.Context, b batch) error {
	p := pending{Mark: b.mark}
	for i, g := range b.groups {
		var text bytes.Buffer
		if err := gob.NewEncoder(&text).Encode(g); err != nil {
			return fmt.Errorf("encode a batch: %w", err)
		}
		r, err := d.client.Txn(ctx).If(d.is(keyOwner, owner(b.lease))).Then(d.put(p.key(i), text.String())).Commit()
		if err != nil {
			return err
		}
		if !r.Succeeded {
			return nil // the transaction that follows says why
		}
	}
	return nil
}

// staged reads the groups of a batch as they were at a revision of etcd's; 0 is the newest.
func (d *DB) staged(ctx context.Context, p pending, at int64) ([]group, error) {
	out := make([]group, p.Groups)
	for i := range out {
		r, err := d.client.Get(ctx, d.prefix+p.key(i), clientv3.WithRev(at))
		if err != nil {
			return nil, err
		}
		if len(r.Kvs) == 0 {
			return nil, fmt.Errorf("%w: a part of a batch", errGone)
		}
		if err := gob.NewDecoder(bytes.NewReader(r.Kvs[0].Value)).Decode(&out[i]); err != nil {
			return nil, fmt.Errorf("read a batch: %w", err)
		}
	}
	return out, nil
}

// errGone means that somebody else has finished the work.
var errGone = errors.New("the key is not there any more")
