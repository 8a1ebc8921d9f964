package shipping

import (
	"context"
	"errors"
	"io"
	"time"
)

// ErrNotFound is an object that is not in the store.
var ErrNotFound = errors.New("there is no such object")

// ErrLasting marks errors of a Store that do not go away by trying again, such as keys that
// are refused.
var ErrLasting = errors.New("trying again does not help")

// Object is one entry of a store.
type Object struct {
	Key     string
	Bytes   int64
	Changed time.Time
}

// Upload is an object that was begun and is not complete.
type Upload struct {
	Key, ID string
	Begun   time.Time
}

// Store keeps objects by key, such as a bucket of S3. Its errors are temporary unless they
// match ErrLasting or ErrNotFound.
type Store interface {
	// List calls yield for every object whose key has the prefix, in the order of keys.
	List(ctx context.Context, prefix string, yield func(Object) bool) error
	// Open reads an object from a position on.
	Open(ctx context.Context, key string, from int64) (io.ReadCloser, error)
	// Put stores a small object at once.
	Put(ctx context.Context, key string, data []byte) error
	// Delete removes an object; a missing one is no error.
	Delete(ctx context.Context, key string) error

	// Begin starts an object that comes in parts, and answers the upload's id.
	Begin(ctx context.Context, key string) (id string, err error)
	// PutPart stores a part, the first of which has number 1, and answers its tag. sum is the
	// SHA-256 of the data; a part that arrives with another one is refused.
	PutPart(ctx context.Context, key, id string, number int, data []byte, sum [32]byte) (tag string, err error)
	// Finish makes the object out of its parts, by their tags.
	Finish(ctx context.Context, key, id string, tags []string) error
	// Abandon forgets an object that was begun; one that is gone is no error.
	Abandon(ctx context.Context, key, id string) error
	// Unfinished lists what was begun and is not complete, by prefix.
	Unfinished(ctx context.Context, prefix string) ([]Upload, error)
}

// Patience says how often an operation on a store is tried, and how long to wait between.
type Patience struct {
	// Tries is how often at most; zero means DefaultPatience.
	Tries int
	// First is the first pause; each one is twice as long as the one before, up to Longest.
	First, Longest time.Duration
}

// DefaultPatience goes on for about ten minutes.
func DefaultPatience() Patience {
	return Patience{Tries: 16, First: 250 * time.Millisecond, Longest: time.Minute}
}

// Try repeats an operation until it succeeds, or fails for good.
func (p Patience) Try(ctx context.Context, do func() error) error {
	if p.Tries == 0 {
		p = DefaultPatience()
	}
	pause := p.First
	for try := 1; ; try++ {
		err := do()
		if err == nil || ctx.Err() != nil || try >= p.Tries || errors.Is(err, ErrLasting) || errors.Is(err, ErrNotFound) {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(pause):
		}
		pause = min(2*pause, p.Longest)
	}
}
