//go:build !race

package replay_test

import (
	"github.com/tetratelabs/wazero/experimental"
	"golang.org/x/sys/unix"
)

// memory is the linear memory of an instance. Its address space is reserved up front, so growing it needs no
// copy, and the kernel allocates pages when they are touched.
type memory struct{ all []byte }

// maxMemory is more than any run needs.
const maxMemory = 1 << 30

func reserveMemory(_, max uint64) experimental.LinearMemory {
	all, err := unix.Mmap(-1, 0, int(min(max, maxMemory)), unix.PROT_READ|unix.PROT_WRITE,
		unix.MAP_PRIVATE|unix.MAP_ANON|unix.MAP_NORESERVE)
	if err != nil {
		panic("cannot reserve memory for an instance: " + err.Error())
	}
	return &memory{all}
}

// Reallocate returns the first size bytes of the reservation, or nil if it is too small.
func (m *memory) Reallocate(size uint64) []byte {
	if size > uint64(len(m.all)) {
		return nil
	}
	return m.all[:size:size]
}

// Free releases the reservation.
func (m *memory) Free() { _ = unix.Munmap(m.all) }
