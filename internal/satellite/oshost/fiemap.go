//go:build linux

package oshost

import (
	"errors"
	"fmt"
	"slices"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

var _ hostio.BlockSharer = (*disk)(nil)

// UnsharedExtents returns the ranges in which two image files do not share physical blocks. Files copied with
// reflink share their blocks until one of them is modified.
func (d *disk) UnsharedExtents(other hostio.Disk) ([]hostio.Extent, error) {
	o, ok := other.(*disk)
	if !ok || !d.isImage || !o.isImage {
		return nil, errors.New("only image files can share blocks")
	}
	var statA, statB unix.Stat_t
	if err := errors.Join(unix.Fstat(int(d.f.Fd()), &statA), unix.Fstat(int(o.f.Fd()), &statB)); err != nil {
		return nil, fmt.Errorf("cannot stat the image files: %w", err)
	}
	if statA.Dev != statB.Dev {
		return nil, errors.New("images on different file systems cannot share blocks")
	}
	a, err := d.mappings()
	if err != nil {
		return nil, err
	}
	b, err := o.mappings()
	if err != nil {
		return nil, err
	}
	return unsharedRanges(a, b, max(d.size, o.size)), nil
}

// mapping maps a range of a file to its position on the disk, in bytes.
type mapping struct {
	logical, physical, length int64
	// exact is true if the position is known and the data is stored there unencoded.
	exact bool
}

// Constants of the FIEMAP ioctl; see Documentation/filesystems/fiemap.rst.
const (
	fiemapRequest = 0xC020660B
	fiemapSync    = 1
	fiemapLast    = 1
	// fiemapInexact contains the flags of extents that are not allocated yet, are encoded, or are packed
	// together with other data.
	fiemapInexact   = 0x2 | 0x4 | 0x8 | 0x80 | 0x100 | 0x200 | 0x400
	fiemapUnwritten = 0x800
	fiemapBatch     = 1024
)

type fiemapExtent struct {
	logical, physical, length uint64
	_                         [2]uint64
	flags                     uint32
	_                         [3]uint32
}

type fiemap struct {
	start, length                  uint64
	flags, mapped, count, reserved uint32
	extents                        [fiemapBatch]fiemapExtent
}

// mappings returns the physical extents of an image file.
func (d *disk) mappings() ([]mapping, error) {
	var out []mapping
	req := &fiemap{}
	for start := int64(0); start < d.size; {
		req.start, req.length, req.flags, req.count = uint64(start), uint64(d.size-start), fiemapSync, fiemapBatch
		if _, _, errno := unix.Syscall(unix.SYS_IOCTL, d.f.Fd(), fiemapRequest,
			uintptr(unsafe.Pointer(req))); errno != 0 {
			return nil, fmt.Errorf("cannot read the extent map of %s: %w", d.f.Name(), errno)
		}
		if req.mapped == 0 {
			break
		}
		last := false
		for _, e := range req.extents[:req.mapped] {
			// An extent that is allocated but unwritten reads as zeros, like a hole.
			if e.flags&fiemapUnwritten == 0 {
				out = append(out, mapping{int64(e.logical), int64(e.physical), int64(e.length),
					e.flags&fiemapInexact == 0})
			}
			start, last = int64(e.logical+e.length), e.flags&fiemapLast != 0
		}
		if last {
			break
		}
	}
	return out, nil
}

// unsharedRanges returns the ranges below size that are not at the same physical position in both files.
func unsharedRanges(a, b []mapping, size int64) []hostio.Extent {
	var boundaries []int64
	for _, m := range slices.Concat(a, b) {
		boundaries = append(boundaries, m.logical, m.logical+m.length)
	}
	slices.Sort(boundaries)
	boundaries = slices.Compact(boundaries)
	var out []hostio.Extent
	for i := 0; i+1 < len(boundaries); i++ {
		start, end := boundaries[i], min(boundaries[i+1], size)
		x, inA := advanceTo(&a, start)
		y, inB := advanceTo(&b, start)
		sameBlocks := x.exact && y.exact && x.physical-x.logical == y.physical-y.logical
		same := inA == inB && (!inA || sameBlocks)
		if same || end <= start {
			continue
		}
		if n := len(out); n > 0 && out[n-1].Offset+out[n-1].Length == start {
			out[n-1].Length += end - start
			continue
		}
		out = append(out, hostio.Extent{Offset: start, Length: end - start})
	}
	return out
}

// advanceTo returns the mapping that contains pos and removes the preceding mappings from the list.
func advanceTo(list *[]mapping, pos int64) (mapping, bool) {
	for len(*list) > 0 && (*list)[0].logical+(*list)[0].length <= pos {
		*list = (*list)[1:]
	}
	if len(*list) == 0 || (*list)[0].logical > pos {
		return mapping{}, false
	}
	return (*list)[0], true
}
