package render

import (
	"maps"

	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Props returns the properties of an object without the secret properties. It does not modify props.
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
