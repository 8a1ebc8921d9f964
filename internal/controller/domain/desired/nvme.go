package desired

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// subsystemPrefix begins the names of NVMe subsystems, as LINSTOR has them.
const subsystemPrefix = "LS-NVMe_"

// spdkPrefix is the same for SPDK, which insists on names in the standard's form.
const spdkPrefix = "nqn.2018-02.linbit.linstor:"

// defaultNVMePort is the port that the standard has for NVMe over fabrics. Subsystems
// share it, so that there is none to be allocated.
const defaultNVMePort = 4420

// nvme is how a replica takes part in NVMe over fabrics; nil for not at all.
func nvme(w *model.World, d *model.Definition, r *model.Resource) *link.NVMe {
	initiator := r.Diskless == model.NVMeInitiator
	if !model.HasLayer(r.Stack, v1.LayerTypeNvme) || membership.Diskless(r) && !initiator {
		return nil
	}
	levels := w.Scope(d).DefinitionOptions()
	out := &link.NVMe{Subsystem: subsystemPrefix + d.Name, Initiator: initiator, Transport: "rdma", Port: defaultNVMePort, Identity: d.UUID}
	if t := prop.NonEmpty("NVMe/TRType", levels...); t != "" {
		out.Transport = strings.ToLower(t)
	}
	if n, err := strconv.Atoi(prop.NonEmpty("NVMe/Port", levels...)); err == nil {
		out.Port = n
	}
	target := r
	if initiator {
		if target = nvmeTarget(w, d); target == nil {
			return out
		}
	}
	for _, v := range target.Volumes {
		if p, ok := w.Pools.Get(target.Node, v.Pool); ok && capability.Of(p.Kind).Stack != nil {
			out.Subsystem = spdkPrefix + d.Name
		}
	}
	out.Address = nvmeAddress(w, d, target)
	return out
}

// nvmeTarget is the replica that has the storage. A target that is being deleted still counts while
// there is no other target.
func nvmeTarget(w *model.World, d *model.Definition) *model.Resource {
	var out *model.Resource
	for r := range w.Resources.Under(d.Name) {
		if r.Diskless == model.Diskful && (out == nil || out.Deleting != nil) {
			out = r
		}
	}
	return out
}

// elsewhere tells whether the data of an initiator's volume outlives the initiator. It
// matters where a cache may hold some of it.
func elsewhere(w *model.World, d *model.Definition, r *model.Resource, v model.Volume) bool {
	if r.Diskless != model.NVMeInitiator || len(v.Parts) == 0 {
		return false
	}
	target := nvmeTarget(w, d)
	return target != nil && target.Deleting == nil
}

// nvmeAddress is the address of the target's preferred net interface, or else the address by which the
// controller reaches the node.
func nvmeAddress(w *model.World, d *model.Definition, target *model.Resource) string {
	n, ok := w.Nodes.Get(target.Node)
	if !ok {
		return ""
	}
	levels := w.ReplicaScope(d, target).NVMeInterfaceOptions()
	for _, key := range []string{"NVMe/PrefNic", keyNic} {
		if nic, ok := n.Interface(prop.NonEmpty(key, levels...)); ok {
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

// limits is the namespace of I/O limits.
const limits = "sys/fs/"

// inherited adds what the cache layers and limits take from the pool, the node and the
// controller, where nothing closer says otherwise.
func inherited(w *model.World, r *model.Resource, v model.Volume, props map[string]string) map[string]string {
	levels := w.NodeScope(r.Node).NodeOptions()
	if p, ok := w.Pools.Get(r.Node, v.Pool); ok {
		poolLimits := namespaces([]string{limits}, prop.Level{Props: p.Props})
		levels = slices.Insert(levels, 0, prop.Level{Props: poolLimits})
	}
	needs := append(make([]string, 0, 4), limits)
	for _, layer := range r.Stack {
		if l, _ := capability.LayerOf(layer); l.Settings != "" {
			needs = append(needs, l.Settings)
		}
	}
	more := namespaces(needs, levels...)
	if len(more) == 0 {
		return props
	}
	maps.Copy(more, props)
	return more
}

// Initiators are the nodes, in order, whose replicas still use the volumes of an NVMe or EBS
// target: it is taken down after them, for what they have not written yet would be
// lost. There are none of a replica that is no target.
func Initiators(w *model.World, target *model.Resource) []string {
	n, known := w.Nodes.Get(target.Node)
	ebs := known && n.Type == model.NodeEBSTarget
	if target.Diskless != model.Diskful || !ebs && !model.HasLayer(target.Stack, v1.LayerTypeNvme) {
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
