package model

import (
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// interner deduplicates the values that many records have in common while a World is loaded: node and pool
// names, layer stacks and properties. Sharing them is safe because the objects of a World are never modified.
type interner struct {
	strs   map[string]string
	stacks map[string][]v1.LayerType
	props  map[string]map[string]string
}

func newInterner() *interner {
	return &interner{
		strs:   map[string]string{},
		stacks: map[string][]v1.LayerType{},
		props:  map[string]map[string]string{},
	}
}

// internable is implemented by objects that contain values worth deduplicating.
type internable interface{ intern(s *interner) }

func (s *interner) str(v string) string {
	if known, ok := s.strs[v]; ok {
		return known
	}
	s.strs[v] = v
	return v
}

func (s *interner) stack(v []v1.LayerType) []v1.LayerType {
	var key strings.Builder
	for _, l := range v {
		key.WriteString(string(l))
		key.WriteByte('/')
	}
	known, ok := s.stacks[key.String()]
	if !ok {
		known = slices.Clip(v) // so that append allocates a copy
		s.stacks[key.String()] = known
	}
	return known
}

// maxInternedProps is the size of the largest property map that is deduplicated.
const maxInternedProps = 8

func (s *interner) properties(v map[string]string) map[string]string {
	if len(v) == 0 || len(v) > maxInternedProps {
		return v
	}
	var buf [maxInternedProps]string
	keys := buf[:0]
	for k := range v {
		keys = append(keys, k)
	}
	slices.Sort(keys)
	var key strings.Builder
	for _, k := range keys {
		key.WriteString(k)
		key.WriteByte(0)
		key.WriteString(v[k])
		key.WriteByte(0)
	}
	known, ok := s.props[key.String()]
	if !ok {
		known = v
		s.props[key.String()] = known
	}
	return known
}

func (d *Definition) intern(s *interner) {
	d.Group, d.Stack, d.Props = s.str(d.Group), s.stack(d.Stack), s.properties(d.Props)
	for i := range d.Volumes {
		d.Volumes[i].Props = s.properties(d.Volumes[i].Props)
	}
}

func (r *Resource) intern(s *interner) {
	r.Definition, r.Node = s.str(r.Definition), s.str(r.Node)
	r.Stack, r.Props = s.stack(r.Stack), s.properties(r.Props)
	r.Diskless, r.ToggleTo = DisklessKind(s.str(string(r.Diskless))), DisklessKind(s.str(string(r.ToggleTo)))
	for i := range r.Volumes {
		v := &r.Volumes[i]
		v.Pool, v.Props = s.str(v.Pool), s.properties(v.Props)
	}
}
