package shipping

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"
)

const (
	// PartBytes is the minimum size of a part. S3 requires at least 5 MiB for all parts except the last.
	PartBytes = 6 << 20
	// maxParts is the maximum number of parts of an object.
	maxParts = 10000
	// maxUploads is the number of parts that are uploaded concurrently.
	maxUploads = 3
	// maxUploadBytes limits the total size of the parts in flight, so large parts are uploaded one at a time.
	maxUploadBytes = 24 << 20
)

// Part is one uploaded part of an object.
type Part struct {
	Tag   string `json:"tag"`
	Bytes int64  `json:"bytes"`
	// Sum is the SHA-256 hash of the part.
	Sum []byte `json:"sum"`
	// Frames is the number of frames up to and including this part, or -1 for the last part. Count counts the
	// records in these frames.
	Frames int64        `json:"frames"`
	Count  recordCounts `json:"count"`
	// CRC is the CRC-32C of a native stream up to the end of this part.
	CRC uint32 `json:"crc,omitempty"`
}

// Progress is the state of an upload. Together with the same source, it is sufficient to resume after a
// crash.
type Progress struct {
	ID string `json:"id"`
	// SourceHash is a checksum of the source's ranges. The parts are valid only for these ranges.
	SourceHash string `json:"source"`
	Parts      []Part `json:"parts,omitempty"`
}

// Sender uploads volumes to a store.
type Sender struct {
	Store Store
	Retry RetryPolicy
	// Save, if not nil, stores the progress so that a later Send can resume.
	Save func(Progress) error
	// OnRead is called with the number of volume bytes that were processed, and OnSent with the number of
	// bytes that were uploaded. Either may be nil. They are called from several goroutines.
	OnRead, OnSent func(n int64)
}

// SentObject describes a completely uploaded object.
type SentObject struct {
	Bytes int64
	Parts []Part
}

// Send uploads a volume as an object. done is the progress of an earlier call. The upload starts from the
// beginning if done is the zero value or if the store no longer has the upload. The object exists only if
// Send returns no error.
func (s *Sender) Send(ctx context.Context, key string, src Source, done Progress) (SentObject, error) {
	hash := sourceHash(src)
	if done.ID != "" && done.SourceHash == hash {
		out, err := s.send(ctx, key, src, done)
		if !errors.Is(err, ErrNotFound) && !errors.Is(err, errStreamChanged) {
			return out, err
		}
	}
	done = Progress{SourceHash: hash}
	if err := s.startUpload(ctx, key, &done); err != nil {
		return SentObject{}, err
	}
	return s.send(ctx, key, src, done)
}

// sourceHash returns a hash that changes if a source would be split into different frames.
func sourceHash(src Source) string {
	h := sha256.New()
	fmt.Fprint(h, frameBytes, src.Base != nil, src.Native != nil, src.Extents)
	return hex.EncodeToString(h.Sum(nil))
}

// startUpload starts a multipart upload after aborting any orphaned uploads of the same object.
func (s *Sender) startUpload(ctx context.Context, key string, done *Progress) error {
	if err := AbortUploads(ctx, s.Store, s.Retry, key); err != nil {
		return err
	}
	err := s.Retry.Do(ctx, func() (err error) { done.ID, err = s.Store.CreateUpload(ctx, key); return err })
	if err != nil {
		return fmt.Errorf("cannot start the upload of object %s: %w", key, err)
	}
	return s.save(*done)
}

// AbortUploads aborts all unfinished uploads of an object.
func AbortUploads(ctx context.Context, store Store, p RetryPolicy, key string) error {
	err := p.Do(ctx, func() error {
		unfinished, err := store.ListUploads(ctx, key)
		for _, u := range unfinished {
			if err == nil && u.Key == key {
				err = store.AbortUpload(ctx, key, u.ID)
			}
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("cannot abort unfinished uploads of object %s: %w", key, err)
	}
	return nil
}

func (s *Sender) send(ctx context.Context, key string, src Source, done Progress) (SentObject, error) {
	var out SentObject
	run := sendState{Sender: s, key: key, src: &src, progress: done, partBytes: partSize(src.Bytes())}
	if err := run.sendRemaining(ctx); err != nil {
		return out, err
	}
	var tags []string
	for _, p := range run.progress.Parts {
		tags = append(tags, p.Tag)
		out.Bytes += p.Bytes
	}
	out.Parts = run.progress.Parts
	err := s.Retry.Do(ctx, func() error { return s.Store.CompleteUpload(ctx, key, done.ID, tags) })
	if err != nil && !s.isComplete(ctx, key, out.Bytes) {
		return out, fmt.Errorf("cannot complete object %s: %w", key, err)
	}
	return out, nil
}

// isComplete reports whether the object exists with the expected size, which is the case if only the response
// to CompleteUpload was lost.
func (s *Sender) isComplete(ctx context.Context, key string, bytes int64) (complete bool) {
	err := s.Retry.Do(ctx, func() error {
		return s.Store.List(ctx, key, func(o Object) bool {
			complete = o.Key == key && o.Bytes == bytes
			return false
		})
	})
	return err == nil && complete
}

func (s *Sender) save(p Progress) error {
	if s.Save == nil {
		return nil
	}
	if err := s.Save(p); err != nil {
		return fmt.Errorf("cannot save the progress: %w", err)
	}
	return nil
}

// partSize returns a part size that keeps an object below maxParts even if the data is incompressible.
func partSize(bytes int64) int { return max(PartBytes, int(bytes/(maxParts*9/10))+1) }

// sendState is the state of one call of Send.
type sendState struct {
	*Sender
	key       string
	src       *Source
	progress  Progress
	partBytes int
}

// sendRemaining uploads the parts that are still missing.
func (s *sendState) sendRemaining(ctx context.Context) error {
	var part Part
	if n := len(s.progress.Parts); n > 0 {
		part = s.progress.Parts[n-1]
	}
	if part.Frames < 0 {
		return nil // all parts are uploaded
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(1 + min(max(maxUploadBytes/s.partBytes, 1), maxUploads))
	g.Go(func() error { return s.assemble(ctx, g, part) })
	return g.Wait()
}

func totalBytes(ranges []Extent) (n int64) {
	for _, r := range ranges {
		n += r.Length
	}
	return n
}

func (s *sendState) notify(callback func(int64), n int64) {
	if callback != nil {
		callback(n)
	}
}

// assemble combines the frames that follow part into new parts and uploads them in g.
func (s *sendState) assemble(ctx context.Context, g *errgroup.Group, part Part) error {
	up := &uploader{sendState: s, recordedParts: len(s.progress.Parts)}
	buffers := newFreeList(maxUploads+1, s.partBytes+maxFrameBytes)
	number := up.recordedParts
	data := make([]byte, 0, min(s.src.Bytes(), int64(buffers.bytes)))
	send := func() {
		number++
		n, p, d := number, part, data
		g.Go(func() error {
			defer buffers.put(d)
			return up.put(ctx, n, p, d)
		})
	}
	frames := producer{
		src:       s.src,
		from:      position{part.Frames, part.CRC},
		onSkipped: func(n int64) { s.notify(s.OnRead, n) },
	}
	err := frames.run(ctx, func(f frame) error {
		// A full part is sent only when the next frame arrives, so that the last part is never empty.
		if len(data) >= s.partBytes {
			send()
			data = buffers.get()
		}
		data, part.Frames, part.CRC = append(data, f.data...), f.end.frames, f.end.crc
		part.Count.add(f.count)
		s.notify(s.OnRead, f.bytesRead)
		return nil
	})
	if err != nil {
		return err
	}
	if data, err = s.src.appendEnd(data, part.Count); err != nil {
		return err
	}
	part.Frames = -1
	send()
	return nil
}

// sumOf returns the checksum of a part.
func sumOf(data []byte) [32]byte { return sha256.Sum256(data) }
