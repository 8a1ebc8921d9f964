package rules

import (
	"cmp"
	"slices"
	"strconv"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/mixing"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Property keys that control the DRBD block size and discard granularity.
const (
	keyBlockSize             = mixing.KeyBlockSize
	keyAutoBlock             = "Linstor/Drbd/auto-block-size"
	keyFreezeBlock           = mixing.KeyFreezeBlock
	keyResyncDiscard         = "DrbdOptions/Disk/rs-discard-granularity"
	keyAutoResyncDiscard     = "DrbdOptions/auto-rs-discard-granularity"
	keyDiscard               = "DrbdOptions/Disk/discard-granularity"
	keyAutoDiscard           = "Linstor/Drbd/auto-discard-granularity"
	optionDiscardGranularity = "discard-granularity"
)

// Limits of the values, in bytes. The lower limit is DRBD's default block size.
const (
	minBlockBytes         = 512
	maxBlockBytes         = 4096
	maxResyncDiscardBytes = 1 << 20
	maxDiscardBytes       = 128 << 20
)

// adjustStorageOptions maintains the volume options that depend on the backing storage:
//   - the block size, which must not change once data has been written with it,
//   - the granularity at which a resync discards blocks instead of writing zeros, and
//   - the discard granularity that users of the volume see, which is then the same on all nodes.
func adjustStorageOptions(tx *model.Tx, d *model.Definition) {
	next := *d
	changed := false
	for i := range d.Volumes {
		props := adjustedVolumeProps(tx.World, d, &d.Volumes[i])
		if props == nil {
			continue
		}
		if !changed {
			next.Volumes = slices.Clone(d.Volumes)
		}
		next.Volumes[i].Props, changed = props, true
	}
	if changed {
		tx.PutDefinition(&next)
	}
}

// adjustedVolumeProps returns the new properties of a volume definition, or nil if they need no change.
// Values are raised but never lowered, because a user's value must not be undone and a larger value also
// suits storage with smaller blocks.
func adjustedVolumeProps(w *model.World, d *model.Definition, vd *model.VolumeDefinition) map[string]string {
	levels := w.VolumeScope(d, vd).BlockSizeOptions()
	props := vd.Props
	set := func(key, value string) { props = withChangedProp(props, key, value) }
	facts := collectStorageFacts(w, d, vd.Number)
	if isEnabled(keyAutoBlock, levels) {
		switch {
		case facts.disks == 0 && vd.Props[keyFreezeBlock] != "":
			set(keyFreezeBlock, "")
			set(keyBlockSize, "")
		case vd.Props[keyFreezeBlock] == "" && !facts.adopted && facts.blockBytes > mixing.BlockSize(w, d, vd):
			set(keyBlockSize, strconv.FormatInt(facts.blockBytes, 10))
		}
		if (facts.inUse || facts.adopted) && facts.disks > 0 {
			set(keyFreezeBlock, "True")
		}
	}
	if isEnabled(keyAutoResyncDiscard, levels) {
		props = adjustDiscardOption(props, levels[1:], keyResyncDiscard, min(facts.discardBytes, maxResyncDiscardBytes))
	}
	if isEnabled(keyAutoDiscard, levels) && facts.discardSupported {
		props = adjustDiscardOption(props, levels[1:], keyDiscard, min(facts.discardBytes, maxDiscardBytes))
	}
	if sameMap(props, vd.Props) {
		return nil
	}
	return props
}

// adjustDiscardOption sets a volume's discard option once, unless a user has set it on the volume or on a
// higher level. If a user sets it on a higher level later, the automatic value is removed, because it would
// override the user's value.
func adjustDiscardOption(props map[string]string, outer []prop.Level, key string, bytes int64) map[string]string {
	if bytes <= 0 {
		return props
	}
	value := strconv.FormatInt(bytes, 10)
	_, setByUser := prop.Get(key, outer...)
	switch {
	case setByUser && props[key] == value:
		return withChangedProp(props, key, "")
	case !setByUser && props[key] == "":
		return withChangedProp(props, key, value)
	}
	return props
}

func withChangedProp(props map[string]string, key, value string) map[string]string {
	if props[key] == value {
		return props
	}
	return replica.WithProp(props, key, value)
}

func sameMap(a, b map[string]string) bool {
	if len(a) != len(b) {
		return false
	}
	for k, v := range a {
		if got, ok := b[k]; !ok || got != v {
			return false
		}
	}
	return true
}

func isEnabled(key string, levels []prop.Level) bool {
	v, ok := prop.Get(key, levels...)
	return !ok || prop.IsTrue(v)
}

// storageFacts summarizes the backing storage of one volume.
type storageFacts struct {
	// blockBytes is the largest block size of the volume's pools, or 0 if no pool has reported it.
	blockBytes int64
	// discardBytes is the largest allocation unit of the thin storage. It is 0 if any storage is thick, and
	// -1 if some pools have not reported yet.
	discardBytes int64
	// discardSupported reports whether the DRBD tools on all nodes support the discard-granularity option.
	discardSupported bool
	disks            int
	inUse            bool
	// adopted is set if a disk is being taken over from LINSTOR, which means that it already holds data.
	adopted bool
}

func collectStorageFacts(w *model.World, d *model.Definition, number int) storageFacts {
	out := storageFacts{discardSupported: true}
	thin := true
	for _, r := range replica.Replicas(w, d.Name) {
		out.inUse = out.inUse || replica.IsInUse(w, r)
		v, ok := r.Volume(number)
		if !ok || r.Diskless != model.Diskful || r.Deleting != nil {
			continue
		}
		out.disks++
		out.adopted = out.adopted || v.TakeOver
		out.discardSupported = out.discardSupported && supportsDiscardGranularity(w, r.Node)
		p, _ := w.Pools.Get(r.Node, v.Pool)
		st, known := w.PoolStatus.Get(r.Node, v.Pool)
		if p == nil || !known {
			out.discardBytes = -1
			continue
		}
		out.blockBytes = max(out.blockBytes, min(maxBlockBytes, max(minBlockBytes, st.MinIOSizeBytes)))
		if hasLargeBlocks(r.Stack) {
			out.blockBytes = maxBlockBytes
		}
		thin = thin && capability.Of(p.Kind).Has(capability.Discards) && len(r.Stack) == 2
		if out.discardBytes >= 0 {
			out.discardBytes = max(out.discardBytes, cmp.Or(st.ChunkKiB, st.GranularityKiB)<<10)
		}
	}
	if !thin && out.discardBytes >= 0 {
		out.discardBytes = 0
	}
	return out
}

// hasLargeBlocks reports whether the stack has a layer whose devices may have 4 KiB blocks regardless of the
// backing storage.
func hasLargeBlocks(stack []v1.LayerType) bool {
	return slices.ContainsFunc(stack, func(l v1.LayerType) bool {
		row, _ := capability.LayerOf(l)
		return row.LargeBlocks
	})
}

func supportsDiscardGranularity(w *model.World, node string) bool {
	st, ok := w.NodeStatus.Get(node)
	return ok && st.Host != nil && drbd.ToolsOf(st.Host.Versions).SupportsDiskOption(optionDiscardGranularity)
}
