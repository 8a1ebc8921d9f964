package server

import "testing"

// TestHeapPercent checks that a small heap may grow to the floor and a large heap in proportion to its size,
// and that no size disables the collector or makes it run constantly.
func TestHeapPercent(t *testing.T) {
	for live, want := range map[uint64]int{
		0:         47 * 100,
		4 << 20:   47 * 100,
		8 << 20:   23 * 100,
		16 << 20:  11 * 100,
		32 << 20:  5 * 100,
		48 << 20:  growthPercent,
		64 << 20:  growthPercent,
		128 << 20: 125,
		192 << 20: 50,
		1 << 40:   minGrowthPercent,
		1<<64 - 1: minGrowthPercent,
	} {
		if got := heapPercent(live); got != want {
			t.Errorf("a heap of %d bytes may grow by %d %%, want %d %%", live, got, want)
		}
	}
}
