package placement

import (
	"sync"

	"github.com/holdfast-storage/holdfast/internal/controller/core/placer"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// inputCache caches the placer's view of nodes and pools. Every spawn needs all of them, and little changes
// between two spawns.
type inputCache struct {
	mu    sync.Mutex
	nodes memo[nodeInputs, placer.Node]
	pools memo[poolInputs, placer.Pool]
}

// inputCacheKey is the key of the inputCache among the data that Worlds share.
type inputCacheKey struct{}

func sharedInputCache(w *model.World) *inputCache {
	return w.SharedCache(inputCacheKey{}, func() any { return &inputCache{} }).(*inputCache)
}

// memo caches values by their inputs, in the order in which they are requested. Inputs consist of plain
// values and pointers to immutable data, so equal inputs always produce equal values.
type memo[Inputs comparable, Value any] struct {
	entries []memoEntry[Inputs, Value]
	// next is the index of the next request.
	next int
}

type memoEntry[Inputs comparable, Value any] struct {
	inputs Inputs
	value  *Value
}

// get returns the value for the given inputs, and builds it if the inputs at this position have changed.
func (r *memo[Inputs, Value]) get(inputs Inputs, build func(Inputs) *Value) *Value {
	at := r.next
	r.next++
	if at == len(r.entries) {
		r.entries = append(r.entries, memoEntry[Inputs, Value]{inputs, build(inputs)})
	} else if r.entries[at].inputs != inputs {
		r.entries[at] = memoEntry[Inputs, Value]{inputs, build(inputs)}
	}
	return r.entries[at].value
}

// endRound finishes a round of requests and drops the entries that were not requested.
func (r *memo[Inputs, Value]) endRound() {
	clear(r.entries[r.next:])
	r.entries, r.next = r.entries[:r.next], 0
}
