package model

import (
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
)

// shared keeps one copy of what many records have in common, while a world is read: names of
// nodes and pools, layer stacks, properties. Objects of a world are never modified, so they
// can have it together.
type shared struct {
	texts  map[string]string
	stacks map[string][]v1.LayerType
	props  map[string]map[string]string
}

func newShared() *shared {
	return &shared{texts: map[string]string{}, stacks: map[string][]v1.LayerType{}, props: map[string]map[string]string{}}
}

// sharing objects have parts that others are likely to have too.
type sharing interface{ share(s *shared) }

func (s *shared) text(v string) string {
	if known, ok := s.texts[v]; ok {
		return known
	}
	s.texts[v] = v
	return v
}

func (s *shared) stack(v []v1.LayerType) []v1.LayerType {
	var key strings.Builder
	for _, l := range v {
		key.WriteString(string(l))
		key.WriteByte('/')
	}
	known, ok := s.stacks[key.String()]
	if !ok {
		known = slices.Clip(v) // who appends to it gets a copy
		s.stacks[key.String()] = known
	}
	return known
}

// manyProperties is how many an object may have that shares them.
const manyProperties = 8

func (s *shared) properties(v map[string]string) map[string]string {
	if len(v) == 0 || len(v) > manyProperties {
		return v
	}
	var room [manyProperties]string
	keys := room[:0]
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

func (d *Definition) share(s *shared) {
	d.Group, d.Stack, d.Props = s.text(d.Group), s.stack(d.Stack), s.properties(d.Props)
	for i := range d.Volumes {
		d.Volumes[i].Props = s.properties(d.Volumes[i].Props)
	}
}

func (r *Resource) share(s *shared) {
	r.Definition, r.Node = s.text(r.Definition), s.text(r.Node)
	r.Stack, r.Props = s.stack(r.Stack), s.properties(r.Props)
	r.Diskless, r.ToggleTo = Disklessness(s.text(string(r.Diskless))), Disklessness(s.text(string(r.ToggleTo)))
	for i := range r.Volumes {
		v := &r.Volumes[i]
		v.Pool, v.Props = s.text(v.Pool), s.properties(v.Props)
	}
}
