package model

import "github.com/holdfast-storage/holdfast/internal/shared/model/prop"

// Scope returns the objects whose properties apply to a definition: the definition itself, its resource group
// and the controller.
func (w *World) Scope(d *Definition) *prop.Scope {
	// Keep this function short enough to be inlined, so that the scope stays on the caller's stack. Timers
	// look up a property for every definition.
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

// VolumeScope returns Scope plus the volume definition and its volume group.
func (w *World) VolumeScope(d *Definition, vd *VolumeDefinition) *prop.Scope {
	return w.AddVolumeDefinition(w.Scope(d), vd)
}

// AddVolumeDefinition adds a volume definition and its volume group to a definition's scope.
func (w *World) AddVolumeDefinition(s *prop.Scope, vd *VolumeDefinition) *prop.Scope {
	s.VolumeDefinition = prop.Level{
		Class:  prop.VolumeDefinition,
		Name:   s.ResourceDefinition.Name,
		Volume: vd.Number,
		Props:  vd.Props,
	}
	if g, ok := w.Groups.Get(s.ResourceGroup.Name); ok {
		if vg, ok := g.Volume(vd.Number); ok {
			s.VolumeGroup = prop.Level{Class: prop.VolumeGroup, Name: g.Name, Volume: vd.Number, Props: vg.Props}
		}
	}
	return s
}

// ExtendScopeToReplica adds a replica's properties and its node to a definition's scope.
func (w *World) ExtendScopeToReplica(s *prop.Scope, node string, props map[string]string) *prop.Scope {
	s.Resource = prop.Level{Class: prop.Resource, Name: s.ResourceDefinition.Name, Node: node, Props: props}
	s.Node = w.nodeLevel(node)
	return s
}

// ExtendScopeToVolume adds a volume to a replica's scope.
func (w *World) ExtendScopeToVolume(s *prop.Scope, v *Volume) *prop.Scope {
	s.Volume = prop.Level{
		Class:  prop.Volume,
		Name:   s.Resource.Name,
		Node:   s.Resource.Node,
		Volume: v.Number,
		Props:  v.Props,
	}
	return s
}

// ReplicaScope returns Scope plus a replica, its node and the storage pools of its volumes.
func (w *World) ReplicaScope(d *Definition, r *Resource) *prop.Scope {
	s := w.ExtendScopeToReplica(w.Scope(d), r.Node, r.Props)
	for i := range r.Volumes {
		if p, ok := w.Pools.Get(r.Node, r.Volumes[i].Pool); ok {
			s.Pools = append(s.Pools, poolLevel(p))
		}
	}
	return s
}

// NodeScope returns the scope that consists of a node and the controller.
func (w *World) NodeScope(node string) *prop.Scope {
	return &prop.Scope{Node: w.nodeLevel(node), Controller: prop.Level{Class: prop.Controller, Props: w.Props()}}
}

// PoolScope returns NodeScope plus a storage pool and its definition.
func (w *World) PoolScope(p *Pool) *prop.Scope {
	s := w.NodeScope(p.Node)
	s.Pools = []prop.Level{poolLevel(p)}
	if d, ok := w.PoolDefinitions.Get(p.Name); ok {
		s.PoolDefinition = prop.Level{Class: prop.StoragePoolDefinition, Name: d.Name, Props: d.Props}
	}
	return s
}

func (w *World) nodeLevel(node string) prop.Level {
	n, ok := w.Nodes.Get(node)
	if !ok {
		return prop.Level{}
	}
	return prop.Level{Class: prop.Node, Name: n.Name, Props: n.Props}
}

func poolLevel(p *Pool) prop.Level {
	return prop.Level{Class: prop.StoragePool, Name: p.Name, Node: p.Node, Props: p.Props}
}

// Prop returns the effective value of a property for a definition.
func (w *World) Prop(d *Definition, key string) (string, bool) {
	return prop.Get(key, w.Scope(d).DefinitionOptions()...)
}
