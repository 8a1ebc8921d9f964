package etcd

import (
	"context"
	"crypto/rand"
	"fmt"
	"strconv"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// Apply implements store.Store.
func (d *DB) Apply(ctx context.Context, lease store.Lease, base uint64, changes []store.Change) (uint64, error) {
	for _, c := range changes {
		if err := store.CheckChange(c); err != nil {
			return 0, fmt.Errorf("cannot write to the database: %w", err)
		}
	}
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	if lease.Holder == "" {
		return 0, lease.Fence(lease) // an empty holder would match the owner of a free lease
	}
	groups, chunks := d.plan(base+1, changes)
	b := batch{lease: lease, base: base, id: rand.Text(), groups: groups}
	if err := d.retry(ctx, len(b.groups), func(ctx context.Context) error { return d.write(ctx, b) }); err != nil {
		return 0, d.translateError(err)
	}
	d.setChunks(chunks)
	d.compact(ctx)
	return base + 1, nil
}

// batch holds the changes of one revision.
type batch struct {
	lease  store.Lease
	base   uint64
	id     string
	groups []group
}

func (d *DB) write(ctx context.Context, b batch) error {
	writes := []clientv3.Op{d.put(keyRev, strconv.FormatUint(b.base+1, 10)), d.put(keyBatchID, b.id)}
	p := stagedBatch{BatchID: b.id, Groups: len(b.groups)}
	switch len(b.groups) {
	case 0: // nothing to write
	case 1:
		writes = append(writes, d.ops(b.groups[0])...)
	default:
		if err := d.stage(ctx, b); err != nil {
			return err
		}
		writes = append(writes, d.put(keyPending, p.String()))
	}
	r, err := d.client.Txn(ctx).
		If(d.valueIs(keyOwner, owner(b.lease)), d.valueIs(keyRev, strconv.FormatUint(b.base, 10)),
			d.keyMissing(keyPending)).
		Then(writes...).
		Else(d.get(keyOwner), d.get(keyRev), d.get(keyBatchID), d.get(keyPending)).Commit()
	if err != nil {
		return err
	}
	if !r.Succeeded {
		current := make([]string, len(r.Responses))
		for i, x := range r.Responses {
			current[i] = responseValue(x)
		}
		return d.explainRejection(ctx, b, current[0], current[1], current[2], current[3])
	}
	if len(b.groups) > 1 {
		d.tryExpand(ctx, p)
	}
	return nil
}

// explainRejection returns the reason why a batch's transaction did not succeed. It returns nil if an earlier
// attempt has already written the batch.
func (d *DB) explainRejection(ctx context.Context, b batch, storedOwner, rev, batchID, pendingValue string) error {
	if batchID == b.id {
		return nil
	}
	if storedOwner != owner(b.lease) {
		stored, _, err := d.readLease(ctx)
		if err != nil {
			return err
		}
		if err := stored.Fence(b.lease); err != nil {
			return err
		}
		return errRetry
	}
	if rev != strconv.FormatUint(b.base, 10) {
		return fmt.Errorf("%w: it is at revision %s, not %d", store.ErrStale, rev, b.base)
	}
	if pendingValue != "" {
		if err := d.expand(ctx, pendingValue); err != nil {
			return err
		}
	}
	return errRetry
}

// compactEvery is the number of writes between compactions of etcd's history.
const compactEvery = 5000

// compact keeps etcd's history from filling its quota. It compacts only up to the revision seen at the
// previous compaction, because other clients may still be reading newer revisions.
func (d *DB) compact(ctx context.Context) {
	d.mu.Lock()
	d.writes++
	due := d.writes%compactEvery == 0
	compactRev := d.compactRev
	d.mu.Unlock()
	if !due {
		return
	}
	r, err := d.client.Get(ctx, d.prefix+keyRev)
	if err == nil && compactRev > 0 {
		_, err = d.client.Compact(ctx, compactRev)
	}
	if err != nil {
		d.log.WarnContext(ctx, "failed to compact the etcd history", "err", err)
		return
	}
	d.mu.Lock()
	d.compactRev = r.Header.Revision
	d.mu.Unlock()
}
