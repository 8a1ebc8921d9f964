package capability

import (
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// DRBDMetaSuffix is the suffix of the volume part that holds DRBD's external metadata.
const DRBDMetaSuffix = ".meta"

// Layer describes one type of layer in a layer stack.
type Layer struct {
	Type v1.LayerType
	// Column is the heading of the layer's column in 'node info'.
	Column string
	// Below lists the layers that may be directly below this layer. It is empty for the storage layer.
	Below []v1.LayerType
	// HeaderKiB is the space that the layer uses at the start of a device.
	HeaderKiB int64
	// Parts lists the additional devices that a volume can have for this layer.
	Parts []Part
	// SettingsNamespace is the namespace of the layer's properties that volumes inherit from the node and the
	// controller; empty if there is none.
	SettingsNamespace string
	// LargeBlocks is set if the layer's device may have 4 KiB blocks regardless of the underlying storage.
	LargeBlocks bool
}

// Part describes an additional device of a volume.
type Part struct {
	Suffix string
	// PoolKeys lists the properties that select the part's storage pool; the first property that is set
	// applies. If the list is empty, the code of the layer chooses the pool.
	PoolKeys []string
	// RequiredKeys lists other properties that must be set.
	RequiredKeys []string
	// SizeKey is the property with the part's size, and DefaultSize applies if it is not set. MinKiB is the
	// smallest size. SizeKey is empty if the code of the layer determines the size.
	SizeKey, DefaultSize string
	MinKiB               int64
}

// LayerOf returns the entry of a layer. known is false if there is no such layer.
func LayerOf(t v1.LayerType) (l Layer, known bool) {
	i := slices.IndexFunc(layers, func(l Layer) bool { return l.Type == t })
	if i < 0 {
		return Layer{}, false
	}
	return layers[i], true
}

// Layers returns the entries of all layers.
func Layers() []Layer { return slices.Clone(layers) }

// LayerNames returns the names of all layers as a comma-separated list.
func LayerNames() string {
	var out []string
	for _, l := range layers {
		out = append(out, string(l.Type))
	}
	return strings.Join(out, ", ")
}

// IsCache reports whether the layer keeps data of the volume on a separate cache device.
func (l Layer) IsCache() bool {
	return slices.ContainsFunc(l.Parts, func(p Part) bool { return len(p.PoolKeys) > 0 })
}

// HeadersKiB returns the space that the layers of a stack use at the start of a device. It excludes DRBD's
// metadata, which follows the data and depends on its size.
func HeadersKiB(stack []v1.LayerType) int64 {
	var out int64
	for _, t := range stack {
		l, _ := LayerOf(t)
		out += l.HeaderKiB
	}
	return out
}
