package zone

import (
	"maps"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// DiskNodes returns the nodes with an active or a requested disk of a resource.
func DiskNodes(w *model.World, resource string) (nodes []string) {
	for r := range w.Resources.Under(resource) {
		if replica.HasActiveDisk(r) || replica.WillBeDiskful(w, r) {
			nodes = append(nodes, r.Node)
		}
	}
	return nodes
}

// Disks counts the DiskNodes of a resource, by the value of a node property and in total.
func Disks(w *model.World, d *model.Definition, key string) (byZone map[string]int, total int) {
	byZone = map[string]int{}
	for _, node := range DiskNodes(w, d.Name) {
		byZone[Of(w, node, key)]++
		total++
	}
	return byZone, total
}

// Tied is a set of required zones that each have half of a resource's disks. The loss of such a zone causes a tie, so
// a diskless vote in it is lost when it is needed, and then counts against the survivors.
type Tied []struct{ key, value string }

// TiedOf returns the tied zones of a resource.
func TiedOf(w *model.World, d *model.Definition) (out Tied) {
	for _, key := range RequiredKeys(w, d) {
		disks, total := Disks(w, d, key)
		for _, value := range slices.Sorted(maps.Keys(disks)) {
			if 2*disks[value] == total {
				out = append(out, Tied{{key, value}}...)
			}
		}
	}
	return out
}

// MayContain reports whether a node is in one of the zones, or its zone is unknown.
func (t Tied) MayContain(w *model.World, node string) bool {
	for _, z := range t {
		if value := Of(w, node, z.key); value == "" || value == z.value {
			return true
		}
	}
	return false
}
