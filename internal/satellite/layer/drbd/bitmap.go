package drbd

import (
	"encoding/binary"
	"iter"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

const (
	bitsPerWord  = 32
	bytesPerWord = 4
	// wordsPerPart is the number of words of each slot that are encoded at a time. A part is a multiple of 4 KiB.
	wordsPerPart = 4096
)

// onDiskBitmap is the geometry of DRBD's bitmap. It has one bit per block and slot, in little-endian words of 32 bits.
// The slots are interleaved word by word (drbd_bitmap.c, interleaved_word32).
type onDiskBitmap struct {
	dataBytes, blockBytes int64
	slots                 int
}

// encode returns the parts of the bitmap that are not empty, by their offset in bytes. They mark the sorted extents in
// all slots from firstSlot on.
func (b onDiskBitmap) encode(extents []hostio.Extent, firstSlot int) iter.Seq2[int64, []byte] {
	const bitsPerPart = wordsPerPart * bitsPerWord
	return func(yield func(int64, []byte) bool) {
		var words []uint32
		part := int64(0)
		flush := func() bool {
			return words == nil ||
				yield(part*wordsPerPart*bytesPerWord*int64(b.slots), b.interleave(words, firstSlot))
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

func (b onDiskBitmap) interleave(words []uint32, firstSlot int) []byte {
	out := make([]byte, len(words)*b.slots*bytesPerWord)
	for i, word := range words {
		for slot := firstSlot; slot < b.slots; slot++ {
			binary.LittleEndian.PutUint32(out[(i*b.slots+slot)*bytesPerWord:], word)
		}
	}
	return out
}
