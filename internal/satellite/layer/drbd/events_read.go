package drbd

import (
	"fmt"
	"strings"
)

// ReadEvents parses the output of drbdsetup events2 --now. A malformed line only makes its own resource
// unreadable.
func ReadEvents(output string) *Tree {
	t := NewTree()
	t.Unreadable = map[string]error{}
	previous := ""
	for line := range strings.Lines(output) {
		name := resourceOfLine(line, previous)
		if _, err := t.Apply(line); err != nil && name != "" {
			t.Unreadable[name] = err
		}
		previous = name
	}
	for name, s := range t.Resources {
		if s.Role == "" && t.Unreadable[name] == nil {
			t.Unreadable[name] = fmt.Errorf("%w: the role is missing", ErrMalformedEvent)
		}
		if t.Unreadable[name] != nil {
			delete(t.Resources, name)
		}
	}
	return t
}

// resourceOfLine returns the resource that a line belongs to, or "" if there is none. An object without a
// name belongs to the resource of the previous line, unless the object is itself a resource.
func resourceOfLine(line, previous string) string {
	if _, names := changedResources(line); len(names) > 0 {
		return names[0]
	}
	if strings.Contains(line, "exists ") && !strings.Contains(line, "exists resource") {
		return previous
	}
	return ""
}

// State returns the state of one resource, or an error if the state is unknown.
func (t *Tree) State(name string) (s State, running bool, err error) {
	if err := t.Unreadable[name]; err != nil {
		return State{}, false, fmt.Errorf("cannot read the state of DRBD resource %s: %w", name, err)
	}
	s, running = t.Resources[name]
	return s, running, nil
}
