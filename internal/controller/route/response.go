package route

import (
	"encoding/json"
	"io"
	"iter"
	"reflect"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Stream is a long list whose elements are rendered while the response is sent, so that the entire list is
// never in memory. Its data source must be immutable, as a World is.
type Stream[T any] iter.Seq[T]

// List is a Stream of any type.
type List interface {
	// All yields the elements.
	All(yield func(any) bool)
	sliceType() reflect.Type
}

// All yields the elements.
func (s Stream[T]) All(yield func(any) bool) { s(func(e T) bool { return yield(e) }) }

func (Stream[T]) sliceType() reflect.Type { return reflect.TypeFor[[]T]() }

// MarshalJSON encodes the entire list, for callers that cannot stream it.
func (s Stream[T]) MarshalJSON() ([]byte, error) {
	return json.Marshal(slices.AppendSeq([]any{}, s.All))
}

// Download is a file that is generated while the response is sent.
type Download struct {
	Name  string
	Write func(io.Writer) error
}

// Event is a server-sent event. If Key is not empty, a newer event replaces an unsent event with the same key.
type Event struct {
	Key, Name string
	Data      any
}

// EventSource derives the events of a stream from the state.
type EventSource struct {
	// Initial, if set, returns the first events for a new subscriber.
	Initial func(w *model.World, r *Request) []Event
	// Changes returns the events of a change. It runs in the engine's writer while there are subscribers.
	Changes func(old, now *model.World, t model.Touched) []Event
}

// PropertyInfoReader returns the Read function of a properties/info endpoint.
func PropertyInfoReader(class prop.Class) func(*model.World, *Request) (map[string]v1.PropsInfo, error) {
	return func(*model.World, *Request) (map[string]v1.PropsInfo, error) { return prop.Infos(class), nil }
}
