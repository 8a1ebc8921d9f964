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
			return 0, fmt.Errorf("write to database: %w", err)
		}
	}
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	if lease.Holder == "" {
		return 0, lease.Fence(lease) // without a name it would look like the owner of a free lease
	}
	groups, parts := d.plan(base+1, changes)
	b := batch{lease: lease, base: base, mark: rand.Text(), groups: groups}
	if err := d.persist(ctx, len(b.groups), func(ctx context.Context) error { return d.write(ctx, b) }); err != nil {
		return 0, d.fault(err)
	}
	d.setParts(parts)
	d.compact(ctx)
	return base + 1, nil
}

// batch is what one revision changes.
type batch struct {
	lease  store.Lease
	base   uint64
	mark   string
	groups []group
}

func (d *DB) write(ctx context.Context, b batch) error {
	writes := []clientv3.Op{d.put(keyRev, strconv.FormatUint(b.base+1, 10)), d.put(keyMark, b.mark)}
	p := pending{Mark: b.mark, Groups: len(b.groups)}
	switch len(b.groups) {
	case 0:
	case 1:
		writes = append(writes, d.ops(b.groups[0])...)
	default:
		if err := d.stage(ctx, b); err != nil {
			return err
		}
		writes = append(writes, d.put(keyPending, p.String()))
	}
	r, err := d.client.Txn(ctx).
		If(d.is(keyOwner, owner(b.lease)), d.is(keyRev, strconv.FormatUint(b.base, 10)), d.missing(keyPending)).
		Then(writes...).
		Else(d.get(keyOwner), d.get(keyRev), d.get(keyMark), d.get(keyPending)).Commit()
	if err != nil {
		return err
	}
	if !r.Succeeded {
		now := make([]string, len(r.Responses))
		for i, x := range r.Responses {
			now[i] = value(x)
		}
		return d.refused(ctx, b, now[0], now[1], now[2], now[3])
	}
	if len(b.groups) > 1 {
		d.unfoldLater(ctx, p)
	}
	return nil
}

// refused says why a batch was not written, or nil if it was at an earlier try.
func (d *DB) refused(ctx context.Context, b batch, owned, rev, mark, waiting string) error {
	if mark == b.mark {
		return nil
	}
	if owned != owner(b.lease) {
		have, _, err := d.readLease(ctx)
		if err != nil {
			return err
		}
		if err := have.Fence(b.lease); err != nil {
			return err
		}
		return errAgain
	}
	if rev != strconv.FormatUint(b.base, 10) {
		return fmt.Errorf("%w: it is at revision %s, not %d", store.ErrStale, rev, b.base)
	}
	if waiting != "" {
		if err := d.unfold(ctx, waiting); err != nil {
			return err
		}
	}
	return errAgain
}

// compactEvery is after how many writes etcd may forget what the keys held before.
const compactEvery = 5000

// compact keeps etcd's history from filling its space. What others may still be reading stays:
// a revision is forgotten only after as many writes again.
func (d *DB) compact(ctx context.Context) {
	d.mu.Lock()
	d.writes++
	due := d.writes%compactEvery == 0
	old := d.old
	d.mu.Unlock()
	if !due {
		return
	}
	r, err := d.client.Get(ctx, d.prefix+keyRev)
	if err == nil && old > 0 {
		_, err = d.client.Compact(ctx, old)
	}
	if err != nil {
		d.log.WarnContext(ctx, "etcd's history grows: it cannot be compacted", "err", err)
		return
	}
	d.mu.Lock()
	d.old = r.Header.Revision
	d.mu.Unlock()
}
