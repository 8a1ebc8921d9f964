package model

import (
	"strings"
	"unicode/utf8"
)

// Key returns the lookup key for the parts of a name. Names preserve case but are compared
// case-insensitively.
func Key(parts ...string) string {
	var buf [keyBufSize]byte
	if k, ok := appendKey(buf[:0], parts); ok {
		return string(k)
	}
	return strings.ToUpper(strings.Join(parts, "/"))
}

// keyBufSize is large enough for almost every key. A longer key costs an additional allocation.
const keyBufSize = 128

// appendKey appends the key for parts to k. It handles only ASCII names, which are the common case, and
// returns false for other names, because they cannot be converted to upper case byte by byte.
func appendKey(k []byte, parts []string) (key []byte, ok bool) {
	for i, p := range parts {
		if i > 0 {
			k = append(k, '/')
		}
		for j := range len(p) {
			c := p[j]
			switch {
			case c >= utf8.RuneSelf:
				return nil, false
			case 'a' <= c && c <= 'z':
				c -= 'a' - 'A'
			}
			k = append(k, c)
		}
	}
	return k, true
}

// Table is a sorted copy-on-write map of one kind of object. Copies share their storage until they are
// modified, so copying is cheap.
type Table[T any] = TableOf[*T]

// TableOf implements Table. Its methods are compiled in every package that uses World. All pointer types share one
// instantiation, whereas each struct type would get its own, which doubles the time to compile such a package.
type TableOf[P any] struct {
	// m holds values of type P, and does the work.
	m sortedMap
}

func newTable[T any]() Table[T] { return Table[T]{m: newMap()} }

func copyTable[T any](t Table[T]) Table[T] { return Table[T]{m: t.m.copy()} }

// Get returns the object with the given name parts.
func (t TableOf[P]) Get(parts ...string) (P, bool) {
	o, ok := t.m.lookup(parts...).(P)
	return o, ok
}

// Len returns the number of objects.
func (t TableOf[P]) Len() int { return t.m.len() }

// All iterates over all objects in key order.
func (t TableOf[P]) All(yield func(P) bool) {
	t.m.scan(func(_ string, v any) bool { return yield(v.(P)) })
}

// From iterates over the objects in key order, starting at the given position. Finding the position costs no
// more than a lookup by name.
func (t TableOf[P]) From(index int) func(yield func(P) bool) {
	return func(yield func(P) bool) {
		t.m.scanFrom(index, func(_ string, v any) bool { return yield(v.(P)) })
	}
}

// Under iterates over the objects whose key consists of the given parts followed by more parts, such as all
// replicas of a definition or all pools of a node.
func (t TableOf[P]) Under(parts ...string) func(yield func(P) bool) {
	return func(yield func(P) bool) {
		t.m.scanUnder(parts, func(_ string, v any) bool { return yield(v.(P)) })
	}
}

// AppendUnder appends the objects that Under(part) yields to list. It does not allocate if list has enough
// capacity. This matters because every rule looks up the replicas of a definition.
func (t TableOf[P]) AppendUnder(list []P, part string) []P {
	t.m.scanUnder([]string{part}, func(_ string, v any) bool { list = append(list, v.(P)); return true })
	return list
}
