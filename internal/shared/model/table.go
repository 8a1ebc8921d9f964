package model

import (
	"strings"
	"unicode/utf8"

	"github.com/tidwall/btree"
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

// keyPrefix returns the common prefix of the keys of all objects that belong to the named object.
func keyPrefix(parts []string) string {
	var buf [keyBufSize]byte
	if k, ok := appendKey(buf[:0], parts); ok {
		return string(append(k, '/'))
	}
	return Key(parts...) + "/"
}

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
type Table[T any] struct {
	// m holds values of type *T. With a map typed by T, the entire B-tree would be compiled once per kind of
	// object in every package that uses World.
	m *btree.Map[string, any]
}

// asPointer converts a table value to *T. It returns nil if v is nil.
func asPointer[T any](v any) *T {
	o, _ := v.(*T)
	return o
}

func newTable[T any]() Table[T] { return Table[T]{m: newMap[any]()} }

// degree limits a B-tree node to 15 entries. B-tree nodes are kept small because a write copies all of them
// on its path from the root, and spawning a resource performs dozens of writes.
const degree = 8

func newMap[V any]() *btree.Map[string, V] { return btree.NewMap[string, V](degree) }

func (t Table[T]) copy() Table[T] { return Table[T]{m: t.m.Copy()} }

// Get returns the object with the given name parts.
func (t Table[T]) Get(parts ...string) (*T, bool) {
	v, ok := lookup(t.m, parts...)
	return asPointer[T](v), ok
}

// lookup builds the key on the stack, which is possible because the map does not retain it.
func lookup[V any](m *btree.Map[string, V], parts ...string) (V, bool) {
	var buf [keyBufSize]byte
	if k, ok := appendKey(buf[:0], parts); ok {
		return m.Get(string(k))
	}
	return m.Get(Key(parts...))
}

// Len returns the number of objects.
func (t Table[T]) Len() int { return t.m.Len() }

// All iterates over all objects in key order.
func (t Table[T]) All(yield func(*T) bool) {
	t.m.Scan(func(_ string, v any) bool { return yield(v.(*T)) })
}

// From iterates over the objects in key order, starting at the given position. Finding the position costs no
// more than a lookup by name.
func (t Table[T]) From(index int) func(yield func(*T) bool) {
	return func(yield func(*T) bool) {
		if first, _, ok := t.m.GetAt(index); ok {
			t.m.Ascend(first, func(_ string, v any) bool { return yield(v.(*T)) })
		}
	}
}

// Under iterates over the objects whose key consists of the given parts followed by more parts, such as all
// replicas of a definition or all pools of a node.
func (t Table[T]) Under(parts ...string) func(yield func(*T) bool) {
	prefix := keyPrefix(parts)
	return func(yield func(*T) bool) {
		t.m.Ascend(prefix, func(k string, v any) bool {
			return strings.HasPrefix(k, prefix) && yield(v.(*T))
		})
	}
}

// AppendUnder appends the objects that Under(part) yields to list. It does not allocate if list has enough
// capacity. This matters because every rule looks up the replicas of a definition.
func (t Table[T]) AppendUnder(list []*T, part string) []*T {
	var buf [keyBufSize]byte
	key, ok := appendKey(buf[:0], []string{part})
	if !ok {
		key = []byte(Key(part))
	}
	prefix := string(append(key, '/'))
	t.m.Ascend(prefix, func(k string, v any) bool {
		matches := strings.HasPrefix(k, prefix)
		if matches {
			list = append(list, v.(*T))
		}
		return matches
	})
	return list
}
