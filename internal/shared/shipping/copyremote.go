package shipping

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"golang.org/x/sync/errgroup"
)

// ErrInterrupted is returned if a copy cannot read from another node. It can be resumed at its last checkpoint.
var ErrInterrupted = errors.New("the transfer was interrupted")

// Offered is content that a node serves to other nodes.
type Offered interface {
	// WriteFrom writes the content to w, starting at byte offset from.
	WriteFrom(ctx context.Context, w io.Writer, from int64) error
}

// blockHeader precedes each message of a copy between nodes. Length bytes with the CRC-32C Sum follow it.
type blockHeader struct {
	Kind        uint8
	Offset      int64
	Length, Sum uint32
}

// The kinds of messages.
const (
	// messageData has the data at Offset, which may be empty. The range since the previous message is zeros.
	messageData = iota + 1
	// messageEnd follows the last data.
	messageEnd
	// messageRetry and messageFailure have the text of a transient and of a permanent error.
	messageRetry
	messageFailure
)

// BlockSource offers a volume to the Copiers of other nodes. For each reader, the function opens the volume and
// returns its allocated ranges, its size in bytes and a function that closes it.
type BlockSource func(context.Context) (data io.ReaderAt, extents []Extent, size int64, done func() error, err error)

// WriteFrom implements Offered. from is an offset in the volume, so a copy can resume after either node restarts.
func (open BlockSource) WriteFrom(ctx context.Context, w io.Writer, from int64) (err error) {
	data, extents, size, done, err := open(ctx)
	if err != nil {
		return writeMessage(w, messageRetry, 0, []byte(err.Error()))
	}
	defer func() { err = errors.Join(err, done()) }()
	c := Copier{From: data, Extents: extents, Size: size, Zeros: SkipZeros}
	blocks, buffers := make(chan block, copyBuffers), newFreeList(copyBuffers+2, copyBlockBytes)
	var readErr error
	g, readCtx := errgroup.WithContext(ctx)
	g.Go(func() error { defer close(blocks); readErr = c.read(readCtx, from, buffers, blocks); return nil })
	g.Go(func() error { return writeBlocks(w, blocks, buffers) })
	if err := errors.Join(g.Wait(), ctx.Err()); err != nil {
		return err
	}
	if readErr != nil {
		return writeMessage(w, messageFailure, 0, []byte(readErr.Error()))
	}
	return writeMessage(w, messageEnd, size, nil)
}

func writeBlocks(w io.Writer, blocks <-chan block, buffers freeList) error {
	for b := range blocks {
		if b.data == nil {
			b.Offset += b.Length
		}
		if err := writeMessage(w, messageData, b.Offset, b.data); err != nil {
			return err
		}
		if b.data != nil {
			buffers.put(b.data)
		}
	}
	return nil
}

func writeMessage(w io.Writer, kind uint8, offset int64, data []byte) error {
	err := binary.Write(w, binary.BigEndian, blockHeader{kind, offset, uint32(len(data)), checksum(data)})
	if err == nil && len(data) > 0 {
		_, err = w.Write(data)
	}
	return err
}

// RunRemote is like Run, but copies the first dataBytes of a volume that another node offers as a BlockSource
// under key. It does not use From and Extents.
func (c *Copier) RunRemote(ctx context.Context, from int64, offer Store, key string, dataBytes int64) error {
	if dataBytes > c.Size {
		return tooSmallError(dataBytes, c.Size)
	}
	r := &blockReader{end: from, limit: dataBytes, buf: make([]byte, copyBlockBytes)}
	if from < dataBytes {
		stream, err := offer.Open(ctx, key, from)
		if err != nil {
			return fmt.Errorf("%w: %w", ErrInterrupted, err)
		}
		defer stream.Close()
		r.stream = stream
	}
	remote := *c
	remote.From, remote.Extents, remote.moreExtents = r, nil, r.next
	return remote.Run(ctx, from)
}

// blockReader reads the messages of a BlockSource up to the offset limit. buf has the data from start to end.
type blockReader struct {
	stream            io.Reader
	buf               []byte
	start, end, limit int64
}

// next reads a message and returns its range, or nothing once the limit is reached.
func (r *blockReader) next() ([]Extent, error) {
	if r.end >= r.limit {
		return nil, nil
	}
	h, err := r.readMessage()
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w at byte %d: %w", ErrInterrupted, r.end, err)
	case h.Kind == messageRetry:
		return nil, fmt.Errorf("%w: %.1000s", ErrInterrupted, r.buf[:h.Length])
	case h.Kind == messageFailure:
		return nil, fmt.Errorf("the sending node failed: %.1000s", r.buf[:h.Length])
	case h.Kind == messageEnd:
		return nil, fmt.Errorf("the source ends at byte %d, but the data has %d bytes", h.Offset, r.limit)
	case h.Kind != messageData || h.Offset < r.end:
		return nil, fmt.Errorf("the sending node sent an invalid message at byte %d", r.end)
	}
	r.start = min(h.Offset, r.limit)
	r.end = min(r.start+int64(h.Length), r.limit)
	return []Extent{{Offset: r.start, Length: r.end - r.start}}, nil
}

func (r *blockReader) readMessage() (h blockHeader, err error) {
	if err := binary.Read(r.stream, binary.BigEndian, &h); err != nil {
		return h, err
	}
	if h.Length > copyBlockBytes {
		return h, fmt.Errorf("a block has %d bytes", h.Length)
	}
	if _, err = io.ReadFull(r.stream, r.buf[:h.Length]); err == nil && checksum(r.buf[:h.Length]) != h.Sum {
		err = errors.New("a block does not match its checksum")
	}
	return h, err
}

// ReadAt reads within the range that next has returned last.
func (r *blockReader) ReadAt(p []byte, offset int64) (int, error) {
	return copy(p, r.buf[offset-r.start:r.end-r.start]), nil
}
