package model

import (
	"strings"

	"github.com/tidwall/btree"
)

// sortedMap is a copy-on-write B-tree.
//
// The compiler instantiates a generic type again in every package that can reach it through a field or an
// inlined function. That would add seconds to the build of each package that uses World, so the type of the tree
// is hidden, and the methods are not inlined.
type sortedMap struct{ hidden any }

// degree limits a B-tree node to 15 entries. B-tree nodes are kept small because a write copies all of them
// on its path from the root, and spawning a resource performs dozens of writes.
const degree = 8

// visitor is called for each entry until it returns false.
type visitor = func(key string, value any) bool

//go:noinline
func newMap() sortedMap { return sortedMap{btree.NewMap[string, any](degree)} }

func treeOf(m sortedMap) *btree.Map[string, any] { return m.hidden.(*btree.Map[string, any]) }

//go:noinline
func (m sortedMap) copy() sortedMap { return sortedMap{treeOf(m).Copy()} }

//go:noinline
func (m sortedMap) len() int { return treeOf(m).Len() }

// get returns nil if the key is absent.
//
//go:noinline
func (m sortedMap) get(key string) any {
	v, _ := treeOf(m).Get(key)
	return v
}

// lookup is get for the parts of a name. It builds the key on the stack, because the map does not retain it.
func (m sortedMap) lookup(parts ...string) any {
	var buf [keyBufSize]byte
	if k, ok := appendKey(buf[:0], parts); ok {
		return m.get(string(k))
	}
	return m.get(Key(parts...))
}

//go:noinline
func (m sortedMap) set(key string, value any) { treeOf(m).Set(key, value) }

// load is a faster set for keys in ascending order.
//
//go:noinline
func (m sortedMap) load(key string, value any) { treeOf(m).Load(key, value) }

//go:noinline
func (m sortedMap) delete(key string) { treeOf(m).Delete(key) }

//go:noinline
func (m sortedMap) scan(visit visitor) { treeOf(m).Scan(visit) }

//go:noinline
func (m sortedMap) ascend(from string, visit visitor) { treeOf(m).Ascend(from, visit) }

//go:noinline
func (m sortedMap) descend(from string, visit visitor) { treeOf(m).Descend(from, visit) }

//go:noinline
func (m sortedMap) scanFrom(index int, visit visitor) {
	if first, _, ok := treeOf(m).GetAt(index); ok {
		m.ascend(first, visit)
	}
}

// scanUnder visits the entries whose key consists of the given parts followed by more parts.
func (m sortedMap) scanUnder(parts []string, visit visitor) {
	var buf [keyBufSize]byte
	key, ok := appendKey(buf[:0], parts)
	if !ok {
		key = []byte(Key(parts...))
	}
	prefix := string(append(key, '/'))
	m.ascend(prefix, func(k string, v any) bool { return strings.HasPrefix(k, prefix) && visit(k, v) })
}

// valueOrZero converts a value of a sortedMap, which may be nil.
func valueOrZero[T any](v any) T {
	value, _ := v.(T)
	return value
}
