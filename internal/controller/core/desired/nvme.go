package desired

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// subsystemPrefix is the prefix of NVMe subsystem names, the same as in LINSTOR.
const subsystemPrefix = "LS-NVMe_"

// spdkPrefix replaces subsystemPrefix for SPDK, which requires standard-conforming names.
const spdkPrefix = "nqn.2018-02.linbit.linstor:"

// defaultNVMePort is the standard port of NVMe over Fabrics. All subsystems share it, so no port has to be
// allocated.
const defaultNVMePort = 4420

// nvmeInstruction returns the NVMe over Fabrics settings of a replica, or nil if it does not use NVMe.
func nvmeInstruction(w *model.World, d *model.Definition, r *model.Resource) *link.NVMe {
	initiator := r.Diskless == model.NVMeInitiator
	if !model.HasLayer(r.Stack, v1.LayerTypeNvme) || (membership.IsDiskless(r) && !initiator) {
		return nil
	}
	levels := w.Scope(d).DefinitionOptions()
	out := &link.NVMe{
		Subsystem: subsystemPrefix + d.Name,
		Initiator: initiator,
		Transport: "rdma",
		Port:      defaultNVMePort,
		Identity:  d.UUID,
	}
	if t := prop.FirstNonEmpty("NVMe/TRType", levels...); t != "" {
		out.Transport = strings.ToLower(t)
	}
	if n, err := strconv.Atoi(prop.FirstNonEmpty("NVMe/Port", levels...)); err == nil {
		out.Port = n
	}
	target := r
	if initiator {
		if target = nvmeTarget(w, d); target == nil {
			return out
		}
		out.TargetUnidentified = slices.ContainsFunc(target.Volumes, func(v model.Volume) bool { return v.TakeOver })
	}
	for _, v := range target.Volumes {
		if p, ok := w.Pools.Get(target.Node, v.Pool); ok && capability.Of(p.Kind).Stack != nil {
			out.Subsystem = spdkPrefix + d.Name
		}
	}
	out.Address = nvmeAddress(w, d, target)
	if !initiator {
		out.Hosts, out.Restrict = connectedHosts(w, d)
	}
	return out
}

// connectedHosts returns the names with which the initiators are connected, and whether all of them are known. The
// kernel keeps that name when it reconnects, so a target that did not admit it would end the I/O.
func connectedHosts(w *model.World, d *model.Definition) (names []string, areKnown bool) {
	for r := range w.Resources.Under(d.Name) {
		switch {
		case r.Diskless != model.NVMeInitiator: // not an initiator
		case r.HostNQN != "":
			names = append(names, r.HostNQN)
		case r.Created != nil && !r.Inactive:
			return nil, false
		}
	}
	slices.Sort(names)
	return slices.Compact(names), true
}

// layerIDs returns the identifiers of a replica's adopted devices. An initiator sees the devices of its target.
func layerIDs(w *model.World, d *model.Definition, r *model.Resource) map[string]string {
	if r.Diskless == model.NVMeInitiator {
		if target := nvmeTarget(w, d); target != nil {
			return target.LayerIDs
		}
	}
	return r.LayerIDs
}

// nvmeTarget returns the replica that has the storage. A target that is being deleted still counts if there
// is no other target.
func nvmeTarget(w *model.World, d *model.Definition) *model.Resource {
	var out *model.Resource
	for r := range w.Resources.Under(d.Name) {
		if r.Diskless == model.Diskful && (out == nil || out.Deleting != nil) {
			out = r
		}
	}
	return out
}

// dataOutlivesInitiator reports whether the data of an initiator's volume remains after the initiator is
// deleted. This matters if a cache may hold some of that data.
func dataOutlivesInitiator(w *model.World, d *model.Definition, r *model.Resource, v model.Volume) bool {
	if r.Diskless != model.NVMeInitiator || len(v.Parts) == 0 {
		return false
	}
	target := nvmeTarget(w, d)
	return target != nil && target.Deleting == nil
}

// nvmeAddress returns the address of the target's preferred network interface, or else the address at which
// the controller reaches the node.
func nvmeAddress(w *model.World, d *model.Definition, target *model.Resource) string {
	n, ok := w.Nodes.Get(target.Node)
	if !ok {
		return ""
	}
	levels := w.ReplicaScope(d, target).NVMeInterfaceOptions()
	for _, key := range []string{"NVMe/PrefNic", keyNic} {
		if nic, ok := n.Interface(prop.FirstNonEmpty(key, levels...)); ok {
			return nic.Address
		}
	}
	if nic, ok := n.SatelliteAddress(); ok {
		return nic.Address
	}
	if len(n.Interfaces) > 0 {
		return n.Interfaces[0].Address
	}
	return ""
}

// limitsNamespace is the property namespace of I/O limits.
const limitsNamespace = "sys/fs/"

// withInheritedProps adds the cache-layer settings and I/O limits that are inherited from the pool, the node
// and the controller. Existing entries in props take precedence.
func withInheritedProps(w *model.World, r *model.Resource, v model.Volume, props map[string]string) map[string]string {
	levels := w.NodeScope(r.Node).NodeOptions()
	if p, ok := w.Pools.Get(r.Node, v.Pool); ok {
		poolLimits := mergeNamespaces([]string{limitsNamespace}, prop.Level{Props: p.Props})
		levels = slices.Insert(levels, 0, prop.Level{Props: poolLimits})
	}
	prefixes := append(make([]string, 0, 4), limitsNamespace)
	for _, layer := range r.Stack {
		if l, _ := capability.LayerOf(layer); l.SettingsNamespace != "" {
			prefixes = append(prefixes, l.SettingsNamespace)
		}
	}
	merged := mergeNamespaces(prefixes, levels...)
	if len(merged) == 0 {
		return props
	}
	maps.Copy(merged, props)
	return merged
}

// Initiators returns the nodes, in order, whose replicas still use the volumes of an NVMe or EBS target. The
// target is taken down after them, because their unwritten data would otherwise be lost. The result is nil
// for a replica that is not a target.
func Initiators(w *model.World, target *model.Resource) []string {
	n, known := w.Nodes.Get(target.Node)
	ebs := known && n.Type == model.NodeEBSTarget
	if target.Diskless != model.Diskful || (!ebs && !model.HasLayer(target.Stack, v1.LayerTypeNvme)) {
		return nil
	}
	var out []string
	for r := range w.Resources.Under(target.Definition) {
		if r.Diskless == model.NVMeInitiator || r.EBSInitiator {
			out = append(out, r.Node)
		}
	}
	return out
}
