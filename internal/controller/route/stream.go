package route

import (
	"encoding/json"
	"iter"
)

// Stream is a long list whose elements are rendered while the response is sent, so that the entire list is
// never in memory. Its data source must be immutable, as a World is.
type Stream iter.Seq[any]

// MarshalJSON encodes the entire list, for callers that cannot stream it.
func (s Stream) MarshalJSON() ([]byte, error) {
	all := []any{}
	for e := range s {
		all = append(all, e)
	}
	return json.Marshal(all)
}
