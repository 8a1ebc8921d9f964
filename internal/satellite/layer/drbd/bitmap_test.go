package drbd

import (
	"context"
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
	for offset, part := range bitmap.encode(extents, []int{2, 3, 4, 5, 6}) {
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

// memoryBlocks is a disk that records where it is written.
type memoryBlocks struct {
	hostio.Disk
	data   []byte
	writes []int64
}

func (*memoryBlocks) Allocated(context.Context) ([]hostio.Extent, error)    { return nil, nil }
func (m *memoryBlocks) OpenForWriting(context.Context) (hostio.Disk, error) { return m, nil }
func (m *memoryBlocks) ReadAt(b []byte, at int64) (int, error)              { return copy(b, m.data[at:]), nil }
func (*memoryBlocks) Sync() error                                           { return nil }
func (*memoryBlocks) Close() error                                          { return nil }

func (m *memoryBlocks) WriteAt(b []byte, at int64) (int, error) {
	m.writes = append(m.writes, at)
	return copy(m.data[at:], b), nil
}

func TestMarkingOnlyAddsBits(t *testing.T) {
	const block, size = 64, 1 << 20 // the bitmap has two pages
	bitmap := onDiskBitmap{dataBytes: size, blockBytes: block, slots: 4}
	disk := &memoryBlocks{data: make([]byte, size+2*pageBytes)}
	disk.data[size], disk.data[size+bytesPerWord] = 0x80, 0x40
	want := slices.Clone(disk.data)
	want[size+bytesPerWord] = 0x41
	for range 2 {
		if err := bitmap.mark(t.Context(), disk, []hostio.Extent{{Length: block}}, []int{1}); err != nil {
			t.Fatal(err)
		}
	}
	if !slices.Equal(disk.data, want) || !slices.Equal(disk.writes, []int64{size}) {
		t.Errorf("the bitmap starts with %x after writes at %v", disk.data[size:size+16], disk.writes)
	}
	if (onDiskBitmap{blockBytes: block, slots: 4}).mark(t.Context(), disk, nil, []int{1}) == nil {
		t.Error("a bitmap at an unknown position was accepted")
	}
}
