package shipping

import (
	"context"
	"crypto/sha256"
	"fmt"
	"sync"

	"golang.org/x/sync/errgroup"
)

// uploader uploads parts concurrently and records the progress in part order. The recorded parts are known to
// be stored; later parts may have been stored as well.
type uploader struct {
	*Sender
	key       string
	partBytes int
	buffers   freeList
	inFlight  sync.WaitGroup
	// started is the number of parts of the current segment whose upload has started.
	started int

	mu       sync.Mutex
	progress Progress
	// recorded is the number of recorded parts of the current segment. outOfOrder holds, by number, the parts that
	// finished before an earlier part.
	recorded   int
	outOfOrder map[int]Part
}

func newUploader(s *Sender, key string, done Progress, partBytes int) *uploader {
	u := &uploader{Sender: s, key: key, partBytes: partBytes, progress: done, outOfOrder: map[int]Part{},
		buffers: newFreeList(maxUploads+1, partBytes+maxEncryptionOverhead)}
	for _, p := range done.Parts {
		if p.Segment == done.Segment {
			u.recorded++
		}
	}
	u.started = u.recorded
	return u
}

// sendRemaining uploads the parts that are still missing.
func (u *uploader) sendRemaining(ctx context.Context, src *Source) error {
	var last Part
	if n := len(u.progress.Parts); n > 0 {
		last = u.progress.Parts[n-1]
	}
	if last.Frames < 0 {
		return nil // all parts are uploaded
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(1 + min(max(maxUploadBytes/u.partBytes, 1), maxUploads))
	g.Go(func() error {
		return u.assemble(ctx, g, src, Part{Frames: last.Frames, Count: last.Count, CRC: last.CRC})
	})
	return g.Wait()
}

// assemble combines the frames that follow part into new parts and uploads them in g.
func (u *uploader) assemble(ctx context.Context, g *errgroup.Group, src *Source, part Part) error {
	dataKey := u.progress.DataKey
	w, err := newPartWriter(make([]byte, 0, min(src.Bytes(), int64(u.buffers.bytes))), u.partBytes, dataKey)
	if err != nil {
		return err
	}
	frames := producer{src: src, from: position{part.Frames, part.CRC}}
	frames.onSkipped = func(n int64) { notify(u.OnRead, n) }
	err = frames.run(ctx, func(f frame) (err error) {
		if !w.hasRoomFor(f.data) {
			w.pad()
			if err := u.startPart(ctx, g, part, w.finish()); err != nil {
				return err
			}
			if w, err = newPartWriter(u.buffers.get(), u.partBytes, dataKey); err != nil {
				return err
			}
		}
		w.write(f.data)
		part.Frames, part.CRC = f.end.frames, f.end.crc
		part.Count.add(f.count)
		notify(u.OnRead, f.bytesRead)
		return nil
	})
	if err != nil {
		return err
	}
	end, err := src.appendEnd(nil, part.Count)
	if err != nil {
		return err
	}
	w.write(end)
	part.Frames = -1
	return u.startPart(ctx, g, part, w.finish())
}

// startPart starts the upload of a part, in a new segment if the current segment is full.
func (u *uploader) startPart(ctx context.Context, g *errgroup.Group, p Part, data []byte) error {
	if u.started == u.maxParts() && !u.Unsegmented {
		if u.inFlight.Wait(); u.recorded < u.started {
			<-ctx.Done() // a part has failed, and g reports its error
			return ctx.Err()
		}
		if err := u.nextSegment(ctx); err != nil {
			return err
		}
	}
	u.started++
	number := u.started
	u.inFlight.Add(1)
	g.Go(func() error {
		defer u.inFlight.Done()
		defer u.buffers.put(data)
		return u.put(ctx, number, p, data)
	})
	return nil
}

func (u *uploader) put(ctx context.Context, number int, p Part, data []byte) error {
	sum := sha256.Sum256(data)
	err := u.Retry.Do(ctx, func() (err error) {
		p.Tag, err = u.Store.PutPart(ctx, u.segmentKey(), u.progress.ID, number, data, sum)
		return err
	})
	if err != nil {
		return fmt.Errorf("cannot send part %d of object %s: %w", number, u.segmentKey(), err)
	}
	p.Bytes, p.Sum, p.Segment = int64(len(data)), sum[:], u.progress.Segment
	notify(u.OnSent, p.Bytes)
	return u.record(number, p)
}

func (u *uploader) record(number int, p Part) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.outOfOrder[number] = p
	if number != u.recorded+1 {
		return nil
	}
	for arrived := true; arrived; p, arrived = u.outOfOrder[u.recorded+1] {
		u.recorded++
		delete(u.outOfOrder, u.recorded)
		u.progress.Parts = append(u.progress.Parts, p)
	}
	return u.save(false)
}

func (u *uploader) save(isCompleting bool) error {
	if u.Save == nil {
		return nil
	}
	progress := u.progress
	progress.Completing = isCompleting
	if err := u.Save(progress); err != nil {
		return fmt.Errorf("cannot save the progress: %w", err)
	}
	return nil
}
