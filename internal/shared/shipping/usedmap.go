package shipping

import "slices"

// maxUsedRanges limits a UsedMap to 4 KiB.
const maxUsedRanges = 1 << 15

// UsedMap divides a volume into equal ranges, and has a bit for each that is set if it may hold nonzero data.
// An incremental ZFS stream also frees ranges that have always been empty; the map saves reading those.
type UsedMap struct {
	bits       []byte
	rangeBytes int64
}

// newUsedMap returns the map of an empty volume of size bytes.
func newUsedMap(size int64) UsedMap {
	rangeBytes := max(ceilDiv(size, maxUsedRanges*frameBytes), 1) * frameBytes
	return UsedMap{make([]byte, ceilDiv(size, 8*rangeBytes)), rangeBytes}
}

// LoadUsedMap is the inverse of UsedMap.Bytes. If the bytes do not fit the size, any range may hold data.
func LoadUsedMap(bits []byte, size int64) UsedMap {
	m := newUsedMap(size)
	if len(bits) == len(m.bits) {
		copy(m.bits, bits)
	} else {
		m.mark(Extent{0, size})
	}
	return m
}

// Bytes returns the map in the form that manifests store.
func (m UsedMap) Bytes() []byte { return m.bits }

func (m UsedMap) clone() UsedMap { return UsedMap{slices.Clone(m.bits), m.rangeBytes} }

func (m UsedMap) mark(e Extent) {
	for i := e.Offset / m.rangeBytes; i < ceilDiv(e.Offset+e.Length, m.rangeBytes); i++ {
		m.bits[i/8] |= 1 << (i % 8)
	}
}

// within returns the parts of e that may hold data.
func (m UsedMap) within(e Extent) (out []Extent) {
	for at, end := e.Offset, e.Offset+e.Length; at < end; {
		i := at / m.rangeBytes
		next := min((i+1)*m.rangeBytes, end)
		if m.bits[i/8]&(1<<(i%8)) != 0 {
			out = append(out, Extent{at, next - at})
		}
		at = next
	}
	return out
}

func ceilDiv(a, b int64) int64 { return (a + b - 1) / b }
