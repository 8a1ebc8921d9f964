package model

import (
	"strings"
	"unicode/utf8"

	"github.com/tidwall/btree"
)

// Key is the lookup form of a name: names are case-preserving but compared
// without case.
func Key(parts ...string) string {
	var room [keyRoom]byte
	if k, ok := appendKey(room[:0], parts); ok {
		return string(k)
	}
	return strings.ToUpper(strings.Join(parts, "/"))
}

// keyRoom holds nearly every key; what is longer costs an allocation more.
const keyRoom = 128

// keyAbove is what the keys of all start with that is below an object.
func keyAbove(parts []string) string {
	var room [keyRoom]byte
	if k, ok := appendKey(room[:0], parts); ok {
		return string(append(k, '/'))
	}
	return Key(parts...) + "/"
}

// appendKey makes the key of plain ASCII names, which nearly all are; ok is false for
// others, whose upper case is not a matter of single bytes.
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

// Table is a sorted, persistent map of one kind of object. Copies share their
// content until one of them changes, so that a copy costs nothing.
type Table[T any] struct {
	// m holds *T. A map typed by T would have the whole B-tree compiled once for each kind of object,
	// in every package that sees a World.
	m *btree.Map[string, any]
}

// object is a value of a table; nil for none.
func object[T any](v any) *T {
	o, _ := v.(*T)
	return o
}

func newTable[T any]() Table[T] { return Table[T]{m: newMap[any]()} }

// degree makes a node of a tree hold at most 15 entries: a change copies the nodes on
// its way, and a spawn changes dozens of places.
const degree = 8

func newMap[V any]() *btree.Map[string, V] { return btree.NewMap[string, V](degree) }

func (t Table[T]) copy() Table[T] { return Table[T]{m: t.m.Copy()} }

// Get finds an object by the parts of its name.
func (t Table[T]) Get(parts ...string) (*T, bool) {
	v, ok := lookup(t.m, parts...)
	return object[T](v), ok
}

// lookup makes the key where it costs no allocation: the map does not keep it.
func lookup[V any](m *btree.Map[string, V], parts ...string) (V, bool) {
	var room [keyRoom]byte
	if k, ok := appendKey(room[:0], parts); ok {
		return m.Get(string(k))
	}
	return m.Get(Key(parts...))
}

// Len is the number of objects.
func (t Table[T]) Len() int { return t.m.Len() }

// All walks over all objects in the order of their keys.
func (t Table[T]) All(yield func(*T) bool) {
	t.m.Scan(func(_ string, v any) bool { return yield(v.(*T)) })
}

// From walks over the objects from one of them on, counted in the order of their keys. To find
// it costs no more than to find one by its name.
func (t Table[T]) From(index int) func(yield func(*T) bool) {
	return func(yield func(*T) bool) {
		if first, _, ok := t.m.GetAt(index); ok {
			t.m.Ascend(first, func(_ string, v any) bool { return yield(v.(*T)) })
		}
	}
}

// Under walks over the objects whose key starts with the given parts and one
// more: all resources of a definition, all pools of a node.
func (t Table[T]) Under(parts ...string) func(yield func(*T) bool) {
	prefix := keyAbove(parts)
	return func(yield func(*T) bool) {
		t.m.Ascend(prefix, func(k string, v any) bool {
			return strings.HasPrefix(k, prefix) && yield(v.(*T))
		})
	}
}

// AppendUnder appends what Under walks over to a list. It allocates nothing while the list has room,
// which counts for rules: each of them asks for the replicas of a definition.
func (t Table[T]) AppendUnder(list []*T, part string) []*T {
	var room [keyRoom]byte
	key, ok := appendKey(room[:0], []string{part})
	if !ok {
		key = []byte(Key(part))
	}
	prefix := string(append(key, '/'))
	t.m.Ascend(prefix, func(k string, v any) bool {
		below := strings.HasPrefix(k, prefix)
		if below {
			list = append(list, v.(*T))
		}
		return below
	})
	return list
}
