package s3

import (
	"bytes"
	"sync"
)

// body is a request body that can be detached from its data. After an early response, net/http may
// still read the body when the request has returned and the caller reuses the buffer.
type body struct {
	mu sync.Mutex
	r  *bytes.Reader
}

func newBody(data []byte) *body { return &body{r: bytes.NewReader(data)} }

func (b *body) Read(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.r.Read(p)
}

// Seek lets the S3 library retry the request.
func (b *body) Seek(offset int64, whence int) (int64, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.r.Seek(offset, whence)
}

// detach makes later reads return io.EOF.
func (b *body) detach() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.r.Reset(nil)
}
