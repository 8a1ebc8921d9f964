package drbd

import (
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// ErrMalformedEvent is returned for a malformed or incomplete line of the event stream. The Tree is left
// unchanged, and the caller should restart the stream.
var ErrMalformedEvent = errors.New("malformed drbdsetup events2 line")

// Event is one parsed line of drbdsetup events2.
type Event struct {
	// Action is exists, create, change, destroy, rename, call or response.
	Action string
	// Object is resource, device, connection, peer-device, path or helper. The object "-" marks the end of
	// the initial state dump.
	Object string
	// Fields contains all key:value pairs of the line, including unknown keys.
	Fields map[string]string
}

// Tree is the state of all resources according to the event stream. It is owned by the goroutine that calls
// Apply, so states must be cloned before they are shared.
type Tree struct {
	Resources map[string]State
	// Complete is set once the initial state dump has ended. Until then, an object that is missing from the
	// tree may still be reported.
	Complete bool
	// Unreadable contains the resources that ReadEvents omitted from Resources, with the reason. Their state
	// is unknown, which is not the same as absent.
	Unreadable map[string]error
}

// NewTree returns an empty Tree.
func NewTree() *Tree { return &Tree{Resources: map[string]State{}} }

// Apply updates the tree from one line of drbdsetup events2 --full --statistics, with or without a timestamp.
// Empty lines are skipped. A line about an unknown object type is returned as an event but does not change
// the tree.
func (t *Tree) Apply(line string) (Event, error) {
	e, err := ParseEvent(line)
	if err != nil || e.Action == "" {
		return e, err
	}
	if e.Object == "-" {
		t.Complete = true
		return e, nil
	}
	switch e.Action {
	case "exists", "create", "change":
		err = t.put(e)
	case "destroy":
		err = t.destroy(e)
	case "rename":
		err = t.rename(e)
	}
	if err != nil {
		return e, fmt.Errorf("%w: %w: %q", ErrMalformedEvent, err, abbreviate(line))
	}
	return e, nil
}

// ParseEvent parses one line of drbdsetup events2, with or without a timestamp. It returns the zero Event for
// an empty line.
func ParseEvent(line string) (Event, error) {
	tokens := strings.Fields(line)
	if len(tokens) > 0 && tokens[0] != "" && isDigit(tokens[0][0]) {
		tokens = tokens[1:] // Skip the timestamp.
	}
	if len(tokens) == 0 {
		return Event{}, nil
	}
	if len(tokens) < 2 {
		return Event{}, fmt.Errorf("%w: %q", ErrMalformedEvent, abbreviate(line))
	}
	e := Event{Action: tokens[0], Object: tokens[1], Fields: map[string]string{}}
	for _, w := range tokens[2:] {
		key, val, ok := strings.Cut(w, ":")
		if !ok || key == "" {
			return Event{}, fmt.Errorf("%w: missing value in %q: %q",
				ErrMalformedEvent, abbreviate(w), abbreviate(line))
		}
		e.Fields[key] = val
	}
	return e, nil
}

// fields parses the values of an event. It records only the first error.
type fields struct {
	m   map[string]string
	err error
}

func (f *fields) fail(key string) {
	if f.err == nil {
		f.err = fmt.Errorf("missing or invalid %s", key)
	}
}

// required returns the value of a mandatory key.
func (f *fields) required(key string) string {
	v, ok := f.m[key]
	if !ok || v == "" {
		f.fail(key)
	}
	return v
}

func (f *fields) requiredInt(key string) int {
	n, err := strconv.Atoi(f.required(key))
	if err != nil || n < 0 {
		f.fail(key)
	}
	return n
}

func (f *fields) readText(key string, to *string) {
	if v, ok := f.m[key]; ok {
		*to = v
	}
}

func (f *fields) readTristate(key string, to *drbd.Tristate) {
	switch f.m[key] {
	case "yes":
		*to = drbd.Yes
	case "no":
		*to = drbd.No
	}
}

// readStatistic parses a counter. It ignores an invalid value, because DRBD prints counters that have dropped
// below zero as huge unsigned numbers.
func (f *fields) readStatistic(key string, to *int64) {
	if n, ok := parseCounter(f.m[key]); ok {
		*to = n
	}
}

func parseCounter(text string) (int64, bool) {
	n, err := strconv.ParseInt(text, 10, 64)
	return n, err == nil && n >= 0
}

// readNumber parses a value that decisions depend on, so an invalid value is an error.
func (f *fields) readNumber(key string, to *int64) {
	v, ok := f.m[key]
	if !ok {
		return
	}
	n, err := strconv.ParseInt(v, 10, 64)
	if err != nil {
		f.fail(key)
		return
	}
	*to = n
}

// put creates or updates an object. Values that the event does not mention keep their state. An event may
// arrive before the event of its parent object, so missing parents are created.
func (t *Tree) put(e Event) error {
	f := &fields{m: e.Fields}
	s, exists := t.Resources[f.required("name")]
	if f.err != nil {
		return f.err
	}
	if exists {
		s = s.Clone()
	} else {
		s = newState(e.Fields["name"])
	}
	switch e.Object {
	case "resource":
		putResource(f, &s)
	case "device":
		putDevice(f, &s)
	case "connection", "peer-device", "path":
		putLink(f, &s, e.Object)
	default:
		return nil
	}
	if f.err != nil {
		return f.err
	}
	t.Resources[s.Name] = s
	return nil
}

func (t *Tree) destroy(e Event) error {
	f := &fields{m: e.Fields}
	name := f.required("name")
	s, ok := t.Resources[name]
	if f.err == nil && ok {
		s = s.Clone()
		removeObject(f, &s, e.Object)
	}
	if f.err != nil || !ok {
		return f.err
	}
	if e.Object == "resource" {
		delete(t.Resources, name)
		return nil
	}
	t.Resources[name] = s
	return nil
}

func removeObject(f *fields, s *State, object string) {
	switch object {
	case "device":
		delete(s.Devices, f.requiredInt("volume"))
		return
	case "connection":
		delete(s.Connections, f.requiredInt("peer-node-id"))
		return
	case "peer-device", "path": // removed below
	default:
		return
	}
	l := s.Connections[f.requiredInt("peer-node-id")]
	if object == "path" {
		delete(l.Paths, PathKey{f.required("local"), f.required("peer")})
		return
	}
	delete(l.Volumes, f.requiredInt("volume"))
}

func (t *Tree) rename(e Event) error {
	f := &fields{m: e.Fields}
	from, to := f.required("name"), f.required("new_name")
	if f.err != nil {
		return f.err
	}
	if s, ok := t.Resources[from]; ok {
		s.Name = to
		delete(t.Resources, from)
		t.Resources[to] = s
	}
	return nil
}

// Clone returns a deep copy of all states.
func (t *Tree) Clone() map[string]State {
	out := maps.Clone(t.Resources)
	for n, s := range out {
		out[n] = s.Clone()
	}
	return out
}
