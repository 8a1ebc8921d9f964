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
	// readers is how many chunks are read at a time.
	readers = 8
	// together is how many pieces of a level are merged into one of the next.
	together = 8
	// mergeLimit bounds how long that may take.
	mergeLimit = 2 * time.Minute
)

// seal writes changes to chunks, which mean nothing until the head names them.
func (d *DB) seal(ctx context.Context, entries []entry) (piece, error) {
	var p piece
	data, err := pack(entries)
	if err != nil {
		return p, err
	}
	id := strings.ToLower(rand.Text())
	for part := range slices.Chunk(data, chunkBytes) {
		name := fmt.Sprintf("%s-%s-%d", d.name, id, len(p.Chunks))
		if _, err := d.api.write(ctx, http.MethodPost, name, object{Data: part}); err != nil && !is(err, conflict) {
			return p, err
		}
		p.Chunks = append(p.Chunks, name)
	}
	return p, nil
}

// open reads the changes of pieces, in order.
func (d *DB) open(ctx context.Context, pieces []piece) ([][]entry, error) {
	out := make([][]entry, len(pieces))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(readers)
	for i, p := range pieces {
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

// place is where a record is.
type place struct{ kind, key string }

// last has the records as the last change of each has left them.
func last(changes ...[]entry) map[place]entry {
	out := map[place]entry{}
	for _, some := range changes {
		for _, e := range some {
			out[place{e.Kind, e.Key}] = e
		}
	}
	return out
}

// content is everything that a head says.
func (d *DB) content(ctx context.Context, h *head) (store.Snapshot, error) {
	snap := store.Snapshot{Rev: h.Revision}
	changes, err := d.open(ctx, h.Pieces)
	if err != nil {
		return snap, err
	}
	for at, e := range last(append(changes, h.tail)...) {
		switch {
		case e.Data == nil:
		case !json.Valid(e.Data):
			snap.Bad = append(snap.Bad, store.Bad{Kind: at.kind, Key: at.key, Why: "the value in Kubernetes is none of a record's", Lost: true})
		default:
			snap.Records = append(snap.Records, store.Record{Kind: at.kind, Key: at.key, Rev: e.Rev, Data: e.Data})
		}
	}
	slices.SortFunc(snap.Records, func(a, b store.Record) int { return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Key, b.Key)) })
	return snap, nil
}

// mergeLater merges pieces beside the writes that follow.
func (d *DB) mergeLater(l store.Lease) {
	d.busyLock.Lock()
	defer d.busyLock.Unlock()
	if d.busy || d.life.Err() != nil {
		return
	}
	d.busy = true
	d.merging.Go(func() {
		ctx, cancel := context.WithTimeout(d.life, mergeLimit)
		defer cancel()
		for more, err := true, error(nil); more; {
			if more, err = d.merge(ctx, l); err != nil && d.life.Err() == nil {
				d.log.Warn("pieces of the database were not merged; it is tried again after later changes", "err", err)
			}
		}
		d.busyLock.Lock()
		defer d.busyLock.Unlock()
		d.busy = false
	})
}

// mature are pieces that are to become one: the first so many of one level. They are next to each
// other, as merged ones take the place of what they were made of.
func mature(pieces []piece) (at int, ok bool) {
	for i := range pieces {
		if i+together <= len(pieces) && pieces[i].Level == pieces[i+together-1].Level {
			return i, true
		}
	}
	return 0, false
}

// merge makes one piece of several; more tells that others may be left.
func (d *DB) merge(ctx context.Context, l store.Lease) (more bool, err error) {
	d.maintenance.Lock()
	defer d.maintenance.Unlock()
	h, err := d.readHead(ctx)
	if err != nil {
		return false, err
	}
	at, ok := mature(h.Pieces)
	if !ok {
		return false, nil
	}
	old := h.Pieces[at : at+together]
	changes, err := d.open(ctx, old)
	if err != nil {
		return false, err
	}
	records := last(changes...)
	if at == 0 {
		// Nothing is below that a deletion could hide.
		maps.DeleteFunc(records, func(_ place, e entry) bool { return e.Data == nil })
	}
	merged, err := d.seal(ctx, slices.Collect(maps.Values(records)))
	merged.Level = old[0].Level + 1
	if err == nil {
		err = d.change(ctx, func(_ context.Context, h *head) error {
			if err := store.Lease(h.Lease).Fence(l); err != nil {
				return err
			}
			if at+together > len(h.Pieces) || !slices.EqualFunc(h.Pieces[at:at+together], old, func(a, b piece) bool { return slices.Equal(a.Chunks, b.Chunks) }) {
				return errors.New("somebody else has merged them")
			}
			h.Pieces = slices.Replace(h.Pieces, at, at+together, merged)
			return nil
		})
	}
	// The head may name either set of chunks after an error, so deleting is left to the collector.
	return err == nil, err
}
