package rest

import (
	"context"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// What clients can make the controller hold at the same time, in bytes. Calls beyond it
// wait for their turn; small ones never do.
const (
	smallBytes    = 64 << 10
	bodiesBytes   = maxBody
	listingsBytes = 192 << 20
	// unknownBytes is what a listing counts whose size was not seen yet. It waits for nobody: most
	// are small, and long ones are sent in pieces.
	unknownBytes = smallBytes
	// holding is how much more than its text a listing takes while it is made.
	holding = 2
)

const (
	// turn is how long a call waits for its turn.
	turn = 20 * time.Second
	// stall is how long a client may neither send nor take anything of a message.
	stall = 30 * time.Second
	// piece is what a client has to take in that time.
	piece = 256 << 10
)

// bounds share out the memory for large messages.
type bounds struct{ bodies, listings *semaphore.Weighted }

func newBounds() bounds {
	return bounds{bodies: semaphore.NewWeighted(bodiesBytes), listings: semaphore.NewWeighted(listingsBytes)}
}

// share waits for a share of the memory; the answer gives it back.
func share(ctx context.Context, s *semaphore.Weighted, bytes, all int64) (func(), error) {
	if bytes <= smallBytes {
		return func() {}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, turn)
	defer cancel()
	n := min(bytes, all)
	if s.Acquire(ctx, n) != nil {
		return nil, apierror.New(v1.FailUnknownError, "The controller has too many large messages to deal with.").
			Because("others are being sent or read slowly").Fix("Try again; ask for less with a filter or with 'limit'.").WithStatus(http.StatusServiceUnavailable)
	}
	return sync.OnceFunc(func() { s.Release(n) }), nil
}

// listing is how large the answers of a route were lately.
type listing struct{ bytes atomic.Int64 }

func (l *listing) weight() int64 {
	if n := l.bytes.Load(); n > 0 {
		return holding * n
	}
	return unknownBytes
}

// saw remembers the size of an answer; a small one does not let larger ones be forgotten at
// once.
func (l *listing) saw(bytes int) {
	old := l.bytes.Load()
	l.bytes.Store(max(int64(bytes), old-old/8))
}

// receive gives a request's body its share of the memory; the answer gives it back.
func (b bounds) receive(w http.ResponseWriter, r *http.Request) (func(), error) {
	if r.Body == nil || r.Body == http.NoBody {
		return func() {}, nil
	}
	done, err := share(r.Context(), b.bodies, bodyBytes(r), bodiesBytes)
	if err == nil {
		r.Body = timely{r.Body, http.NewResponseController(w), done}
	}
	return done, err
}

// bodyBytes is how large a request's body may become.
func bodyBytes(r *http.Request) int64 {
	if r.ContentLength >= 0 {
		return r.ContentLength
	}
	return bodiesBytes
}

// timely is a request's body that must go on arriving; done is called at its end.
type timely struct {
	io.ReadCloser
	conn *http.ResponseController
	done func()
}

func (t timely) Read(p []byte) (int, error) {
	// Where the connection knows no deadline there is none to be kept.
	_ = t.conn.SetReadDeadline(time.Now().Add(stall))
	n, err := t.ReadCloser.Read(p)
	_ = t.conn.SetReadDeadline(time.Time{})
	if err != nil {
		t.done()
	}
	return n, err
}

// Intake takes in the bodies of calls that are passed on to another controller.
type Intake struct{ bodies *semaphore.Weighted }

// NewIntake makes an intake.
func NewIntake() Intake { return Intake{semaphore.NewWeighted(bodiesBytes)} }

// Read reads the whole body of a call, whose sender need not be known. free gives back the memory
// that it takes.
func (i Intake) Read(w http.ResponseWriter, r *http.Request) (body []byte, free func(), err error) {
	free, err = share(r.Context(), i.bodies, bodyBytes(r), bodiesBytes)
	if err != nil {
		return nil, nil, err
	}
	conn := http.NewResponseController(w)
	// Where the connection knows no deadline there is none to be kept.
	_ = conn.SetReadDeadline(time.Now().Add(stall))
	body, err = io.ReadAll(http.MaxBytesReader(w, r.Body, maxBody))
	_ = conn.SetReadDeadline(time.Time{})
	if err != nil {
		free()
		return nil, nil, parseFault("The request's body could not be read.", err, "")
	}
	return body, free, nil
}

// send writes an answer to a client that must go on taking it.
func send(w http.ResponseWriter, data []byte) error {
	if len(data) <= smallBytes {
		_, err := w.Write(data)
		return err
	}
	conn := http.NewResponseController(w)
	for len(data) > 0 {
		n := min(len(data), piece)
		_ = conn.SetWriteDeadline(time.Now().Add(stall))
		if _, err := w.Write(data[:n]); err != nil {
			return err
		}
		data = data[n:]
	}
	_ = conn.SetWriteDeadline(time.Time{})
	return nil
}
