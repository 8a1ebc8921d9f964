// Package layersetup prepares new volumes for the cache layers, NVMe and file systems. It adds the auxiliary
// devices of a volume, chooses their pools, and grants the creation of a file system. In a stack with NVMe, each
// node needs only the layers on its side of the network (see LocalLayers). Missing prerequisites are rejected
// here, before anything is stored.
package layersetup

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// keyFileSystem is the property that requests a file system.
const keyFileSystem = "FileSystem/Type"

// CheckStack rejects a layer stack that is invalid for a new replica, given the existing replicas.
func CheckStack(w *model.World, d *model.Definition, r *model.Resource) error {
	if err := checkLayersAboveNVMe(r); err != nil {
		return err
	}
	if err := checkNVMe(w, d, r); err != nil {
		return err
	}
	if err := checkEBS(w, r); err != nil {
		return err
	}
	return checkSingleCachedInitiator(w, r)
}

// PrepareVolume adds the auxiliary devices and the file system grant to a new volume of a replica. It must run
// after package drbdalloc has set Volume.Start, which selects the winner.
func PrepareVolume(
	w *model.World, d *model.Definition, vd model.VolumeDefinition, r *model.Resource, v *model.Volume,
) error {
	adding := r.Toggle == model.ToggleAdding || r.Toggle == model.ToggleAddRequested
	initiator := r.Diskless == model.NVMeInitiator
	if r.Diskless != model.Diskful && !adding && !initiator {
		return nil
	}
	s := newScope(w, d, vd, r, v)
	if err := checkStorageService(w, r, v, s.get(keyFileSystem)); err != nil {
		return err
	}
	for _, l := range capability.Layers() {
		if !l.IsCache() || !model.HasLayer(LocalLayers(r.Stack, r.Diskless), l.Type) {
			continue
		}
		for _, p := range l.Parts {
			if slices.ContainsFunc(v.Parts, func(x model.VolumePart) bool { return x.Suffix == p.Suffix }) {
				continue
			}
			pool, err := s.choosePartPool(w, l, p)
			if err != nil {
				return err
			}
			v.Parts = append(slices.Clone(v.Parts), model.VolumePart{Suffix: p.Suffix, Pool: pool})
		}
	}
	v.Format = !initiator && HasFileSystem(w, d, vd, r, v) && initializesContent(w, d, vd, r, v)
	return nil
}

// HasFileSystem reports whether a volume is to get a file system as its initial content.
func HasFileSystem(
	w *model.World, d *model.Definition, vd model.VolumeDefinition, r *model.Resource, v *model.Volume,
) bool {
	s := newScope(w, d, vd, r, v)
	return s.get(keyFileSystem) != ""
}

// initializesContent reports whether this replica creates the initial content of a new volume. Without DRBD,
// every replica has its own content, unless it shares its storage with another replica.
func initializesContent(
	w *model.World, d *model.Definition, vd model.VolumeDefinition, r *model.Resource, v *model.Volume,
) bool {
	// The volume has content if it exists, comes from a snapshot, or belongs to another node's replica.
	if v.Created || v.From != nil || r.BorrowedSharedSpace != "" {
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
		otherOwner := has && other.BorrowedSharedSpace == "" && model.Key(other.Node) != model.Key(r.Node)
		if otherOwner && sharedSpace(w, other.Node, o.Pool) == space {
			return false
		}
	}
	return true
}

// sharedSpace returns the name of the storage that a pool shares with other nodes, or "".
func sharedSpace(w *model.World, node, pool string) string {
	if p, ok := w.Pools.Get(node, pool); ok {
		return p.SharedSpace
	}
	return ""
}

// scope holds the properties that apply to a volume, most specific first.
type scope struct {
	definition, node string
	volume           int
	levels           []prop.Level
}

func newScope(
	w *model.World, d *model.Definition, vd model.VolumeDefinition, r *model.Resource, v *model.Volume,
) scope {
	props := w.ExtendScopeToReplica(w.VolumeScope(d, &vd), r.Node, r.Props)
	props.Volume.Props = v.Props
	levels := append(props.PoolPrecedence(), props.Controller)
	return scope{definition: d.Name, node: r.Node, volume: vd.Number, levels: levels}
}

func (s *scope) get(key string) string {
	for _, l := range s.levels {
		if v := l.Props[key]; v != "" {
			return v
		}
	}
	return ""
}

// choosePartPool returns the storage pool for an auxiliary device on the replica's node.
func (s *scope) choosePartPool(w *model.World, l capability.Layer, p capability.Part) (string, error) {
	key, name := p.PoolKeys[len(p.PoolKeys)-1], ""
	for _, k := range p.PoolKeys {
		if v := s.get(k); v != "" {
			key, name = k, v
			break
		}
	}
	required := append([]string{key}, p.RequiredKeys...)
	for _, k := range required {
		if s.get(k) == "" {
			return "", apierror.New(v1.FailMissingProps,
				"Volume %d of resource '%s' cannot be placed on node '%s': the property '%s' is not set.",
				s.volume, s.definition, s.node, k).
				Because("the layer %s requires it", l.Type).
				Fix("Set it, for example with 'volume-definition set-property %s %d %s …', "+
					"or cluster-wide with 'controller set-property'.", s.definition, s.volume, k).
				Ref("RscDfn", s.definition).Ref("Node", s.node)
		}
	}
	pool, ok := w.Pools.Get(s.node, name)
	if !ok || pool.Diskless() {
		return "", apierror.New(v1.FailNotFoundStoragePool,
			"Storage pool '%s' for the layer %s does not exist on node '%s'.", name, l.Type, s.node).
			Because("property '%s' selects it, and it must be a pool with storage on that node", key).
			Fix("Create the storage pool on the node, or change the property '%s'.", key).
			Ref("Node", s.node).Ref("StorPoolDfn", name).Ref("RscDfn", s.definition)
	}
	return pool.Name, nil
}

// checkNVMe ensures that a definition has only one NVMe target, and that the target exists before any
// initiator.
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
		return apierror.New(v1.FailExistsNvmeTargetPerResourceDefinition, "Resource '%s' already has an NVMe target.",
			d.Name).
			Because("node '%s' exports its volumes, and there can be only one target", target).
			Fix("Use --nvme-initiator to access the volumes from node '%s'.",
				r.Node).Ref("RscDfn", d.Name).Ref("Node", target)
	}
	return nil
}
