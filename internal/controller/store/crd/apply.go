package crd

import (
	"context"
	"fmt"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// Apply implements store.Store.
func (d *DB) Apply(ctx context.Context, l store.Lease, base uint64, changes []store.Change) (uint64, error) {
	size, entries := 0, make([]entry, 0, len(changes))
	for _, c := range changes {
		if err := store.CheckChange(c); err != nil {
			return 0, fmt.Errorf("cannot write to the database: %w", err)
		}
		entries = append(entries, entry{c.Kind, c.Key, base + 1, c.Data})
		size += entries[len(entries)-1].size()
	}
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	wroteSegment := false
	err := d.updateHead(ctx, func(ctx context.Context, h *head) error {
		if err := store.Lease(h.Lease).Fence(l); err != nil {
			return err
		}
		if h.Revision != base {
			return fmt.Errorf("%w: it is at revision %d, not %d", store.ErrStale, h.Revision, base)
		}
		h.Revision++
		total := size
		for _, e := range h.tail {
			total += e.size()
		}
		h.tail = append(h.tail, entries...)
		if wroteSegment = total > maxTailBytes; !wroteSegment {
			return nil
		}
		p, err := d.writeSegment(ctx, h.tail)
		h.Segments, h.tail = append(h.Segments, p), nil
		return err
	})
	if err != nil {
		return 0, err
	}
	if wroteSegment {
		d.mergeInBackground(l)
	}
	return base + 1, nil
}

// Load implements store.Store.
func (d *DB) Load(ctx context.Context) (snap store.Snapshot, err error) {
	err = d.retry(ctx, func(ctx context.Context) error {
		h, err := d.readHead(ctx)
		if err != nil {
			return err
		}
		snap, err = d.readContent(ctx, h)
		if !hasStatus(err, notFound) {
			return err
		}
		current, readErr := d.readHead(ctx)
		if readErr != nil {
			return readErr
		}
		if !slices.Equal(current.chunks(), h.chunks()) {
			return errRetry // the chunk may have been merged and garbage-collected
		}
		return d.damagedError("a chunk is missing: " + err.Error())
	})
	return snap, d.translateError(err)
}
