package placement

import (
	"maps"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/mixing"
	"github.com/holdfast-storage/holdfast/internal/controller/core/netoptions"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placer"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Relocation finds new locations for the disks of one resource, within the constraints of its resource group.
type Relocation struct {
	// Query places one more disk. The caller may adjust its filters.
	Query    placer.Query
	deployed []placer.Replica
}

// NewRelocation returns a Relocation for a disk with the given layers, which starts from the current replicas.
func NewRelocation(w *model.World, d *model.Definition, stack []v1.LayerType) (*Relocation, error) {
	filter := v1.AutoSelectFilter{}
	if g, ok := w.Groups.Get(d.Group); ok {
		filter = g.Filter
	}
	q, err := Query(w, &filter, stack)
	if err != nil {
		return nil, err
	}
	q.Resource = d.Name
	q.PlaceCount, q.Additional = 0, 1
	q.AllowMixing = mixing.IsAllowed(w, d)
	q.MinIOSizeBytes = mixing.FrozenBlockSize(w, d)
	if q.VolumeSizesKiB, err = volumeSizes(w, d, stack); err != nil {
		return nil, err
	}
	q.Veto = nodesWithLeftovers(w, d.Name)
	maps.Copy(q.Veto, nodesUnableToAddDisk(w, d.Name))
	maps.Copy(q.Veto, netoptions.NodesWithoutTLS(w, d, stack))
	return &Relocation{Query: q, deployed: Replicas(w, d.Name)}, nil
}

// Place evaluates pools for a disk that replaces the disk on node from, as if that replica were already gone.
func (r *Relocation) Place(nodes []*placer.Node, pools []*placer.Pool, from string) (placer.Result, error) {
	return placer.Place(nodes, pools, r.without(from), r.Query)
}

// Candidates returns the pools that Place would not reject.
func (r *Relocation) Candidates(nodes []*placer.Node, pools []*placer.Pool, from string) []*placer.Pool {
	return placer.Candidates(nodes, pools, r.without(from), r.Query)
}

// HasDiskOn reports whether the resource has a disk on a node, or is assumed to.
func (r *Relocation) HasDiskOn(node string) bool {
	return slices.ContainsFunc(r.deployed, func(p placer.Replica) bool { return p.Node == node && !p.Diskless })
}

func (r *Relocation) without(from string) []placer.Replica {
	deployed := slices.Clone(r.deployed)
	for i := range deployed {
		if model.Key(deployed[i].Node) == model.Key(from) {
			deployed[i].Deleting, deployed[i].Leaving = true, !deployed[i].Diskless
		}
	}
	return deployed
}

// Assume makes later calls of Place assume that the disk on node from has moved to a pool.
func (r *Relocation) Assume(from string, to *placer.Pool) {
	r.deployed = slices.DeleteFunc(r.deployed, func(p placer.Replica) bool {
		return p.Node == from || p.Node == to.Node
	})
	r.deployed = append(r.deployed, placer.Replica{Node: to.Node, Pool: to.Name, Kind: to.Kind,
		SharedSpace: to.SharedSpace})
}

// Restrict limits the new disk to the nodes in targets, unless that is empty, and keeps it off the excluded nodes.
func (r *Relocation) Restrict(w *model.World, targets, excluded []string) {
	if listed := r.Query.NodeNames; len(targets) > 0 {
		r.Query.NodeNames = slices.DeleteFunc(slices.Clone(targets), func(n string) bool {
			return !slices.ContainsFunc(listed, func(l string) bool { return model.Key(l) == model.Key(n) })
		})
		if len(r.Query.NodeNames) == 0 {
			r.Query.NodeNames = targets
		}
	}
	for _, name := range excluded {
		if n, ok := w.Nodes.Get(name); ok {
			r.Query.Veto[n.Name] = "it was excluded with --do-not-target"
		}
	}
}
