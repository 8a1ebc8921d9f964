package crd

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

const (
	// maxParallelReads is the number of segments that are read concurrently.
	maxParallelReads = 8
	// mergeFanIn is the number of segments of one level that are merged into a segment of the next level.
	mergeFanIn = 8
	// mergeTimeout limits how long merging may take.
	mergeTimeout = 2 * time.Minute
)

// writeSegment writes changes to the chunks of a new segment. The chunks have no effect until the head references
// them.
func (d *DB) writeSegment(ctx context.Context, entries []entry) (segment, error) {
	var p segment
	data, err := pack(entries)
	if err != nil {
		return p, err
	}
	id := strings.ToLower(rand.Text())
	for part := range slices.Chunk(data, chunkBytes) {
		name := fmt.Sprintf("%s-%s-%d", d.name, id, len(p.Chunks))
		if _, err := d.api.write(ctx, http.MethodPost, name, kubeObject{Data: part}); err != nil &&
			!hasStatus(err, conflict) {
			return p, err
		}
		p.Chunks = append(p.Chunks, name)
	}
	return p, nil
}

// readSegments reads the changes in the given segments, in order.
func (d *DB) readSegments(ctx context.Context, segments []segment) ([][]entry, error) {
	out := make([][]entry, len(segments))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(maxParallelReads)
	for i, p := range segments {
		g.Go(func() error {
			var data []byte
			for _, name := range p.Chunks {
				o, err := d.api.read(ctx, name)
				if err != nil {
					return err
				}
				data = append(data, o.Data...)
			}
			var err error
			out[i], err = unpack(data)
			return err
		})
	}
	return out, g.Wait()
}

// recordID identifies a record.
type recordID struct{ kind, key string }

// latestEntries returns the last entry for each record.
func latestEntries(changes ...[]entry) map[recordID]entry {
	out := map[recordID]entry{}
	for _, entries := range changes {
		for _, e := range entries {
			out[recordID{e.Kind, e.Key}] = e
		}
	}
	return out
}

// readContent reads all records that a head references.
func (d *DB) readContent(ctx context.Context, h *head) (store.Snapshot, error) {
	snap := store.Snapshot{Rev: h.Revision}
	changes, err := d.readSegments(ctx, h.Segments)
	if err != nil {
		return snap, err
	}
	for id, e := range latestEntries(append(changes, h.tail)...) {
		switch {
		case e.Data == nil: // a deletion
		case !json.Valid(e.Data):
			snap.Bad = append(snap.Bad, store.BadRecord{
				Kind:     id.kind,
				Key:      id.key,
				Reason:   "the value in Kubernetes is not valid JSON",
				DataLost: true,
			})
		default:
			snap.Records = append(snap.Records, store.Record{Kind: id.kind, Key: id.key, Rev: e.Rev, Data: e.Data})
		}
	}
	slices.SortFunc(snap.Records, func(a, b store.Record) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Key, b.Key))
	})
	return snap, nil
}

// mergeInBackground merges segments concurrently with subsequent writes.
func (d *DB) mergeInBackground(l store.Lease) {
	d.mergeMu.Lock()
	defer d.mergeMu.Unlock()
	if d.mergeRunning || d.bgCtx.Err() != nil {
		return
	}
	d.mergeRunning = true
	d.merging.Go(func() {
		ctx, cancel := context.WithTimeout(d.bgCtx, mergeTimeout)
		defer cancel()
		for more := true; more; {
			var err error
			if more, err = d.merge(ctx, l); err != nil && d.bgCtx.Err() == nil {
				d.log.Warn("failed to merge database segments; will retry after later changes", "err", err)
			}
		}
		d.mergeMu.Lock()
		defer d.mergeMu.Unlock()
		d.mergeRunning = false
	})
}

// findMergeable returns the index of the first run of mergeFanIn segments with the same level. Segments of
// one level are adjacent, because a merged segment takes the place of its inputs.
func findMergeable(segments []segment) (start int, ok bool) {
	for i := range segments {
		if i+mergeFanIn <= len(segments) && segments[i].Level == segments[i+mergeFanIn-1].Level {
			return i, true
		}
	}
	return 0, false
}

// merge merges one run of segments, and reports whether more runs may remain.
func (d *DB) merge(ctx context.Context, l store.Lease) (more bool, err error) {
	d.maintenance.Lock()
	defer d.maintenance.Unlock()
	h, err := d.readHead(ctx)
	if err != nil {
		return false, err
	}
	start, ok := findMergeable(h.Segments)
	if !ok {
		return false, nil
	}
	old := h.Segments[start : start+mergeFanIn]
	changes, err := d.readSegments(ctx, old)
	if err != nil {
		return false, err
	}
	records := latestEntries(changes...)
	if start == 0 {
		// There are no older segments, so deletion entries are no longer needed.
		maps.DeleteFunc(records, func(_ recordID, e entry) bool { return e.Data == nil })
	}
	merged, err := d.writeSegment(ctx, slices.Collect(maps.Values(records)))
	merged.Level = old[0].Level + 1
	if err == nil {
		err = d.updateHead(ctx, func(_ context.Context, h *head) error {
			if err := store.Lease(h.Lease).Fence(l); err != nil {
				return err
			}
			if start+mergeFanIn > len(h.Segments) || !slices.EqualFunc(h.Segments[start:start+mergeFanIn], old,
				func(a, b segment) bool { return slices.Equal(a.Chunks, b.Chunks) }) {
				return errors.New("cannot merge the database's log segments: another controller merged them first")
			}
			h.Segments = slices.Replace(h.Segments, start, start+mergeFanIn, merged)
			return nil
		})
	}
	// After an error the head may reference either set of chunks, so deletion is left to the garbage
	// collector.
	return err == nil, err
}
