// Package shippingtest has a store in memory for tests, in which things go wrong as they do in
// real ones.
package shippingtest

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// ErrCut is a connection that was lost.
var ErrCut = errors.New("connection reset by peer")

// Bucket is a store in memory.
type Bucket struct {
	mu      sync.Mutex
	objects map[string][]byte
	uploads map[string]*upload
	begun   int
	// fail is asked before every operation, such as "PutPart".
	fail func(op, key string) error
	// Cut ends every n-th read in the middle; 0 for none.
	cut, reads int
}

type upload struct {
	key   string
	parts map[int][]byte
}

// New makes an empty bucket.
func New() *Bucket { return &Bucket{objects: map[string][]byte{}, uploads: map[string]*upload{}} }

// Fail has operations ask before they do anything; nil lets all succeed.
func (b *Bucket) Fail(f func(op, key string) error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.fail = f
}

// CutReads ends every n-th read in the middle.
func (b *Bucket) CutReads(n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.cut = n
}

// Keys lists the objects.
func (b *Bucket) Keys() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Sorted(maps.Keys(b.objects))
}

// Object gives a copy of an object.
func (b *Bucket) Object(key string) []byte {
	b.mu.Lock()
	defer b.mu.Unlock()
	return bytes.Clone(b.objects[key])
}

// Set stores an object, as others would.
func (b *Bucket) Set(key string, data []byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.objects[key] = data
}

// Uploads is the number of objects that were begun and are not complete.
func (b *Bucket) Uploads() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.uploads)
}

// enter locks the bucket for an operation, unless it is to fail.
func (b *Bucket) enter(ctx context.Context, op, key string) error {
	b.mu.Lock()
	fail := b.fail
	b.mu.Unlock()
	if fail != nil {
		if err := fail(op, key); err != nil {
			return err
		}
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	b.mu.Lock()
	return nil
}

// List implements ship.Store.
func (b *Bucket) List(ctx context.Context, prefix string, yield func(shipping.Object) bool) error {
	if err := b.enter(ctx, "List", prefix); err != nil {
		return err
	}
	var out []shipping.Object
	for _, k := range slices.Sorted(maps.Keys(b.objects)) {
		if strings.HasPrefix(k, prefix) {
			out = append(out, shipping.Object{Key: k, Bytes: int64(len(b.objects[k]))})
		}
	}
	b.mu.Unlock()
	for _, o := range out {
		if !yield(o) {
			break
		}
	}
	return nil
}

// Open implements ship.Store.
func (b *Bucket) Open(ctx context.Context, key string, from int64) (io.ReadCloser, error) {
	if err := b.enter(ctx, "Open", key); err != nil {
		return nil, err
	}
	defer b.mu.Unlock()
	data, ok := b.objects[key]
	if !ok || from > int64(len(data)) {
		return nil, fmt.Errorf("%s: %w", key, shipping.ErrNotFound)
	}
	b.reads++
	var r io.Reader = bytes.NewReader(data[from:])
	if b.cut > 0 && b.reads%b.cut == 0 {
		r = io.MultiReader(io.LimitReader(r, int64(len(data[from:])/2)), broken{})
	}
	return io.NopCloser(r), nil
}

type broken struct{}

func (broken) Read([]byte) (int, error) { return 0, ErrCut }

// Put implements ship.Store.
func (b *Bucket) Put(ctx context.Context, key string, data []byte) error {
	if err := b.enter(ctx, "Put", key); err != nil {
		return err
	}
	defer b.mu.Unlock()
	b.objects[key] = bytes.Clone(data)
	return nil
}

// Delete implements ship.Store.
func (b *Bucket) Delete(ctx context.Context, key string) error {
	if err := b.enter(ctx, "Delete", key); err != nil {
		return err
	}
	defer b.mu.Unlock()
	delete(b.objects, key)
	return nil
}

// Begin implements ship.Store.
func (b *Bucket) Begin(ctx context.Context, key string) (string, error) {
	if err := b.enter(ctx, "Begin", key); err != nil {
		return "", err
	}
	defer b.mu.Unlock()
	b.begun++
	id := fmt.Sprintf("upload-%d", b.begun)
	b.uploads[id] = &upload{key, map[int][]byte{}}
	return id, nil
}

// PutPart implements ship.Store.
func (b *Bucket) PutPart(ctx context.Context, key, id string, number int, data []byte, sum [32]byte) (string, error) {
	if err := b.enter(ctx, "PutPart", key); err != nil {
		return "", err
	}
	defer b.mu.Unlock()
	u, ok := b.uploads[id]
	if !ok || u.key != key {
		return "", fmt.Errorf("upload %s: %w", id, shipping.ErrNotFound)
	}
	if sha256.Sum256(data) != sum {
		return "", errors.New("the checksum is wrong")
	}
	u.parts[number] = bytes.Clone(data)
	return fmt.Sprintf("%x", sum[:8]), nil
}

// Finish implements ship.Store.
func (b *Bucket) Finish(ctx context.Context, key, id string, tags []string) error {
	if err := b.enter(ctx, "Finish", key); err != nil {
		return err
	}
	defer b.mu.Unlock()
	u, ok := b.uploads[id]
	if !ok {
		return fmt.Errorf("upload %s: %w", id, shipping.ErrNotFound)
	}
	var all []byte
	for i, tag := range tags {
		part := u.parts[i+1]
		if sum := sha256.Sum256(part); fmt.Sprintf("%x", sum[:8]) != tag {
			return fmt.Errorf("part %d is not the one with tag %s: %w", i+1, tag, shipping.ErrLasting)
		}
		if len(part) < 5<<20 && i < len(tags)-1 {
			return fmt.Errorf("part %d is too small: %w", i+1, shipping.ErrLasting)
		}
		all = append(all, part...)
	}
	b.objects[key] = all
	delete(b.uploads, id)
	return nil
}

// Abandon implements ship.Store.
func (b *Bucket) Abandon(ctx context.Context, key, id string) error {
	if err := b.enter(ctx, "Abandon", key); err != nil {
		return err
	}
	defer b.mu.Unlock()
	delete(b.uploads, id)
	return nil
}

// Unfinished implements ship.Store.
func (b *Bucket) Unfinished(ctx context.Context, prefix string) ([]shipping.Upload, error) {
	if err := b.enter(ctx, "Unfinished", prefix); err != nil {
		return nil, err
	}
	defer b.mu.Unlock()
	var out []shipping.Upload
	for id, u := range b.uploads {
		if strings.HasPrefix(u.key, prefix) {
			out = append(out, shipping.Upload{Key: u.key, ID: id, Begun: time.Time{}})
		}
	}
	return out, nil
}
