package rest

import (
	"context"
	"io"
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
	bodyBudgetBytes   = maxBodyBytes
	listBudgetBytes   = 192 << 20
	// unknownListBytes is the assumed size of a list response that has not been measured yet. Such a request
	// does not wait, because most lists are small and long lists are streamed.
	unknownListBytes = smallMessageBytes
	// overheadFactor is the ratio of the memory needed to build a list to its encoded size.
	overheadFactor = 2
)

const (
	// reserveTimeout is how long a request waits for memory.
	reserveTimeout = 20 * time.Second
	// stallTimeout is how long a client may make no progress in sending or receiving a message.
	stallTimeout = 30 * time.Second
	// chunkBytes is how much a client must receive within stallTimeout.
	chunkBytes = 256 << 10
)

// memoryLimits limits the memory used by large requests and responses.
type memoryLimits struct{ bodies, lists *semaphore.Weighted }

func newMemoryLimits() memoryLimits {
	return memoryLimits{bodies: semaphore.NewWeighted(bodyBudgetBytes), lists: semaphore.NewWeighted(listBudgetBytes)}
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

// reserveBody reserves memory for a request body and returns a function that releases it.
func (b memoryLimits) reserveBody(w http.ResponseWriter, r *http.Request) (func(), error) {
	if r.Body == nil || r.Body == http.NoBody {
		return func() {}, nil
	}
	done, err := reserve(r.Context(), b.bodies, expectedBodyBytes(r), bodyBudgetBytes)
	if err == nil {
		r.Body = deadlineReader{r.Body, http.NewResponseController(w), done}
	}
	return done, err
}

// expectedBodyBytes returns the size of a request body, or the maximum size if the client did not specify it.
func expectedBodyBytes(r *http.Request) int64 {
	if r.ContentLength >= 0 {
		return r.ContentLength
	}
	return bodyBudgetBytes
}

// deadlineReader is a request body that times out if the client stalls. It calls release at the end of the
// body.
type deadlineReader struct {
	io.ReadCloser
	conn    *http.ResponseController
	release func()
}

func (t deadlineReader) Read(p []byte) (int, error) {
	// Ignore the error, because not every connection supports deadlines.
	_ = t.conn.SetReadDeadline(time.Now().Add(stallTimeout))
	n, err := t.ReadCloser.Read(p)
	_ = t.conn.SetReadDeadline(time.Time{})
	if err != nil {
		t.release()
	}
	return n, err
}

// BodyBuffer reads the bodies of requests that are forwarded to another controller, with limited memory.
type BodyBuffer struct{ bodies *semaphore.Weighted }

// NewBodyBuffer returns a BodyBuffer.
func NewBodyBuffer() BodyBuffer { return BodyBuffer{semaphore.NewWeighted(bodyBudgetBytes)} }

// Read reads the entire body of a request, which may be unauthenticated. The caller must call free to release
// the reserved memory.
func (i BodyBuffer) Read(w http.ResponseWriter, r *http.Request) (body []byte, free func(), err error) {
	free, err = reserve(r.Context(), i.bodies, expectedBodyBytes(r), bodyBudgetBytes)
	if err != nil {
		return nil, nil, err
	}
	conn := http.NewResponseController(w)
	// Ignore the error, because not every connection supports deadlines.
	_ = conn.SetReadDeadline(time.Now().Add(stallTimeout))
	body, err = io.ReadAll(http.MaxBytesReader(w, r.Body, maxBodyBytes))
	_ = conn.SetReadDeadline(time.Time{})
	if err != nil {
		free()
		return nil, nil, parseError("Cannot read the request body.", err, "")
	}
	return body, free, nil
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
