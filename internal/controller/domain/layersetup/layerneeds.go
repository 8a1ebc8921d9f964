// Package layersetup gives new volumes of replicas what the cache layers, NVMe and
// file systems need: further devices with their pools, and the grant to make a file
// system. Of a stack with NVMe each node needs what is on its side of the network. What is
// missing is refused here, before anything is stored.
package layersetup

import (
	"slices"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// keyFileSystem is the property that asks for a file system.
const keyFileSystem = "FileSystem/Type"

// CheckStack refuses a layer stack that a new replica cannot have beside the others.
func CheckStack(w *model.World, d *model.Definition, r *model.Resource) error {
	if err := checkAbove(r); err != nil {
		return err
	}
	if err := checkNVMe(w, d, r); err != nil {
		return err
	}
	if err := checkEBS(w, r); err != nil {
		return err
	}
	return checkAlone(w, r)
}

// Volume gives a new volume of a replica its further devices, and the grant for a file system. It
// comes after DRBD's allocation, which decides whose content is valid.
func Volume(w *model.World, d *model.Definition, vd model.VolumeDefinition, r *model.Resource, v *model.Volume) error {
	adding := r.Toggle == model.ToggleAdding || r.Toggle == model.ToggleAddRequested
	initiator := r.Diskless == model.NVMeInitiator
	if r.Diskless != model.Diskful && !adding && !initiator {
		return nil
	}
	s := around(w, d, vd, r, v)
	if err := checkService(w, r, v, s.get(keyFileSystem)); err != nil {
		return err
	}
	for _, l := range capability.Layers() {
		if !l.Caches() || !model.HasLayer(Local(r.Stack, r.Diskless), l.Type) {
			continue
		}
		for _, p := range l.Parts {
			if slices.ContainsFunc(v.Parts, func(x model.VolumePart) bool { return x.Suffix == p.Suffix }) {
				continue
			}
			pool, err := s.pool(w, l, p)
			if err != nil {
				return err
			}
			v.Parts = append(slices.Clone(v.Parts), model.VolumePart{Suffix: p.Suffix, Pool: pool})
		}
	}
	v.Format = !initiator && s.get(keyFileSystem) != "" && first(w, d, vd, r, v)
	return nil
}

// first tells whether this replica is the one to begin the content of a new volume. Without
// DRBD every replica has a content of its own, unless its storage is the same as another's.
func first(w *model.World, d *model.Definition, vd model.VolumeDefinition, r *model.Resource, v *model.Volume) bool {
	if v.Created || v.From != nil || r.Standby != "" {
		return false
	}
	if model.HasLayer(r.Stack, v1.LayerTypeDrbd) {
		return !vd.Initialized && v.Start == string(drbd.StartWinner)
	}
	space := sharedSpace(w, r.Node, v.Pool)
	if space == "" {
		return true
	}
	for other := range w.Resources.Under(d.Name) {
		o, has := other.Volume(v.Number)
		if has && other.Standby == "" && model.Key(other.Node) != model.Key(r.Node) && sharedSpace(w, other.Node, o.Pool) == space {
			return false
		}
	}
	return true
}

// sharedSpace names the storage that a pool shares with other nodes; empty for none.
func sharedSpace(w *model.World, node, pool string) string {
	if p, ok := w.Pools.Get(node, pool); ok {
		return p.SharedSpace
	}
	return ""
}

// scope has the properties around a volume, closest first.
type scope struct {
	definition, node string
	volume           int
	levels           []prop.Level
}

func around(w *model.World, d *model.Definition, vd model.VolumeDefinition, r *model.Resource, v *model.Volume) scope {
	in := w.AddReplica(w.VolumeScope(d, &vd), r.Node, r.Props)
	in.Volume.Props = v.Props
	return scope{definition: d.Name, node: r.Node, volume: vd.Number, levels: append(in.PoolChoice(), in.Controller)}
}

func (s *scope) get(key string) string {
	for _, l := range s.levels {
		if v := l.Props[key]; v != "" {
			return v
		}
	}
	return ""
}

// pool is the storage pool of a part on the replica's node.
func (s *scope) pool(w *model.World, l capability.Layer, p capability.Part) (string, error) {
	key, name := p.Pools[len(p.Pools)-1], ""
	for _, k := range p.Pools {
		if v := s.get(k); v != "" {
			key, name = k, v
			break
		}
	}
	need := append([]string{key}, p.Needs...)
	for _, k := range need {
		if s.get(k) == "" {
			return "", apierror.New(v1.FailMissingProps, "Volume %d of resource '%s' cannot be placed on node '%s': the property '%s' is not set.",
				s.volume, s.definition, s.node, k).
				Because("the layer %s needs it", l.Type).
				Fix("Set it, for example with 'volume-definition set-property %s %d %s …', or for all with 'controller set-property'.", s.definition, s.volume, k).
				Ref("RscDfn", s.definition).Ref("Node", s.node)
		}
	}
	pool, ok := w.Pools.Get(s.node, name)
	if !ok || pool.Diskless() {
		return "", apierror.New(v1.FailNotFoundStoragePool, "Storage pool '%s' for the layer %s is not on node '%s'.", name, l.Type, s.node).
			Because("property '%s' names it, and it must be one with storage on that node", key).
			Fix("Create the storage pool on the node, or change the property '%s'.", key).
			Ref("Node", s.node).Ref("StorPoolDfn", name).Ref("RscDfn", s.definition)
	}
	return pool.Name, nil
}

// checkNVMe keeps a definition to one target, which initiators need first.
func checkNVMe(w *model.World, d *model.Definition, r *model.Resource) error {
	if !model.HasLayer(r.Stack, v1.LayerTypeNvme) {
		return nil
	}
	target := ""
	for other := range w.Resources.Under(d.Name) {
		if other.Diskless == model.Diskful && other.Deleting == nil && model.Key(other.Node) != model.Key(r.Node) {
			target = other.Node
		}
	}
	switch {
	case r.Diskless == model.NVMeInitiator && target == "":
		return apierror.New(v1.FailMissingNvmeTarget, "Resource '%s' has no NVMe target yet.", d.Name).
			Because("an initiator uses the volumes of another node").
			Fix("Create the resource with a storage pool on another node first.").Ref("RscDfn", d.Name)
	case r.Diskless == model.Diskful && target != "":
		return apierror.New(v1.FailExistsNvmeTargetPerResourceDefinition, "Resource '%s' has an NVMe target already.", d.Name).
			Because("node '%s' offers its volumes, and there can be one target only", target).
			Fix("Use --nvme-initiator to reach the volumes from node '%s'.", r.Node).Ref("RscDfn", d.Name).Ref("Node", target)
	}
	return nil
}
