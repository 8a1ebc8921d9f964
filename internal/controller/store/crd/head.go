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

	"github.com/klauspost/compress/zstd"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// formatVersion is the version of the object format that this binary writes.
const formatVersion = 1

const (
	// maxTailBytes limits the size of the tail, which is the list of recent changes in the head. The head is
	// rewritten with every change.
	maxTailBytes = 64 << 10
	// chunkBytes is the amount of data per object. Requests are limited to 1.5 MiB, and base64 encoding adds
	// a third.
	chunkBytes = 700 << 10
)

// head is the root object, which determines the committed state.
type head struct {
	Format   int               `json:"format"`
	Revision uint64            `json:"revision"`
	WriteID  string            `json:"mark,omitempty"` // identifies the last write
	Lease    store.StoredLease `json:"lease"`
	Notice   store.Notice      `json:"notice"`
	// Segments hold the changes that precede the tail, oldest first.
	Segments []segment `json:"pieces,omitempty"`
	Tail     []byte    `json:"tail,omitempty"`

	// version is the resource version, and tail is the decoded form of Tail.
	version string
	tail    []entry
}

// segment is an immutable sequence of changes.
type segment struct {
	// Chunks names the objects that hold the segment's data. Level is the number of times it has been merged.
	Chunks []string `json:"chunks"`
	Level  int      `json:"level,omitempty"`
}

// entry is the state of a record after a change. An entry without data is a deletion.
type entry struct {
	Kind, Key string
	Rev       uint64
	Data      []byte
}

func (e entry) size() int { return len(e.Kind) + len(e.Key) + len(e.Data) + 16 }

// clone returns a copy of h that can be modified.
func (h *head) clone() *head {
	next := *h
	next.Segments, next.tail = slices.Clone(h.Segments), slices.Clip(h.tail)
	return &next
}

// chunks lists the objects that the head references.
func (h *head) chunks() []string {
	var names []string
	for _, p := range h.Segments {
		names = append(names, p.Chunks...)
	}
	return names
}

func (h *head) text() string {
	text, _ := json.Marshal(h) // cannot fail for this type
	return string(text)
}

var (
	compressor, _   = zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))
	decompressor, _ = zstd.NewReader(nil, zstd.WithDecoderConcurrency(0), zstd.WithDecoderMaxMemory(1<<30))
)

func pack(entries []entry) ([]byte, error) {
	var text bytes.Buffer
	if err := gob.NewEncoder(&text).Encode(entries); err != nil {
		return nil, fmt.Errorf("cannot encode changes: %w", err)
	}
	return compressor.EncodeAll(text.Bytes(), nil), nil
}

func unpack(data []byte) (out []entry, err error) {
	if len(data) == 0 {
		return nil, nil
	}
	text, err := decompressor.DecodeAll(data, nil)
	if err == nil {
		err = gob.NewDecoder(bytes.NewReader(text)).Decode(&out)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot decode changes: %w", err)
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
		return nil, fmt.Errorf("cannot decode object %s: %w", d.name, err)
	}
	if h.Format != formatVersion {
		return nil, apierror.New(v1.FailSQL, "The database in Kubernetes cannot be used by this version of Holdfast.").
			Because("its format is %d; this version supports %d", h.Format, formatVersion).
			Fix("Start the newer version again.")
	}
	h.tail, err = unpack(h.Tail)
	return h, err
}

// writeHead writes h, provided that the stored head still has the version from which h was derived.
func (d *DB) writeHead(ctx context.Context, h *head) (err error) {
	if h.Tail, err = pack(h.tail); err != nil {
		return err
	}
	h.version, err = d.api.write(ctx, http.MethodPut, d.name, kubeObject{
		Metadata: metadata{Version: h.version},
		Head:     h.text(),
	})
	return err
}
