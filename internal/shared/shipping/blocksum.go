package shipping

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/bits"
	"strings"

	"github.com/zeebo/xxh3"
)

const (
	// sumBlockBytes is the size of the blocks of a BlockSum. It is small, so that the ranges that a pool reports as
	// changed consist of whole blocks.
	sumBlockBytes = 4 << 10
	// sumPrefix names the algorithm of a BlockSum.
	sumPrefix = "xxh128-sum4k:"
)

// BlockSum is the sum, modulo 2^128, of the hashes of a volume's nonzero blocks, each hashed together with its offset.
// The sum of a snapshot therefore follows from that of an earlier one and the blocks that differ, without a table of
// hashes. It does not resist forgery. The zero value is the sum of an empty volume.
type BlockSum struct{ hi, lo uint64 }

// ParseBlockSum is the inverse of BlockSum.String.
func ParseBlockSum(text string) (BlockSum, error) {
	digits, hasPrefix := strings.CutPrefix(text, sumPrefix)
	raw, err := hex.DecodeString(digits)
	if !hasPrefix || err != nil || len(raw) != 16 {
		return BlockSum{}, fmt.Errorf("%.50q is not a block sum", text)
	}
	return BlockSum{binary.BigEndian.Uint64(raw), binary.BigEndian.Uint64(raw[8:])}, nil
}

// String returns the sum in the form that manifests store.
func (s BlockSum) String() string { return fmt.Sprintf("%s%016x%016x", sumPrefix, s.hi, s.lo) }

func (s BlockSum) plus(o BlockSum) BlockSum {
	lo, carry := bits.Add64(s.lo, o.lo, 0)
	return BlockSum{s.hi + o.hi + carry, lo}
}

func (s BlockSum) minus(o BlockSum) BlockSum {
	lo, borrow := bits.Sub64(s.lo, o.lo, 0)
	return BlockSum{s.hi - o.hi - borrow, lo}
}

// sumBlocks returns the sum of data, which is at a block boundary of its volume. It pads the last block with zeros.
func sumBlocks(data []byte, offset int64) (sum BlockSum) {
	for ; len(data) > 0; offset += sumBlockBytes {
		if len(data) < sumBlockBytes {
			data = append(bytes.Clone(data), zeroes[:sumBlockBytes-len(data)]...)
		}
		if block := data[:sumBlockBytes]; !bytes.Equal(block, zeroes[:sumBlockBytes]) {
			var term [24]byte
			content := xxh3.Hash128(block).Bytes()
			binary.BigEndian.PutUint64(term[:], uint64(offset))
			copy(term[8:], content[:])
			h := xxh3.Hash128(term[:])
			sum = sum.plus(BlockSum{h.Hi, h.Lo})
		}
		data = data[sumBlockBytes:]
	}
	return sum
}
