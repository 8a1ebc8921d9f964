package crd

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

const (
	// collectInterval is how often the garbage collector runs.
	collectInterval = time.Minute
	// gracePeriod is how long a chunk must have been unreferenced before it is deleted.
	gracePeriod = 10 * time.Minute
)

// chunkSuffix matches the suffix that writeSegment appends to the name of the head to form the name of a
// chunk.
var chunkSuffix = regexp.MustCompile(`^-[a-z2-7]{26,}-[0-9]+$`)

// orphan records when a chunk was first seen unreferenced, and the version of the head at that time.
type orphan struct {
	since   time.Time
	version string
}

// isChunk reports whether an object is a chunk of this database, as opposed to another database in the
// namespace.
func (d *DB) isChunk(name string) bool {
	suffix, ok := strings.CutPrefix(name, d.name)
	return ok && chunkSuffix.MatchString(suffix)
}

func (d *DB) runCollector(ctx context.Context) {
	t := time.NewTicker(collectInterval)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
		if err := d.collect(ctx, time.Now()); err != nil && ctx.Err() == nil {
			d.log.Warn("garbage collection of the database failed and will be retried", "err", err)
		}
	}
}

// collect deletes unreferenced chunks after the grace period, provided that this controller holds the
// lease and that all referenced chunks can be read.
func (d *DB) collect(ctx context.Context, now time.Time) error {
	lease := d.lease.Load()
	if lease == nil {
		return nil
	}
	d.maintenance.Lock()
	defer d.maintenance.Unlock()
	ctx, cancel := context.WithTimeout(ctx, mergeTimeout)
	defer cancel()
	// List the chunks before reading the head, so that every listed chunk was written for this head or an
	// older version.
	names, err := d.api.names(ctx)
	if err != nil {
		return fmt.Errorf("cannot list the chunks: %w", err)
	}
	h, err := d.readHead(ctx)
	if err != nil {
		return fmt.Errorf("cannot read the head: %w", err)
	}
	if store.Lease(h.Lease).Fence(*lease) != nil {
		d.lease.CompareAndSwap(lease, nil)
		return nil // the new leader collects the garbage
	}
	expired := d.markOrphans(names, h, now)
	if len(expired) == 0 {
		return nil
	}
	if _, err := d.readSegments(ctx, h.Segments); err != nil {
		return fmt.Errorf("cannot verify the referenced chunks: %w", err)
	}
	for _, name := range expired {
		if err := d.api.remove(ctx, name); err != nil {
			return fmt.Errorf("cannot delete chunk %s: %w", name, err)
		}
	}
	return nil
}

// markOrphans records the unreferenced chunks and returns the chunks that may be deleted. A chunk may be
// deleted only after the head has changed since the chunk was first seen unreferenced. Until then, a delayed
// write of the head could still succeed and reference the chunk, no matter how much time has passed.
func (d *DB) markOrphans(names []string, h *head, now time.Time) (expired []string) {
	referenced, orphans := h.chunks(), map[string]orphan{}
	for _, name := range names {
		if !d.isChunk(name) || slices.Contains(referenced, name) {
			continue
		}
		o, known := d.orphans[name]
		if !known {
			o = orphan{since: now, version: h.version}
		}
		orphans[name] = o
		if o.version != h.version && now.Sub(o.since) >= gracePeriod {
			expired = append(expired, name)
		}
	}
	d.orphans = orphans
	return expired
}
