package shipping

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"io"

	"github.com/zeebo/xxh3"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// digestPrefix names the algorithm of a digest.
const digestPrefix = "xxh128:"

// Content describes the data of a volume.
type Content struct {
	// Digest is empty unless the entire volume was read.
	Digest string
	Sum    BlockSum
	Used   UsedMap
}

// Digest hashes the offsets and the data of a disk's nonzero 64 KiB blocks, so the result depends on neither its
// allocation nor trailing zeros. It exists to detect mistakes of the Sender and of the tools that select its data,
// and therefore shares no code with them. It does not resist forgery.
func Digest(ctx context.Context, disk hostio.Disk) (Content, error) {
	const block, window = 64 << 10, 1 << 20
	h, buffer, empty := xxh3.New(), make([]byte, window), make([]byte, block)
	var next int64
	var readErr error
	out := Content{Used: newUsedMap(disk.Size())}
	err := disk.DataRanges(func(offset, length int64) bool {
		for next = max(next, offset-offset%block); next < offset+length; next += window {
			size := min(window, disk.Size()-next)
			clear(buffer[size:])
			if _, readErr = io.ReadFull(io.NewSectionReader(disk, next, size), buffer[:size]); readErr != nil {
				return false
			}
			for i := int64(0); i < window; i += block {
				if data := buffer[i : i+block]; !bytes.Equal(data, empty) {
					_, _ = h.Write(binary.BigEndian.AppendUint64(nil, uint64(next+i)))
					_, _ = h.Write(data)
					out.Sum = out.Sum.plus(sumBlocks(data, next+i))
					out.Used.mark(Extent{next + i, min(block, size-i)})
				}
			}
			if readErr = ctx.Err(); readErr != nil {
				return false
			}
		}
		return true
	})
	if err := cmp.Or(err, readErr); err != nil {
		return Content{}, fmt.Errorf("cannot compute the digest of the volume at byte %d: %w", next, err)
	}
	out.Digest = fmt.Sprintf("%s%x", digestPrefix, h.Sum128().Bytes())
	return out, nil
}
