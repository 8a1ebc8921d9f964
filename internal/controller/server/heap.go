package server

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
)

const (
	// growthPercent is how much a large heap may grow before a garbage collection. The state of a large
	// cluster takes tens of megabytes, and collecting it often would slow down every request.
	growthPercent = 300
	// heapFloorBytes is the size that any heap may reach before a collection. It covers the garbage from a
	// burst of requests in a small cluster. The runtime collects an idle heap automatically and returns the
	// memory.
	heapFloorBytes = 192 << 20
	// Above heapCeilingBytes, the heap grows by only minGrowthPercent. Otherwise, responses that list all
	// objects would accumulate gigabytes before a collection.
	heapCeilingBytes = 288 << 20
	minGrowthPercent = 9
	// loadingPercent is the growth while the state is being loaded.
	loadingPercent = 80
)

// TuneGC lets the heap grow between garbage collections, because memory costs less here than the tail latency
// that the collector causes. It adjusts the setting after each collection, for the entire process.
func TuneGC() {
	debug.SetGCPercent(heapPercent(liveBytes()))
	afterCollection(TuneGC)
}

// TuneGCAfterStart is TuneGC for a process that has not loaded its state yet. Most allocations during loading
// are permanent, so collecting them costs time and frees little. The caller calls started when it begins to
// serve.
func TuneGCAfterStart() (started func()) {
	debug.SetGCPercent(loadingPercent)
	return sync.OnceFunc(TuneGC)
}

// heapPercent returns the GC percentage for a heap with the given number of live bytes.
func heapPercent(live uint64) int {
	// The runtime treats any smaller heap as if it had this size.
	const smallest = 4 << 20
	live = max(live, smallest)
	growth := min(growthPercent, max(minGrowthPercent, int(100*heapCeilingBytes/live)-100))
	return max(growth, int(100*heapFloorBytes/live)-100)
}

// liveBytes returns the size of the heap after the last collection.
func liveBytes() uint64 {
	s := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(s)
	if s[0].Value.Kind() != metrics.KindUint64 {
		return heapFloorBytes
	}
	return s[0].Value.Uint64()
}

// gcSentinel is unreachable from the start, so its finalizer runs after the next collection.
type gcSentinel struct{ then func() }

func afterCollection(then func()) {
	runtime.SetFinalizer(&gcSentinel{then}, func(c *gcSentinel) { c.then() })
}
