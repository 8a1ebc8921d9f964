package adopt

import (
	"cmp"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

const (
	// satellitesPath holds the controller properties that LINSTOR sends to its satellites.
	satellitesPath = "/STLT"
	keyCacheMode   = "Cache/OpMode"
	keyNVMeNic     = "NVMe/PrefNic"
	// adoptedCacheKiB is the size that is required of LINSTOR's cache devices. It is nominal, so that they keep
	// their size: LINSTOR has other defaults, minimums and rounding than Holdfast.
	adoptedCacheKiB = 4
)

// layersTopDown returns the layer rows with each parent before its children. A database returns them in any order.
func (t *tables) layersTopDown() []layerRow {
	byID, limit := t.layersByID(), len(capability.Layers())
	depth := func(r layerRow) (n int) {
		for ; r.Parent != nil && n < limit; n++ {
			r = byID[*r.Parent]
		}
		return n
	}
	return slices.SortedStableFunc(slices.Values(t.Layers), func(a, b layerRow) int { return depth(a) - depth(b) })
}

// keepCacheDefaults sets LINSTOR's defaults on the controller where they differ from Holdfast's.
func (c *conversion) keepCacheDefaults() {
	for kind, p := range map[v1.LayerType]struct{ key, value string }{
		v1.LayerTypeCache:      {keyCacheMode, "writeback"},
		v1.LayerTypeWritecache: {"Writecache/Size", "5%"},
	} {
		used := slices.ContainsFunc(c.Layers, func(r layerRow) bool { return r.Kind == string(kind) })
		if used && cmp.Or(c.props[satellitesPath][p.key], c.props["/CTRL"][p.key]) == "" {
			c.props[satellitesPath] = replica.WithProp(c.props[satellitesPath], p.key, p.value)
		}
	}
}

// convertLayers completes and checks the cache and NVMe layers. It needs all replicas of a resource.
func (c *conversion) convertLayers() error {
	for _, old := range slices.Collect(c.tx.Resources.All) {
		r := *old
		r.Volumes = slices.Clone(r.Volumes)
		for i := range r.Volumes {
			v := &r.Volumes[i]
			v.Parts = slices.Clone(v.Parts)
			for j, p := range v.Parts {
				if p.Suffix != capability.DRBDMetaSuffix {
					v.Parts[j].SizeKiB = adoptedCacheKiB
					v.TakeOver = v.TakeOver || r.Diskless == model.NVMeInitiator
				}
			}
		}
		if theirs, ours := nvmeInterfaces(c.tx.World, old); theirs != ours {
			r.Props = replica.WithProp(r.Props, keyNVMeNic, theirs)
		}
		c.findings = append(c.findings, layerFindings(c.tx.World, old)...)
		c.tx.PutResource(&r)
	}
	for s := range c.tx.Snapshots.All {
		if slices.ContainsFunc(s.Nodes, hasCacheOrNVMe) {
			c.findings = append(c.findings, Finding{
				Object: describe("snapshot", s.Name) + " of " + describe("resource", s.Definition),
				Reason: "Holdfast cannot take over snapshots with a cache or NVMe layer",
				Remedy: "Restore it in LINSTOR if you need its data, then delete it.", Blocking: true})
		}
	}
	return nil
}

func hasCacheOrNVMe(n model.SnapshotNode) bool {
	return slices.ContainsFunc(n.Stack, func(kind v1.LayerType) bool {
		l, _ := capability.LayerOf(kind)
		return l.IsCache() || kind == v1.LayerTypeNvme
	})
}

// layerFindings reports a replica whose layers cannot be migrated between LINSTOR and Holdfast.
func layerFindings(w *model.World, r *model.Resource) []Finding {
	refuse := func(reason string) []Finding {
		return []Finding{{Object: describe("resource", r.Definition) + " on " + describe("node", r.Node),
			Reason: reason, Remedy: "Move its data to a replica without that layer first.", Blocking: true}}
	}
	for _, l := range r.Stack {
		if _, known := capability.LayerOf(l); !known {
			return refuse("its layer " + string(l) + " cannot be migrated")
		}
	}
	d, ok := w.Definitions.Get(r.Definition)
	if !ok || !model.HasLayer(r.Stack, v1.LayerTypeNvme) {
		return nil
	}
	for _, v := range r.Volumes {
		if p, ok := w.Pools.Get(r.Node, v.Pool); ok && capability.Of(p.Kind).Stack != nil {
			return refuse("its layer NVME cannot be migrated on a storage pool of kind " + string(p.Kind))
		}
	}
	if err := replica.CheckAdoptedStack(w, d, r); err != nil {
		return refuse("its layer NVME cannot be migrated: " + strings.TrimSuffix(err.Error(), "."))
	}
	return nil
}

// nvmeInterfaces returns the network interfaces that LINSTOR and Holdfast choose for an NVMe target without the
// property NVMe/PrefNic. Both are empty for any other replica.
func nvmeInterfaces(w *model.World, r *model.Resource) (theirs, ours string) {
	d, defined := w.Definitions.Get(r.Definition)
	n, known := w.Nodes.Get(r.Node)
	isTarget := r.Diskless == model.Diskful && model.HasLayer(r.Stack, v1.LayerTypeNvme)
	if !defined || !known || !isTarget {
		return "", ""
	}
	settings := desired.Resource(w, r).NVMe
	if settings == nil || prop.FirstNonEmpty(keyNVMeNic, w.ReplicaScope(d, r).NVMeInterfaceOptions()...) != "" {
		return "", ""
	}
	for _, nic := range n.Interfaces {
		if theirs == "" || key(nic.Name) < key(theirs) {
			theirs = nic.Name
		}
		if nic.Address == settings.Address {
			ours = nic.Name
		}
	}
	return theirs, ours
}
