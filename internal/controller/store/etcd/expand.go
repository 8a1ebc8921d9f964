package etcd

import (
	"context"
	"errors"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// readTimeoutPerGroup is the extra time for reading each group of a staged batch.
const readTimeoutPerGroup = 20 * time.Millisecond

// expand writes the records of a pending batch. Any controller may do this, even concurrently with others,
// because all of them write the same values and only while the batch is pending.
//
// It continues as long as etcd responds, regardless of ctx. Every attempt starts at the beginning, so a time
// limit would block all writes after a batch that is too large for it.
func (d *DB) expand(ctx context.Context, pendingValue string) error {
	p, err := parseStagedBatch(pendingValue)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	watchdog := time.AfterFunc(retryTimeout+time.Duration(p.Groups)*readTimeoutPerGroup, cancel)
	defer watchdog.Stop()
	groups, err := d.readStaged(ctx, p, 0)
	if errors.Is(err, errKeyDeleted) {
		return nil
	}
	if err != nil {
		return err
	}
	stillPending := d.valueIs(keyPending, pendingValue)
	for _, g := range groups {
		watchdog.Reset(attemptTimeout)
		r, err := d.client.Txn(ctx).If(stillPending).Then(d.ops(g)...).Commit()
		if err != nil {
			return err
		}
		if !r.Succeeded {
			return nil
		}
	}
	_, err = d.client.Txn(ctx).If(stillPending).
		Then(clientv3.OpDelete(d.prefix+keyPending),
			clientv3.OpDelete(d.prefix+dirStaged+p.BatchID+"/", clientv3.WithPrefix())).Commit()
	return err
}

// tryExpand expands a batch that has just been committed. If that fails, the next write expands it.
func (d *DB) tryExpand(ctx context.Context, p stagedBatch) {
	if err := d.expand(ctx, p.String()); err != nil {
		d.log.WarnContext(ctx, "failed to expand a large committed batch; the next write will retry", "err", err)
	}
}

// cleanStaged deletes the uncommitted batches that previous controllers staged. Those controllers can no
// longer write. If one of their batches is still pending, it does nothing: expanding the batch may take longer
// than the new lease lasts, and is left to the next write.
//
// The delete request may be applied arbitrarily late. It is therefore conditional on no batch having been
// staged after this function read the pending key.
func (d *DB) cleanStaged(ctx context.Context, lease store.Lease) {
	r, err := d.client.Get(ctx, d.prefix+keyPending)
	if err == nil {
		staged := d.prefix + dirStaged
		unchanged := clientv3.Compare(clientv3.ModRevision(staged), "<", r.Header.Revision+1).WithPrefix()
		_, err = d.client.Txn(ctx).If(d.valueIs(keyOwner, owner(lease)), d.keyMissing(keyPending), unchanged).
			Then(clientv3.OpDelete(staged, clientv3.WithPrefix())).Commit()
	}
	if err != nil {
		d.log.WarnContext(ctx, "failed to delete temporary etcd keys of a previous controller's unfinished writes",
			"err", err)
	}
}
