package server

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
)

const (
	// growthPercent is how far a large heap may grow before it is collected: the state of
	// a large cluster is tens of megabytes, and collecting it often would slow every call.
	growthPercent = 300
	// heapFloorBytes is how large any heap may become before it is collected. What a small
	// cluster leaves behind in a burst of calls fits into it; the runtime collects an idle
	// heap by itself and returns the memory.
	heapFloorBytes = 192 << 20
	// Beyond heapCeilingBytes a heap grows by leastPercent alone: lists of all objects would
	// take gigabytes before they are collected.
	heapCeilingBytes = 288 << 20
	leastPercent     = 9
	// loadingPercent is the growth while the state is loaded.
	loadingPercent = 80
)

// CollectSeldom lets the heap grow before it is collected, for memory is cheaper here than
// the tail of latency that the collector makes. It looks at the heap after each collection,
// and holds for the whole process.
func CollectSeldom() {
	debug.SetGCPercent(heapPercent(liveBytes()))
	afterCollection(CollectSeldom)
}

// CollectAfterStart is CollectSeldom for a process that has yet to load its state. Most of what
// loading allocates stays, so that collecting meanwhile costs time and gains little. The process
// calls started once it answers.
func CollectAfterStart() (started func()) {
	debug.SetGCPercent(loadingPercent)
	return sync.OnceFunc(CollectSeldom)
}

// heapPercent is the growth in percent that takes a heap of live bytes to the floor, or
// further where it is large.
func heapPercent(live uint64) int {
	// The runtime takes any smaller heap for one of that size.
	const smallest = 4 << 20
	live = max(live, smallest)
	growth := min(growthPercent, max(leastPercent, int(100*heapCeilingBytes/live)-100))
	return max(growth, int(100*heapFloorBytes/live)-100)
}

// liveBytes is what the last collection has left.
func liveBytes() uint64 {
	s := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(s)
	if s[0].Value.Kind() != metrics.KindUint64 {
		return heapFloorBytes
	}
	return s[0].Value.Uint64()
}

// collected is garbage from the start: its finalizer runs once the next collection is through.
type collected struct{ then func() }

func afterCollection(then func()) {
	runtime.SetFinalizer(&collected{then}, func(c *collected) { c.then() })
}
