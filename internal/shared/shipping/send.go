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
	// PartBytes is the least size of a part; S3 takes none below 5 MiB but the last.
	PartBytes = 6 << 20
	// maxParts is how many an object may have.
	maxParts = 10000
	// uploads is how many parts are sent at a time.
	uploads = 3
	// uploadBytes bounds the parts under way together: large parts go one at a time.
	uploadBytes = 24 << 20
)

// Part is one part of an object that the store has.
type Part struct {
	Tag   string `json:"tag"`
	Bytes int64  `json:"bytes"`
	// Sum is its SHA-256.
	Sum []byte `json:"sum"`
	// Frames is how much of the source is in this part and those before it; Count are the
	// records in them.
	Frames int64 `json:"frames"`
	Count  tally `json:"count"`
	// CRC is the CRC-32C of a native stream up to the end of this part.
	CRC uint32 `json:"crc,omitempty"`
}

// Progress is how far the sending of an object has come. It is all that is needed to go on
// after a crash, with the same source.
type Progress struct {
	ID string `json:"id"`
	// Source is a checksum of the ranges that the source has: the parts are of them alone.
	Source string `json:"source"`
	Parts  []Part `json:"parts,omitempty"`
}

// Sender sends volumes to a store.
type Sender struct {
	Store    Store
	Patience Patience
	// Save keeps the progress for a later Send; nil keeps nothing.
	Save func(Progress) error
	// Read is told of bytes of the volume that have been dealt with, and Sent of bytes that
	// the store has; nil tells nobody. They are called by several goroutines.
	Read, Sent func(n int64)
}

// Sent is an object that is complete.
type Sent struct {
	Bytes int64
	Parts []Part
}

// Send makes an object of a volume. done is how far an earlier call has come; the zero value
// begins anew, as does an upload that the store has forgotten. An object is there only if no
// error is answered.
func (s *Sender) Send(ctx context.Context, key string, src Source, done Progress) (Sent, error) {
	ranges := fingerprint(src)
	if done.ID != "" && done.Source == ranges {
		out, err := s.send(ctx, key, src, done)
		if !errors.Is(err, ErrNotFound) && !errors.Is(err, errStreamChanged) {
			return out, err
		}
	}
	done = Progress{Source: ranges}
	if err := s.begin(ctx, key, &done); err != nil {
		return Sent{}, err
	}
	return s.send(ctx, key, src, done)
}

// fingerprint tells whether a source is walked over as before.
func fingerprint(src Source) string {
	h := sha256.New()
	fmt.Fprint(h, frameBytes, src.Base != nil, src.Native != nil, src.Extents)
	return hex.EncodeToString(h.Sum(nil))
}

// begin starts an upload, and gives up those of which nobody knows any more.
func (s *Sender) begin(ctx context.Context, key string, done *Progress) error {
	if err := Abandon(ctx, s.Store, s.Patience, key); err != nil {
		return err
	}
	err := s.Patience.Try(ctx, func() (err error) { done.ID, err = s.Store.Begin(ctx, key); return err })
	if err != nil {
		return fmt.Errorf("begin object %s: %w", key, err)
	}
	return s.save(*done)
}

// Abandon gives up all unfinished uploads of an object.
func Abandon(ctx context.Context, store Store, p Patience, key string) error {
	err := p.Try(ctx, func() error {
		left, err := store.Unfinished(ctx, key)
		for _, u := range left {
			if err == nil && u.Key == key {
				err = store.Abandon(ctx, key, u.ID)
			}
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("give up unfinished uploads of object %s: %w", key, err)
	}
	return nil
}

func (s *Sender) send(ctx context.Context, key string, src Source, done Progress) (Sent, error) {
	var out Sent
	run := sending{Sender: s, key: key, src: &src, progress: done, partBytes: partSize(src.Bytes())}
	if err := run.all(ctx); err != nil {
		return out, err
	}
	var tags []string
	for _, p := range run.progress.Parts {
		tags = append(tags, p.Tag)
		out.Bytes += p.Bytes
	}
	out.Parts = run.progress.Parts
	err := s.Patience.Try(ctx, func() error { return s.Store.Finish(ctx, key, done.ID, tags) })
	if err != nil && !s.there(ctx, key, out.Bytes) {
		return out, fmt.Errorf("complete object %s: %w", key, err)
	}
	return out, nil
}

// there tells whether an object is complete although nobody has heard so: an answer was lost.
func (s *Sender) there(ctx context.Context, key string, bytes int64) (complete bool) {
	err := s.Patience.Try(ctx, func() error {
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
		return fmt.Errorf("keep the progress: %w", err)
	}
	return nil
}

// partSize keeps an object within its number of parts, even if nothing can be compressed.
func partSize(bytes int64) int { return max(PartBytes, int(bytes/(maxParts*9/10))+1) }

// sending is one run of Send.
type sending struct {
	*Sender
	key       string
	src       *Source
	progress  Progress
	partBytes int
}

// all sends what is left.
func (s *sending) all(ctx context.Context) error {
	var part Part
	if n := len(s.progress.Parts); n > 0 {
		part = s.progress.Parts[n-1]
	}
	if part.Frames < 0 {
		return nil // all parts are there
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(1 + min(max(uploadBytes/s.partBytes, 1), uploads))
	g.Go(func() error { return s.assemble(ctx, g, part) })
	return g.Wait()
}

func total(ranges []Extent) (n int64) {
	for _, r := range ranges {
		n += r.Length
	}
	return n
}

func (s *sending) tell(whom func(int64), n int64) {
	if whom != nil {
		whom(n)
	}
}

// assemble puts the frames after a part together into further parts, and has g upload them.
func (s *sending) assemble(ctx context.Context, g *errgroup.Group, part Part) error {
	up := &uploader{sending: s, next: len(s.progress.Parts)}
	buffers := newFreeList(uploads+1, s.partBytes+maxFrameBytes)
	number := up.next
	data := make([]byte, 0, min(s.src.Bytes(), int64(buffers.bytes)))
	send := func() {
		number++
		n, p, d := number, part, data
		g.Go(func() error {
			defer buffers.put(d)
			return up.put(ctx, n, p, d)
		})
	}
	frames := producer{src: s.src, from: position{part.Frames, part.CRC}, skipped: func(n int64) { s.tell(s.Read, n) }}
	err := frames.run(ctx, func(f frame) error {
		// A full part waits for the next frame, so that the last part is never empty.
		if len(data) >= s.partBytes {
			send()
			data = buffers.get()
		}
		data, part.Frames, part.CRC = append(data, f.data...), f.end.frames, f.end.crc
		part.Count.add(f.count)
		s.tell(s.Read, f.read)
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

// sumOf is the checksum of a part.
func sumOf(data []byte) [32]byte { return sha256.Sum256(data) }
