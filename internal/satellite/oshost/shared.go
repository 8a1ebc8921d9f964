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

var _ hostio.Sharer = (*disk)(nil)

// Unshared compares where two images lie: files that were copied with reflink have the same
// blocks of the disk until one of them is written to.
func (d *disk) Unshared(other hostio.Disk) ([]hostio.Extent, error) {
	o, ok := other.(*disk)
	if !ok || !d.image || !o.image {
		return nil, errors.New("only images of files can share blocks")
	}
	var mine, theirs unix.Stat_t
	if err := errors.Join(unix.Fstat(int(d.f.Fd()), &mine), unix.Fstat(int(o.f.Fd()), &theirs)); err != nil {
		return nil, fmt.Errorf("look where images lie: %w", err)
	}
	if mine.Dev != theirs.Dev {
		return nil, errors.New("images of different file systems share no blocks")
	}
	a, err := d.mappings()
	if err != nil {
		return nil, err
	}
	b, err := o.mappings()
	if err != nil {
		return nil, err
	}
	return unshared(a, b, max(d.size, o.size)), nil
}

// mapping is a piece of a file and where it lies on the disk, in bytes.
type mapping struct {
	logical, physical, length int64
	// sure tells that the place is known, and holds the piece as it is.
	sure bool
}

// The kernel's interface; see Documentation/filesystems/fiemap.rst.
const (
	fiemapRequest = 0xC020660B
	fiemapSync    = 1
	fiemapLast    = 1
	// fiemapVague are the flags of extents that have no place yet, or hold their data in another
	// form or together with others.
	fiemapVague  = 0x2 | 0x4 | 0x8 | 0x80 | 0x100 | 0x200 | 0x400
	fiemapUnused = 0x800
	fiemapBatch  = 1024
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

// mappings asks the file system where an image lies.
func (d *disk) mappings() ([]mapping, error) {
	var out []mapping
	ask := &fiemap{}
	for start := int64(0); start < d.size; {
		ask.start, ask.length, ask.flags, ask.count = uint64(start), uint64(d.size-start), fiemapSync, fiemapBatch
		if _, _, no := unix.Syscall(unix.SYS_IOCTL, d.f.Fd(), fiemapRequest, uintptr(unsafe.Pointer(ask))); no != 0 {
			return nil, fmt.Errorf("look where %s lies: %w", d.f.Name(), no)
		}
		if ask.mapped == 0 {
			break
		}
		last := false
		for _, e := range ask.extents[:ask.mapped] {
			// What was reserved and never written reads as zeroes, as a hole does.
			if e.flags&fiemapUnused == 0 {
				out = append(out, mapping{int64(e.logical), int64(e.physical), int64(e.length), e.flags&fiemapVague == 0})
			}
			start, last = int64(e.logical+e.length), e.flags&fiemapLast != 0
		}
		if last {
			break
		}
	}
	return out, nil
}

// unshared lists the ranges up to a size that do not lie at the same place in both files.
func unshared(a, b []mapping, size int64) []hostio.Extent {
	var cuts []int64
	for _, m := range slices.Concat(a, b) {
		cuts = append(cuts, m.logical, m.logical+m.length)
	}
	slices.Sort(cuts)
	cuts = slices.Compact(cuts)
	var out []hostio.Extent
	for i := 0; i+1 < len(cuts); i++ {
		begin, end := cuts[i], min(cuts[i+1], size)
		x, inA := covering(&a, begin)
		y, inB := covering(&b, begin)
		same := inA == inB && (!inA || x.sure && y.sure && x.physical-x.logical == y.physical-y.logical)
		if same || end <= begin {
			continue
		}
		if n := len(out); n > 0 && out[n-1].Offset+out[n-1].Length == begin {
			out[n-1].Length += end - begin
			continue
		}
		out = append(out, hostio.Extent{Offset: begin, Length: end - begin})
	}
	return out
}

// covering gives the mapping that a position is in, and drops those before it.
func covering(list *[]mapping, at int64) (mapping, bool) {
	for len(*list) > 0 && (*list)[0].logical+(*list)[0].length <= at {
		*list = (*list)[1:]
	}
	if len(*list) == 0 || (*list)[0].logical > at {
		return mapping{}, false
	}
	return (*list)[0], true
}
