package capability

import (
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
)

// DRBDMeta is the suffix of the part that takes DRBD's external metadata.
const DRBDMeta = ".meta"

// Layer is a layer of a stack.
type Layer struct {
	Type v1.LayerType
	// Column is the heading under which 'node info' shows the layer.
	Column string
	// Below are the layers that may lie directly below; there is none below the storage.
	Below []v1.LayerType
	// HeaderKiB is what the layer takes at the head of a device.
	HeaderKiB int64
	// Parts are the further devices that a volume can have for the layer.
	Parts []Part
	// Settings is the namespace of properties that volumes inherit for the layer from the node
	// and the controller; empty for none.
	Settings string
	// LargeBlocks: the layer's device may have blocks of 4 KiB whatever the storage below has.
	LargeBlocks bool
}

// Part is a further device of a volume.
type Part struct {
	Suffix string
	// Pools are the properties that name the part's pool: the first that is set counts. Where
	// there are none the layer's allocation chooses.
	Pools []string
	// Needs are further properties that must be set.
	Needs []string
}

// LayerOf is the row of a layer; known is false for what is none.
func LayerOf(t v1.LayerType) (l Layer, known bool) {
	i := slices.IndexFunc(layers, func(l Layer) bool { return l.Type == t })
	if i < 0 {
		return Layer{}, false
	}
	return layers[i], true
}

// Layers are the rows of all layers.
func Layers() []Layer { return slices.Clone(layers) }

// LayerNames lists all layers for a sentence.
func LayerNames() string {
	var out []string
	for _, l := range layers {
		out = append(out, string(l.Type))
	}
	return strings.Join(out, ", ")
}

// Caches tells whether a layer keeps data of the volume on a device beside the storage.
func (l Layer) Caches() bool {
	return slices.ContainsFunc(l.Parts, func(p Part) bool { return len(p.Pools) > 0 })
}

// HeadersKiB is what the layers of a stack take at the head of a device. What DRBD takes
// depends on the size, and is behind the data.
func HeadersKiB(stack []v1.LayerType) int64 {
	var out int64
	for _, t := range stack {
		l, _ := LayerOf(t)
		out += l.HeaderKiB
	}
	return out
}
