package rest

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// Limits, in bytes, on the memory that concurrent requests can make the controller hold. Requests that would
// exceed a limit wait; small requests never do.
const (
	smallMessageBytes = 64 << 10
	// One client can hold maxBodyBytes of bodyBudgetBytes, so that its slow uploads delay only its own requests.
	bodyBudgetBytes = 4 * maxBodyBytes
	listBudgetBytes = 192 << 20
	// unknownListBytes is the assumed size of a list response that has not been measured yet. Such a request
	// does not wait, because most lists are small and long lists are streamed.
	unknownListBytes = smallMessageBytes
	// overheadFactor is the ratio of the memory needed to build a list to its encoded size.
	overheadFactor = 2
)

const (
	// reserveTimeout is how long a request waits for memory.
	reserveTimeout = 20 * time.Second
	// stallTimeout is how long a client may take to send a request body, or to receive a chunk.
	stallTimeout = 30 * time.Second
	// chunkBytes is how much a client must receive within stallTimeout.
	chunkBytes = 256 << 10
)

// memoryLimits limits the memory used by large requests and responses.
type memoryLimits struct {
	bodies BodyBuffer
	lists  *semaphore.Weighted
}

func newMemoryLimits() memoryLimits {
	return memoryLimits{bodies: NewBodyBuffer(), lists: semaphore.NewWeighted(listBudgetBytes)}
}

// reserve waits until the given number of bytes is available and returns a function that releases them.
func reserve(ctx context.Context, s *semaphore.Weighted, bytes, capacity int64) (func(), error) {
	if bytes <= smallMessageBytes {
		return func() {}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, reserveTimeout)
	defer cancel()
	n := min(bytes, capacity)
	if s.Acquire(ctx, n) != nil {
		return nil, apierror.New(v1.FailUnknownError, "The controller is handling too many large requests.").
			Because("other clients are sending or receiving data slowly").
			Fix("Try again, or request less data with a filter or with 'limit'.").
			WithStatus(http.StatusServiceUnavailable)
	}
	return sync.OnceFunc(func() { s.Release(n) }), nil
}

// sizeEstimate tracks the size of the recent responses of a route.
type sizeEstimate struct{ bytes atomic.Int64 }

func (l *sizeEstimate) neededBytes() int64 {
	if n := l.bytes.Load(); n > 0 {
		return overheadFactor * n
	}
	return unknownListBytes
}

// observe records the size of a response. The estimate decays slowly, so a single small response does not
// reset it.
func (l *sizeEstimate) observe(bytes int) {
	old := l.bytes.Load()
	l.bytes.Store(max(int64(bytes), old-old/8))
}

// BodyBuffer reads request bodies with limited memory.
type BodyBuffer struct {
	total *semaphore.Weighted
	mu    *sync.Mutex
	// shares has an entry for each client with a large request.
	shares map[string]*share
}

// share is the part of the budget that one client can use.
type share struct {
	bytes    *semaphore.Weighted
	requests int
}

// NewBodyBuffer returns a BodyBuffer.
func NewBodyBuffer() BodyBuffer {
	return BodyBuffer{semaphore.NewWeighted(bodyBudgetBytes), &sync.Mutex{}, map[string]*share{}}
}

// Read reads the entire body of a request that has not been authenticated, and charges it to the sender's
// address. The caller must call free to release the reserved memory.
func (b BodyBuffer) Read(w http.ResponseWriter, r *http.Request) (body []byte, free func(), err error) {
	host, _, _ := net.SplitHostPort(r.RemoteAddr)
	return b.read(w, r, host)
}

// buffer replaces the body of an authenticated request with a copy in memory. All anonymous callers count as
// one client.
func (b BodyBuffer) buffer(w http.ResponseWriter, r *http.Request) error {
	if r.Body == nil || r.Body == http.NoBody {
		return nil
	}
	body, free, err := b.read(w, r, caller(r).Name)
	if err == nil {
		r.Body = io.NopCloser(bytes.NewReader(body))
		free()
	}
	return err
}

// read reserves memory only once a body has turned out to be large, because its announced size costs nothing.
func (b BodyBuffer) read(w http.ResponseWriter, r *http.Request, client string) ([]byte, func(), error) {
	var body bytes.Buffer
	in, conn := http.MaxBytesReader(w, r.Body, maxBodyBytes), http.NewResponseController(w)
	receive := func(from io.Reader) error {
		// Ignore the error, because not every connection supports deadlines.
		_ = conn.SetReadDeadline(time.Now().Add(stallTimeout))
		defer func() { _ = conn.SetReadDeadline(time.Time{}) }()
		if _, err := body.ReadFrom(from); err != nil {
			return readError(err)
		}
		return nil
	}
	if err := receive(io.LimitReader(in, smallMessageBytes+1)); err != nil || body.Len() <= smallMessageBytes {
		return body.Bytes(), func() {}, err
	}
	size := r.ContentLength
	if size < 0 || size > maxBodyBytes {
		size = maxBodyBytes
	}
	free, err := b.reserve(r.Context(), client, size)
	if err != nil {
		return nil, nil, err
	}
	if err := receive(in); err != nil {
		free()
		return nil, nil, err
	}
	return body.Bytes(), free, nil
}

// reserve takes memory from the client's share first, so that the client's other requests do not queue ahead of
// those of other clients.
func (b BodyBuffer) reserve(ctx context.Context, client string, size int64) (func(), error) {
	b.mu.Lock()
	s := b.shares[client]
	if s == nil {
		s = &share{bytes: semaphore.NewWeighted(maxBodyBytes)}
		b.shares[client] = s
	}
	s.requests++
	b.mu.Unlock()
	var held []func()
	free := sync.OnceFunc(func() {
		for _, release := range held {
			release()
		}
		b.mu.Lock()
		defer b.mu.Unlock()
		s.requests--
		if s.requests == 0 {
			delete(b.shares, client)
		}
	})
	for _, budget := range []*semaphore.Weighted{s.bytes, b.total} {
		release, err := reserve(ctx, budget, size, maxBodyBytes)
		if err != nil {
			free()
			return nil, err
		}
		held = append(held, release)
	}
	return free, nil
}

// send writes a response body in chunks and times out if the client stalls.
func send(w http.ResponseWriter, data []byte) error {
	if len(data) <= smallMessageBytes {
		_, err := w.Write(data)
		return err
	}
	conn := http.NewResponseController(w)
	for len(data) > 0 {
		n := min(len(data), chunkBytes)
		_ = conn.SetWriteDeadline(time.Now().Add(stallTimeout))
		if _, err := w.Write(data[:n]); err != nil {
			return err
		}
		data = data[n:]
	}
	_ = conn.SetWriteDeadline(time.Time{})
	return nil
}
