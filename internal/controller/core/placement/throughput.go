package placement

import (
	"cmp"
	"strconv"

	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placer"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	keyMaxThroughput = "Autoplacer/MaxThroughput"
	keyReadLimit     = "sys/fs/blkio_throttle_read"
	keyWriteLimit    = "sys/fs/blkio_throttle_write"
)

// addThroughput replaces the pools with copies that have their throughput. Limits are inherited from so many objects
// that it has to visit every volume, so it runs only if the strategy has a weight.
func addThroughput(w *model.World, pools []*placer.Pool) {
	used := usedThroughput(w)
	for i, cached := range pools {
		stored, hasPool := w.Pools.Get(cached.Node, cached.Name)
		node, hasNode := w.Nodes.Get(cached.Node)
		if !hasPool || !hasNode {
			continue
		}
		p := *cached
		const key = keyMaxThroughput
		p.MaxThroughput = bytesPerSecond(cmp.Or(stored.Props[key], node.Props[key], w.Props()[key]))
		p.UsedThroughput = used[model.Key(p.Node, p.Name)]
		pools[i] = &p
	}
}

// usedThroughput returns the sum of the read and write limits of the volumes in each pool, by the key of the pool.
func usedThroughput(w *model.World) map[string]int64 {
	used := map[string]int64{}
	for r := range w.Resources.All {
		d, ok := w.Definitions.Get(r.Definition)
		if !ok || r.Diskless != model.Diskful {
			continue
		}
		for _, v := range r.Volumes {
			vd, _ := d.Volume(v.Number)
			props := desired.VolumeProps(w, d, vd, r, v)
			limits := bytesPerSecond(props[keyReadLimit]) + bytesPerSecond(props[keyWriteLimit])
			used[model.Key(r.Node, v.Pool)] += limits
		}
	}
	return used
}

// bytesPerSecond parses a rate, which is 0 if it is not set. The upper bound keeps sums from overflowing.
func bytesPerSecond(text string) int64 {
	const tebibyte = 1 << 40
	n, _ := strconv.ParseInt(text, 10, 64)
	return min(max(n, 0), tebibyte)
}
