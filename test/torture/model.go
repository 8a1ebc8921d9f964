package torture

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
)

const (
	// blockBytes is the unit of the model. The write of one block is atomic.
	blockBytes   = 4096
	blocksPerMiB = 1 << 20 / blockBytes
)

// stamp identifies the write that a block came from.
type stamp uint64

const (
	// zeros is a block that was never written.
	zeros stamp = 0
	// garbage is a block that no write produced at this position.
	garbage stamp = math.MaxUint64
)

func (s stamp) String() string {
	switch s {
	case zeros:
		return "zeros"
	case garbage:
		return "garbage"
	}
	return fmt.Sprintf("write %d.%d", s>>32, uint32(s))
}

// block returns the bytes that a write puts at a block index. They are incompressible, and differ
// for every write and position.
func (s stamp) block(index int) []byte {
	out := make([]byte, blockBytes)
	if s == zeros {
		return out
	}
	binary.BigEndian.PutUint64(out, uint64(s))
	random := rand.NewPCG(uint64(s), uint64(index))
	for i := 8; i < blockBytes; i += 8 {
		binary.BigEndian.PutUint64(out[i:], random.Uint64())
	}
	return out
}

// image holds the stamp of each block of a volume.
type image []stamp

// decode identifies each block of the bytes that were read from a volume.
func decode(data []byte) image {
	out := make(image, 0, len(data)/blockBytes)
	for block := range slices.Chunk(data, blockBytes) {
		s := garbage
		if len(block) == blockBytes {
			s = stamp(binary.BigEndian.Uint64(block))
		}
		if !bytes.Equal(block, s.block(len(out))) {
			s = garbage
		}
		out = append(out, s)
	}
	return out
}

// content is the data of a resource: an image for each volume, in the order of the volume numbers.
type content []image

// write overwrites consecutive blocks of one volume.
type write struct {
	volume, first, blocks int
	stamp                 stamp
}

func (w write) data() []byte {
	out := make([]byte, 0, w.blocks*blockBytes)
	for i := range w.blocks {
		out = append(out, w.stamp.block(w.first+i)...)
	}
	return out
}

// after returns the content after a write.
func (c content) after(w write) content {
	out := slices.Clone(c)
	out[w.volume] = slices.Clone(c[w.volume])
	for i := range w.blocks {
		out[w.volume][w.first+i] = w.stamp
	}
	return out
}

// during returns every state that the content passes through while a write proceeds block by block.
func (c content) during(w write) []content {
	out := make([]content, w.blocks+1)
	for done := range out {
		out[done] = c.after(write{w.volume, w.first, done, w.stamp})
	}
	return out
}

// sizes returns the number of blocks of each volume.
func (c content) sizes() []int {
	out := make([]int, len(c))
	for i, im := range c {
		out[i] = len(im)
	}
	return out
}

// grown returns the content with each volume extended by zeros to the given number of blocks.
func (c content) grown(sizes []int) content {
	out := make(content, len(sizes))
	for i, size := range sizes {
		out[i] = make(image, size)
		if i < len(c) {
			copy(out[i], c[i])
		}
	}
	return out
}

// differences describes each run of blocks in which got differs from the content.
func (c content) differences(got content) (runs []string, blocks int) {
	for v, want := range c {
		for first := 0; first < len(want); first++ {
			if got[v][first] == want[first] {
				continue
			}
			last := first
			for last+1 < len(want) && want[last+1] == want[first] && got[v][last+1] == got[v][first] {
				last++
			}
			runs = append(runs, fmt.Sprintf("volume #%d, blocks %d-%d: got %v, want %v",
				v, first, last, got[v][first], want[first]))
			blocks += last - first + 1
			first = last
		}
	}
	return runs, blocks
}

// expectation is the set of contents that a snapshot or backup may have. It has several members
// if the source was written to while the snapshot was taken.
type expectation struct{ candidates []content }

func exactly(c content) *expectation { return &expectation{[]content{c}} }

// match checks what was read, which may have grown since. The first match fixes the expectation,
// because a snapshot never changes.
func (e *expectation) match(got content) error {
	var nearest []string
	fewest := math.MaxInt
	for _, c := range e.candidates {
		runs, blocks := c.grown(got.sizes()).differences(got)
		if blocks == 0 {
			e.candidates = []content{c}
			return nil
		}
		if blocks < fewest {
			nearest, fewest = runs, blocks
		}
	}
	return fmt.Errorf("%d blocks differ from the model: %s", fewest, strings.Join(nearest[:min(len(nearest), 8)], "; "))
}
