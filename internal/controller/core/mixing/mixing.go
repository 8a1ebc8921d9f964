// Package mixing enforces the rules for replicas of one volume that use different kinds of storage or
// different block sizes. Both manual and automatic placement follow these rules.
package mixing

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

const (
	keyAllow = "AllowMixingStoragePoolDriver"
)

// disk is one replica's storage of a volume.
type disk struct {
	node, pool string
	kind       v1.ProviderKind
}

// Check rejects a volume of r whose pool kind is incompatible with the pools of the other replicas. r does
// not have to be stored in w, and d may differ from the definition in w.
func Check(w *model.World, d *model.Definition, r *model.Resource, number int) error {
	if !model.HasLayer(r.Stack, v1.LayerTypeDrbd) {
		return nil
	}
	candidate, ok := diskOf(w, r, number)
	if !ok {
		return nil
	}
	if err := checkBlockSize(w, d, r, number, candidate); err != nil {
		return err
	}
	disks := append([]disk{candidate}, otherDisks(w, d.Name, r.Node, number)...)
	if !isMixed(candidate, disks) {
		return nil
	}
	kinds := make([]v1.ProviderKind, len(disks))
	for i, o := range disks {
		kinds[i] = o.kind
	}
	if f := name.CheckMix(kinds, isAllowedByProperty(w, d), allNodesSupport(w, disks)); f != nil {
		return f.Detail("%s", describeDisks(w, disks)).Ref("RscDfn", d.Name).Ref("Node", r.Node)
	}
	if desired.HasExactSize(w, d) {
		return nil
	}
	return apierror.New(v1.FailStoragePoolMixingNotAllowed,
		"Resource '%s' cannot use a different kind of storage on node '%s'.", d.Name, r.Node).
		Because("%s rounds volume sizes differently from the storage of the other replicas, "+
			"and property '%s' is not true", candidate.kind, desired.KeyExactSize).
		Fix("Use a storage pool of the same kind, or set the property on the resource definition or its group before "+
			"the first replica is created.").
		Detail("%s", describeDisks(w, disks)).Ref("RscDfn", d.Name).Ref("Node", r.Node)
}

// CheckAll calls Check for all volumes of a replica.
func CheckAll(w *model.World, d *model.Definition, r *model.Resource) error {
	for _, v := range r.Volumes {
		if err := Check(w, d, r, v.Number); err != nil {
			return err
		}
	}
	return nil
}

// IsAllowed reports whether the placer may choose pools of different kinds for a definition.
func IsAllowed(w *model.World, d *model.Definition) bool {
	return isAllowedByProperty(w, d) && desired.HasExactSize(w, d)
}

// NodeSupports reports whether a node's DRBD can replicate between different kinds of storage. It returns
// false for a node that has not reported its version.
func NodeSupports(w *model.World, node string) bool {
	st, _ := w.NodeStatus.Get(node)
	return HostSupports(st)
}

// HostSupports is like NodeSupports, for a node status, which may be nil.
func HostSupports(st *model.NodeStatus) bool {
	return st != nil && st.Host != nil && drbd.ToolsOf(st.Host.Versions).Kernel.SupportsMixedStorage()
}

// CheckExactSize rejects enabling the property DrbdOptions/ExactSize for a definition whose devices are
// larger than the exact size, because that would truncate a device that is in use. before is the World
// without the change.
func CheckExactSize(before, w *model.World, d *model.Definition) error {
	if old, ok := before.Definitions.Get(d.Name); !ok || desired.HasExactSize(before, old) ||
		!desired.HasExactSize(w, d) {
		return nil
	}
	for _, vd := range d.Volumes {
		if vd.Deleting == nil {
			if err := checkVolumeExactSize(w, d, vd); err != nil {
				return err
			}
		}
	}
	return nil
}

func checkVolumeExactSize(w *model.World, d *model.Definition, vd model.VolumeDefinition) error {
	reject := func(cause string, args ...any) error {
		return apierror.New(v1.FailInvalidProp, "Property '%s' cannot be set for resource definition '%s'.",
			desired.KeyExactSize, d.Name).
			Because(cause, args...).
			Fix("Set it before the first replica is created. For existing data, "+
				"copy the data to a new resource definition that has the property.").
			Ref("RscDfn", d.Name).Ref("VlmNr", strconv.Itoa(vd.Number))
	}
	nodeWithUnknownSize := ""
	for r := range w.Resources.Under(d.Name) {
		v, has := r.Volume(vd.Number)
		if _, stored := diskOf(w, r, vd.Number); !has || !stored || r.DRBD == nil {
			continue
		}
		st, _ := w.ResourceStatus.Get(d.Name, r.Node)
		vs, _ := st.Volume(vd.Number)
		exact := desired.ExactKiB(vd, r, v)
		switch {
		case vs.UsableKiB == 0:
			nodeWithUnknownSize = r.Node
		case vs.UsableKiB > exact:
			return reject("volume %d has %d KiB on node '%s' and would be truncated to %d KiB",
				vd.Number, vs.UsableKiB, r.Node, exact)
		}
	}
	if nodeWithUnknownSize != "" {
		return reject("the size of volume %d on node '%s' is currently unknown; "+
			"the volume would be truncated if it is larger than the exact size", vd.Number, nodeWithUnknownSize)
	}
	return nil
}

func isAllowedByProperty(w *model.World, d *model.Definition) bool {
	v, _ := w.Prop(d, keyAllow)
	return strings.EqualFold(v, "true") || strings.EqualFold(v, "yes")
}

// otherDisks returns the disks that other replicas have for a volume, including disks that are being added or
// removed; a disk that is being removed has data until it is gone. Deleted replicas are omitted, because the
// new disk will not replicate with them.
func otherDisks(w *model.World, definition, node string, number int) []disk {
	var out []disk
	for r := range w.Resources.Under(definition) {
		if model.Key(r.Node) == model.Key(node) || r.Deleting != nil || !model.HasLayer(r.Stack, v1.LayerTypeDrbd) {
			continue
		}
		if d, ok := diskOf(w, r, number); ok {
			out = append(out, d)
		}
	}
	slices.SortFunc(out, func(a, b disk) int { return strings.Compare(a.node, b.node) })
	return out
}

func diskOf(w *model.World, r *model.Resource, number int) (disk, bool) {
	v, ok := r.Volume(number)
	if !ok {
		return disk{}, false
	}
	p, ok := w.Pools.Get(r.Node, v.Pool)
	if !ok || p.Diskless() {
		return disk{}, false
	}
	return disk{node: r.Node, pool: p.Name, kind: p.Kind}, true
}

// isMixed reports whether the candidate's kind differs from that of any other disk. The other disks have
// already been checked against each other.
func isMixed(candidate disk, disks []disk) bool {
	return slices.ContainsFunc(disks, func(o disk) bool {
		return name.MixingOf(candidate.kind, o.kind) != name.MixAlways
	})
}

func allNodesSupport(w *model.World, disks []disk) bool {
	return !slices.ContainsFunc(disks, func(o disk) bool { return !NodeSupports(w, o.node) })
}

func describeDisks(w *model.World, disks []disk) string {
	var out []string
	for _, o := range disks {
		version := ""
		if st, ok := w.NodeStatus.Get(o.node); ok && st.Host != nil {
			version = st.Host.Versions[drbd.ModuleName]
		}
		if version == "" {
			version = "of unknown version"
		}
		out = append(out, fmt.Sprintf("Node '%s': storage pool '%s' of kind %s, DRBD %s.",
			o.node, o.pool, o.kind, version))
	}
	return strings.Join(out, "\n")
}
