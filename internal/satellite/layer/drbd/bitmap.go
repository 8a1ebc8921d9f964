package drbd

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"

	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

const (
	bitsPerWord  = 32
	bytesPerWord = 4
	pageBytes    = 4096
	// wordsPerPart is the number of words of each slot that are encoded at a time. A part is a multiple of 4 KiB.
	wordsPerPart = 4096
)

// onDiskBitmap is the geometry of DRBD's bitmap. It has one bit per block and slot, in little-endian words of 32 bits.
// The slots are interleaved word by word (drbd_bitmap.c, interleaved_word32).
type onDiskBitmap struct {
	dataBytes, blockBytes int64
	slots                 int
}

// mark sets the bits of the sorted extents in some slots of the internal metadata of a detached disk. It clears no bit.
func (b onDiskBitmap) mark(ctx context.Context, blocks layer.Blocks, extents []hostio.Extent, slots []int) (err error) {
	if b.dataBytes <= 0 || b.blockBytes <= 0 {
		return errors.New("drbdmeta has not printed the position and the block size of the bitmap")
	}
	disk, err := blocks.OpenForWriting(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, disk.Close()) }()
	if err := disk.Sync(); err != nil { // DRBD has bypassed the page cache
		return err
	}
	for offset, part := range b.encode(extents, slots) {
		if err := addBits(disk, part, b.dataBytes+offset); err != nil {
			return fmt.Errorf("cannot update the bitmap: %w", err)
		}
	}
	return disk.Sync()
}

// addBits writes only the pages that change, because each can take space from the thin pool.
func addBits(disk hostio.Disk, bits []byte, offset int64) error {
	old := make([]byte, len(bits))
	if _, err := disk.ReadAt(old, offset); err != nil {
		return err
	}
	for i := range bits {
		bits[i] |= old[i]
	}
	for start := 0; start < len(bits); start += pageBytes {
		end := min(start+pageBytes, len(bits))
		if bytes.Equal(bits[start:end], old[start:end]) {
			continue
		}
		if _, err := disk.WriteAt(bits[start:end], offset+int64(start)); err != nil {
			return err
		}
	}
	return nil
}

// encode returns the parts of the bitmap that are not empty, by their offset in bytes. They mark the sorted extents in
// the given slots.
func (b onDiskBitmap) encode(extents []hostio.Extent, slots []int) iter.Seq2[int64, []byte] {
	const bitsPerPart = wordsPerPart * bitsPerWord
	return func(yield func(int64, []byte) bool) {
		var words []uint32
		part := int64(0)
		flush := func() bool {
			return words == nil ||
				yield(part*wordsPerPart*bytesPerWord*int64(b.slots), b.interleave(words, slots))
		}
		for _, e := range extents {
			end := e.Offset + min(e.Length, b.dataBytes-e.Offset)
			for bit := e.Offset / b.blockBytes; bit*b.blockBytes < end && e.Offset < end; bit++ {
				if words == nil || bit/bitsPerPart != part {
					if !flush() {
						return
					}
					part = bit / bitsPerPart
					words = make([]uint32, min(wordsPerPart, b.words()-part*wordsPerPart))
				}
				words[bit%bitsPerPart/bitsPerWord] |= 1 << (bit % bitsPerWord)
			}
		}
		flush()
	}
}

// words returns the length of each slot.
func (b onDiskBitmap) words() int64 {
	bytesPerWordOfData := b.blockBytes * bitsPerWord
	return (b.dataBytes + bytesPerWordOfData - 1) / bytesPerWordOfData
}

func (b onDiskBitmap) interleave(words []uint32, slots []int) []byte {
	out := make([]byte, len(words)*b.slots*bytesPerWord)
	for i, word := range words {
		for _, slot := range slots {
			binary.LittleEndian.PutUint32(out[(i*b.slots+slot)*bytesPerWord:], word)
		}
	}
	return out
}
