package routes

import (
	"encoding/json"
	"iter"
)

// Stream is a long list whose elements are rendered while it is sent, so that it is never in
// memory as a whole. What it reads must not change: a World does not.
type Stream iter.Seq[any]

// MarshalJSON gives the whole list, for those who need it at once.
func (s Stream) MarshalJSON() ([]byte, error) {
	all := []any{}
	for e := range s {
		all = append(all, e)
	}
	return json.Marshal(all)
}
