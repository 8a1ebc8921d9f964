package model

import "github.com/holdfast-storage/holdfast/internal/shared/model/prop"

// Scope has the objects whose properties count for a definition: the definition itself, its
// group and the controller.
func (w *World) Scope(d *Definition) *prop.Scope {
	// Short enough to be inlined, so that the scope stays on the caller's stack: timers ask for a
	// property of every definition.
	s := new(prop.Scope)
	w.addDefinition(s, d)
	return s
}

func (w *World) addDefinition(s *prop.Scope, d *Definition) {
	s.ResourceDefinition = prop.Level{Class: prop.ResourceDefinition, Name: d.Name, Props: d.Props}
	s.Controller = prop.Level{Class: prop.Controller, Props: w.Props()}
	if g, ok := w.Groups.Get(d.Group); ok {
		s.ResourceGroup = prop.Level{Class: prop.ResourceGroup, Name: g.Name, Props: g.Props}
	}
}

// VolumeScope is Scope with what counts for one volume of all replicas.
func (w *World) VolumeScope(d *Definition, vd *VolumeDefinition) *prop.Scope {
	s := w.Scope(d)
	s.VolumeDefinition = prop.Level{Class: prop.VolumeDefinition, Name: d.Name, Props: vd.Props}
	if g, ok := w.Groups.Get(d.Group); ok {
		if vg, ok := g.Volume(vd.Number); ok {
			s.VolumeGroup = prop.Level{Class: prop.VolumeGroup, Name: g.Name, Props: vg.Props}
		}
	}
	return s
}

// AddReplica adds to a scope what counts for one replica: its own properties and its node's.
func (w *World) AddReplica(s *prop.Scope, node string, props map[string]string) *prop.Scope {
	s.Resource = prop.Level{Class: prop.Resource, Name: node, Props: props}
	if n, ok := w.Nodes.Get(node); ok {
		s.Node = prop.Level{Class: prop.Node, Name: n.Name, Props: n.Props}
	}
	return s
}

// Prop is the value of a property that counts for a definition.
func (w *World) Prop(d *Definition, key string) (string, bool) {
	return prop.Get(key, w.Scope(d).DefinitionOptions()...)
}
