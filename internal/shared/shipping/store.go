package shipping

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/holdfast-storage/holdfast/internal/platform/workqueue"
)

// ErrNotFound is returned if an object is not in the store.
var ErrNotFound = errors.New("object not found")

// ErrPermanent marks errors of a Store that a retry cannot fix, such as rejected credentials.
var ErrPermanent = errors.New("permanent error")

// ErrDenied is a permanent error for an operation that valid credentials, a lock or the service do not permit.
var ErrDenied = fmt.Errorf("not permitted: %w", ErrPermanent)

// Object is one entry of a store.
type Object struct {
	Key      string
	Bytes    int64
	Modified time.Time
}

// Upload is an unfinished multipart upload.
type Upload struct {
	Key, ID string
	Started time.Time
}

// Store is an object store, such as an S3 bucket. Its errors are temporary unless they match ErrPermanent or
// ErrNotFound.
type Store interface {
	// List calls yield for every object whose key has the prefix, in key order.
	List(ctx context.Context, prefix string, yield func(Object) bool) error
	// Open reads an object, starting at byte offset from.
	Open(ctx context.Context, key string, from int64) (io.ReadCloser, error)
	// Put stores a small object in a single request.
	Put(ctx context.Context, key string, data []byte) error
	// Delete removes an object. It is not an error if the object does not exist.
	Delete(ctx context.Context, key string) error

	// CreateUpload starts a multipart upload and returns its ID.
	CreateUpload(ctx context.Context, key string) (id string, err error)
	// PutPart uploads a part and returns its tag. Part numbers start at 1. sum is the SHA-256 hash of data;
	// the store rejects a part that arrives with a different hash.
	PutPart(ctx context.Context, key, id string, number int, data []byte, sum [32]byte) (tag string, err error)
	// CompleteUpload assembles the object from the parts with the given tags.
	CompleteUpload(ctx context.Context, key, id string, tags []string) error
	// AbortUpload aborts a multipart upload. It is not an error if the upload does not exist.
	AbortUpload(ctx context.Context, key, id string) error
	// ListUploads returns the unfinished uploads whose key has the prefix.
	ListUploads(ctx context.Context, prefix string) ([]Upload, error)
}

// VersionedStore is a Store that may keep the versions of objects, and lock them.
type VersionedStore interface {
	Store
	// Protection reports what is enabled on the bucket.
	Protection(ctx context.Context) (isVersioned, hasObjectLock bool, err error)
	// Lock ensures that no user can delete an object before the given time.
	Lock(ctx context.Context, key string, until time.Time) error
	// PutLocked combines Put and Lock atomically.
	PutLocked(ctx context.Context, key string, data []byte, until time.Time) error
}

// RetryPolicy defines how often an operation on a store is attempted and how long to wait between attempts.
type RetryPolicy struct {
	// MaxAttempts is the maximum number of attempts. Zero selects DefaultRetryPolicy.
	MaxAttempts int
	// InitialDelay is the first delay. Each following delay is twice as long, up to MaxDelay.
	InitialDelay, MaxDelay time.Duration
}

// DefaultRetryPolicy returns a policy that retries for about ten minutes.
func DefaultRetryPolicy() RetryPolicy {
	return RetryPolicy{MaxAttempts: 16, InitialDelay: 250 * time.Millisecond, MaxDelay: time.Minute}
}

// Do runs op until it succeeds, fails permanently or runs out of attempts.
func (p RetryPolicy) Do(ctx context.Context, op func() error) error {
	if p.MaxAttempts == 0 {
		p = DefaultRetryPolicy()
	}
	for attempt := 1; ; attempt++ {
		err := op()
		if err == nil || ctx.Err() != nil || attempt >= p.MaxAttempts {
			return err
		}
		if errors.Is(err, ErrPermanent) || errors.Is(err, ErrNotFound) {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(workqueue.Doubling(attempt, p.InitialDelay, max(p.InitialDelay, p.MaxDelay))):
		}
	}
}
