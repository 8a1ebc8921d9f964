// Package shippingtest provides in-memory stores for tests, with fault injection that imitates the failures
// of real stores.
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

// ErrConnectionLost simulates a broken connection.
var ErrConnectionLost = errors.New("connection reset by peer")

// Bucket is an in-memory shipping.Store.
type Bucket struct {
	mu           sync.Mutex
	objects      map[string][]byte
	uploads      map[string]*upload
	lastUploadID int
	// fail is called before every operation with the method name, such as "PutPart".
	fail func(op, key string) error
	// Every breakEvery-th read fails halfway; 0 disables this. reads counts the reads.
	breakEvery, reads int
}

type upload struct {
	key   string
	parts map[int][]byte
}

// New returns an empty bucket.
func New() *Bucket { return &Bucket{objects: map[string][]byte{}, uploads: map[string]*upload{}} }

// Fail installs a hook that is called before every operation. If the hook returns an error, the operation
// fails with it. A nil hook lets all operations succeed.
func (b *Bucket) Fail(f func(op, key string) error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.fail = f
}

// BreakReads makes every n-th read fail halfway.
func (b *Bucket) BreakReads(n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.breakEvery = n
}

// Keys returns the sorted keys of all objects.
func (b *Bucket) Keys() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Sorted(maps.Keys(b.objects))
}

// Object returns a copy of an object.
func (b *Bucket) Object(key string) []byte {
	b.mu.Lock()
	defer b.mu.Unlock()
	return bytes.Clone(b.objects[key])
}

// Set stores an object directly, bypassing fault injection.
func (b *Bucket) Set(key string, data []byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.objects[key] = data
}

// UploadCount returns the number of unfinished uploads.
func (b *Bucket) UploadCount() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.uploads)
}

// enter runs the fault hook and locks the bucket. If it returns an error, the bucket is not locked.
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

// List implements shipping.Store.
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

// Open implements shipping.Store.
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
	if b.breakEvery > 0 && b.reads%b.breakEvery == 0 {
		r = io.MultiReader(io.LimitReader(r, int64(len(data[from:])/2)), brokenReader{})
	}
	return io.NopCloser(r), nil
}

type brokenReader struct{}

func (brokenReader) Read([]byte) (int, error) { return 0, ErrConnectionLost }

// Put implements shipping.Store.
func (b *Bucket) Put(ctx context.Context, key string, data []byte) error {
	if err := b.enter(ctx, "Put", key); err != nil {
		return err
	}
	defer b.mu.Unlock()
	b.objects[key] = bytes.Clone(data)
	return nil
}

// Delete implements shipping.Store.
func (b *Bucket) Delete(ctx context.Context, key string) error {
	if err := b.enter(ctx, "Delete", key); err != nil {
		return err
	}
	defer b.mu.Unlock()
	delete(b.objects, key)
	return nil
}

// CreateUpload implements shipping.Store.
func (b *Bucket) CreateUpload(ctx context.Context, key string) (string, error) {
	if err := b.enter(ctx, "CreateUpload", key); err != nil {
		return "", err
	}
	defer b.mu.Unlock()
	b.lastUploadID++
	id := fmt.Sprintf("upload-%d", b.lastUploadID)
	b.uploads[id] = &upload{key, map[int][]byte{}}
	return id, nil
}

// PutPart implements shipping.Store.
func (b *Bucket) PutPart(ctx context.Context, key, id string, number int, data []byte, sum [32]byte) (string, error) {
	if err := b.enter(ctx, "PutPart", key); err != nil {
		return "", err
	}
	defer b.mu.Unlock()
	u, ok := b.uploads[id]
	if !ok || u.key != key {
		return "", fmt.Errorf("cannot upload %s: %w", id, shipping.ErrNotFound)
	}
	if sha256.Sum256(data) != sum {
		return "", errors.New("the checksum is wrong")
	}
	u.parts[number] = bytes.Clone(data)
	return fmt.Sprintf("%x", sum[:8]), nil
}

// CompleteUpload implements shipping.Store.
func (b *Bucket) CompleteUpload(ctx context.Context, key, id string, tags []string) error {
	if err := b.enter(ctx, "CompleteUpload", key); err != nil {
		return err
	}
	defer b.mu.Unlock()
	u, ok := b.uploads[id]
	if !ok {
		return fmt.Errorf("cannot upload %s: %w", id, shipping.ErrNotFound)
	}
	var all []byte
	for i, tag := range tags {
		part := u.parts[i+1]
		if sum := sha256.Sum256(part); fmt.Sprintf("%x", sum[:8]) != tag {
			return fmt.Errorf("part %d does not have tag %s: %w", i+1, tag, shipping.ErrPermanent)
		}
		if len(part) < 5<<20 && i < len(tags)-1 {
			return fmt.Errorf("part %d is too small: %w", i+1, shipping.ErrPermanent)
		}
		all = append(all, part...)
	}
	b.objects[key] = all
	delete(b.uploads, id)
	return nil
}

// AbortUpload implements shipping.Store.
func (b *Bucket) AbortUpload(ctx context.Context, key, id string) error {
	if err := b.enter(ctx, "AbortUpload", key); err != nil {
		return err
	}
	defer b.mu.Unlock()
	delete(b.uploads, id)
	return nil
}

// ListUploads implements shipping.Store.
func (b *Bucket) ListUploads(ctx context.Context, prefix string) ([]shipping.Upload, error) {
	if err := b.enter(ctx, "ListUploads", prefix); err != nil {
		return nil, err
	}
	defer b.mu.Unlock()
	var out []shipping.Upload
	for id, u := range b.uploads {
		if strings.HasPrefix(u.key, prefix) {
			out = append(out, shipping.Upload{Key: u.key, ID: id, Started: time.Time{}})
		}
	}
	return out, nil
}
