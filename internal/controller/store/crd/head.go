package crd

import (
	"bytes"
	"context"
	"encoding/gob"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// format is that of the objects that this program writes.
const format = 1

const (
	// tailBytes is how much the head may have of the last changes: it is written with each one.
	tailBytes = 64 << 10
	// chunkBytes is what fits into an object: requests have 1.5 MiB at most, and text takes a third
	// more than bytes.
	chunkBytes = 700 << 10
)

// head is what is valid.
type head struct {
	Format   int          `json:"format"`
	Revision uint64       `json:"revision"`
	Mark     string       `json:"mark,omitempty"` // of the last write
	Lease    lease        `json:"lease"`
	Notice   store.Notice `json:"notice"`
	// Pieces have the changes before those of the tail, the oldest first.
	Pieces []piece `json:"pieces,omitempty"`
	Tail   []byte  `json:"tail,omitempty"`

	// version is the API server's, tail what Tail says.
	version string
	tail    []entry
}

type lease struct {
	Epoch  uint64    `json:"epoch"`
	Holder string    `json:"holder,omitempty"`
	Until  time.Time `json:"until,omitzero"`
}

// piece is a number of changes.
type piece struct {
	// Chunks are the objects with its parts. Level tells how often it was merged.
	Chunks []string `json:"chunks"`
	Level  int      `json:"level,omitempty"`
}

// entry is a record as one change has left it; without data it is deleted.
type entry struct {
	Kind, Key string
	Rev       uint64
	Data      []byte
}

func (e entry) size() int { return len(e.Kind) + len(e.Key) + len(e.Data) + 16 }

// clone is a head that can be changed.
func (h *head) clone() *head {
	next := *h
	next.Pieces, next.tail = slices.Clone(h.Pieces), slices.Clip(h.tail)
	return &next
}

// chunks lists the objects that the head references.
func (h *head) chunks() []string {
	var names []string
	for _, p := range h.Pieces {
		names = append(names, p.Chunks...)
	}
	return names
}

func (h *head) text() string {
	text, _ := json.Marshal(h) // it has nothing that cannot be written
	return string(text)
}

var (
	packer, _   = zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))
	unpacker, _ = zstd.NewReader(nil, zstd.WithDecoderConcurrency(0), zstd.WithDecoderMaxMemory(1<<30))
)

func pack(entries []entry) ([]byte, error) {
	var text bytes.Buffer
	if err := gob.NewEncoder(&text).Encode(entries); err != nil {
		return nil, fmt.Errorf("encode changes: %w", err)
	}
	return packer.EncodeAll(text.Bytes(), nil), nil
}

func unpack(data []byte) (out []entry, err error) {
	if len(data) == 0 {
		return nil, nil
	}
	text, err := unpacker.DecodeAll(data, nil)
	if err == nil {
		err = gob.NewDecoder(bytes.NewReader(text)).Decode(&out)
	}
	if err != nil {
		return nil, fmt.Errorf("read changes: %w", err)
	}
	return out, nil
}

func (d *DB) readHead(ctx context.Context) (*head, error) {
	o, err := d.api.read(ctx, d.name)
	if err != nil {
		return nil, err
	}
	h := &head{version: o.Metadata.Version}
	if err := json.NewDecoder(strings.NewReader(o.Head)).Decode(h); err != nil {
		return nil, fmt.Errorf("read object %s: %w", d.name, err)
	}
	if h.Format != format {
		return nil, apierror.New(v1.FailSQL, "The database in Kubernetes cannot be used by this version of Holdfast.").
			Because("its format is %d; this program knows %d", h.Format, format).Fix("Start the newer version again.")
	}
	h.tail, err = unpack(h.Tail)
	return h, err
}

// writeHead replaces the version that h was made from.
func (d *DB) writeHead(ctx context.Context, h *head) (err error) {
	if h.Tail, err = pack(h.tail); err != nil {
		return err
	}
	h.version, err = d.api.write(ctx, http.MethodPut, d.name, object{Metadata: metadata{Version: h.version}, Head: h.text()})
	return err
}
