package etcd

import (
	"context"
	"errors"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// unfold writes the records of a pending batch. Any controller may do it, also several at
// the same time: all write the same, and only while the batch is pending.
func (d *DB) unfold(ctx context.Context, waiting string) error {
	p, err := parsePending(waiting)
	if err != nil {
		return err
	}
	groups, err := d.staged(ctx, p, 0)
	if errors.Is(err, errGone) {
		return nil
	}
	if err != nil {
		return err
	}
	still := d.is(keyPending, waiting)
	for _, g := range groups {
		r, err := d.client.Txn(ctx).If(still).Then(d.ops(g)...).Commit()
		if err != nil {
			return err
		}
		if !r.Succeeded {
			return nil
		}
	}
	_, err = d.client.Txn(ctx).If(still).
		Then(clientv3.OpDelete(d.prefix+keyPending), clientv3.OpDelete(d.prefix+dirStaged+p.Mark+"/", clientv3.WithPrefix())).Commit()
	return err
}

// unfoldLater unfolds a batch that has just become valid. If that fails, the next write does it.
func (d *DB) unfoldLater(ctx context.Context, p pending) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), patience)
	defer cancel()
	if err := d.unfold(ctx, p.String()); err != nil {
		d.log.WarnContext(ctx, "a large change is stored, but not sorted into etcd's keys yet", "err", err)
	}
}

// tidy removes what former controllers have staged and did not finish. They cannot write any
// more; what they made valid is unfolded.
//
// The request may be applied arbitrarily late, so it holds only while nothing has been staged since.
func (d *DB) tidy(ctx context.Context, lease store.Lease) {
	r, err := d.client.Get(ctx, d.prefix+keyPending)
	if err == nil && len(r.Kvs) > 0 {
		err = d.unfold(ctx, string(r.Kvs[0].Value))
	}
	if err == nil {
		staged := d.prefix + dirStaged
		unchanged := clientv3.Compare(clientv3.ModRevision(staged), "<", r.Header.Revision+1).WithPrefix()
		_, err = d.client.Txn(ctx).If(d.is(keyOwner, owner(lease)), d.missing(keyPending), unchanged).
			Then(clientv3.OpDelete(staged, clientv3.WithPrefix())).Commit()
	}
	if err != nil {
		d.log.WarnContext(ctx, "what a former controller has left in etcd stays", "err", err)
	}
}
