package render

import (
	"maps"

	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Props are the properties of an object without those that must not be shown; the given
// map stays as it is.
func Props(props map[string]string) map[string]string {
	out := props
	for key := range props {
		if !prop.IsSecret(key) {
			continue
		}
		if len(out) == len(props) {
			out = maps.Clone(props)
		}
		delete(out, key)
	}
	return out
}
