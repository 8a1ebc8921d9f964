// Package rangedigest computes the digests by which a scrub compares replicas. It reads only allocated data.
package rangedigest

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"slices"

	"github.com/zeebo/xxh3"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

const (
	blockBytes = 4 << 10
	// windowBytes is the size of a read, and the largest unit in which a DRBD resync recognizes zeros.
	windowBytes = 1 << 20
)

// Reader computes digests of one device. It is not safe for concurrent use.
type Reader struct {
	device    io.ReaderAt
	allocated []v1.Extent
	onRead    func(bytes int64) error
	buffer    []byte
	zeros     [blockBytes]byte
	// countedTo is the end of the last window in which data was found.
	countedTo int64
}

// New returns a Reader. The device must read as zeros outside of the allocated extents, which are sorted and
// disjoint. onRead is called before each read; its error ends the digest.
func New(device io.ReaderAt, allocated []v1.Extent, onRead func(bytes int64) error) *Reader {
	return &Reader{device: device, allocated: allocated, onRead: onRead, buffer: make([]byte, windowBytes)}
}

// Digest hashes the offsets and the data of the nonzero 4 KiB blocks of a range, which starts at such a block.
// dataKiB is the size of the MiB windows with such blocks that no earlier range has counted. The digest does not
// resist forgery.
func (r *Reader) Digest(at v1.Extent) (digest string, dataKiB int64, err error) {
	hash, next, end := xxh3.New(), at.Offset, at.Offset+at.Length
	first, _ := slices.BinarySearchFunc(r.allocated, at.Offset, func(e v1.Extent, offset int64) int {
		return cmp.Compare(e.Offset+e.Length, offset)
	})
	for _, e := range r.allocated[first:] {
		if e.Offset >= end {
			break
		}
		next = max(next, e.Offset&^(blockBytes-1))
		stop := min(end, (e.Offset+e.Length+blockBytes-1)&^(blockBytes-1))
		for next < stop {
			windowEnd := next&^(windowBytes-1) + windowBytes
			data := r.buffer[:min(stop, windowEnd)-next]
			if err := r.read(data, next); err != nil {
				return "", 0, err
			}
			if r.hashBlocks(hash, data, next) && windowEnd > r.countedTo {
				r.countedTo = windowEnd
				dataKiB += windowBytes >> 10
			}
			next += int64(len(data))
		}
	}
	return fmt.Sprintf("%x", hash.Sum128().Bytes()), dataKiB, nil
}

func (r *Reader) read(data []byte, offset int64) error {
	if err := r.onRead(int64(len(data))); err != nil {
		return err
	}
	if n, err := r.device.ReadAt(data, offset); n < len(data) {
		return fmt.Errorf("cannot read byte %d: %w", offset+int64(n), err)
	}
	return nil
}

// hashBlocks adds the nonzero blocks of data to a hash, and reports whether there were any.
func (r *Reader) hashBlocks(hash *xxh3.Hasher, data []byte, offset int64) (hasData bool) {
	var record [16]byte
	for block := range slices.Chunk(data, blockBytes) {
		if !bytes.Equal(block, r.zeros[:len(block)]) {
			binary.BigEndian.PutUint64(record[:], uint64(offset))
			binary.BigEndian.PutUint64(record[8:], xxh3.Hash(block))
			_, _ = hash.Write(record[:]) // cannot fail
			hasData = true
		}
		offset += blockBytes
	}
	return hasData
}
