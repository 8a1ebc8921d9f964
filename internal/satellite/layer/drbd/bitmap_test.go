package drbd

import (
	"math"
	"slices"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

func TestBitmapMarksExactlyTheExtents(t *testing.T) {
	const block, slots, firstSlot = 4096, 7, 2
	const blocks = 3*wordsPerPart*bitsPerWord + 5
	bitmap := onDiskBitmap{dataBytes: blocks * block, blockBytes: block, slots: slots}
	extents := []hostio.Extent{
		{Offset: block - 1, Length: 2},
		{Offset: (wordsPerPart*bitsPerWord - 1) * block, Length: 2 * block},
		{Offset: (blocks - 2) * block, Length: math.MaxInt64 / 2}, // includes the metadata
		{Offset: (blocks + 9) * block, Length: block},
	}
	want := []int{0, 1, wordsPerPart*bitsPerWord - 1, wordsPerPart * bitsPerWord, blocks - 2, blocks - 1}
	onDisk := make([]byte, (blocks+31)/32*4*slots)
	for offset, part := range bitmap.encode(extents, firstSlot) {
		if copy(onDisk[offset:], part) != len(part) {
			t.Fatalf("the part at %d extends beyond the bitmap", offset)
		}
	}
	for slot := range slots {
		var got []int
		for bit := range len(onDisk) * 8 / slots {
			if onDisk[(bit/32*slots+slot)*4+bit%32/8]>>(bit%8)&1 == 1 {
				got = append(got, bit)
			}
		}
		if (slot < firstSlot && got != nil) || (slot >= firstSlot && !slices.Equal(got, want)) {
			t.Errorf("slot %d marks the blocks %v; want %v from slot %d on", slot, got, want, firstSlot)
		}
	}
}
