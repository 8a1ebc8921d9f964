package layersetup

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// LocalLayers returns the part of a stack that runs on a replica's node: the layers below the network for an
// NVMe target, and the layers above it for an initiator.
func LocalLayers(stack []v1.LayerType, kind model.DisklessKind) []v1.LayerType {
	at := slices.Index(stack, v1.LayerTypeNvme)
	switch {
	case at >= 0 && kind == model.Diskful:
		return stack[at:]
	case at >= 0 && kind == model.NVMeInitiator:
		return stack[:at+1]
	}
	return stack
}

// cachesAbove returns the cache layers of a stack that are above the given layer, top first.
func cachesAbove(stack []v1.LayerType, below v1.LayerType) []v1.LayerType {
	var out []v1.LayerType
	for _, l := range stack[:max(0, slices.Index(stack, below))] {
		if row, _ := capability.LayerOf(l); row.IsCache() {
			out = append(out, l)
		}
	}
	return out
}

// checkLayersAboveNVMe rejects layers that cannot be above NVMe. They would run on the initiator's node,
// while the data is on the target's node.
func checkLayersAboveNVMe(r *model.Resource) error {
	caches := cachesAbove(r.Stack, v1.LayerTypeNvme)
	reject := func(l v1.LayerType) *apierror.Error {
		return apierror.New(v1.FailInvalidLayerStack, "The layer %s cannot be above the layer NVME in resource '%s'.",
			l, r.Definition).Ref("RscDfn", r.Definition)
	}
	switch {
	case slices.Contains(caches, v1.LayerTypeBcache):
		return reject(v1.LayerTypeBcache).
			Because("each initiator would have to write its own superblock to the target's device, " +
				"which may hold data").
			Fix("Put BCACHE below NVME, so that the cache is on the target's node, " +
				"or use WRITECACHE or CACHE above NVME.")
	case model.HasLayer(r.Stack, v1.LayerTypeDrbd) && model.HasLayer(r.Stack, v1.LayerTypeNvme):
		return reject(v1.LayerTypeDrbd).
			Because("each replica would depend on two nodes, " +
				"so Holdfast could not tell which failures the resource survives").
			Fix("Omit NVME for replicas that are accessed through DRBD ('resource create --drbd-diskless'), " +
				"or omit DRBD.")
	}
	return nil
}

// checkSingleCachedInitiator rejects a second initiator if either initiator has a cache above NVMe. Data
// written by one initiator may exist only in its cache, where the other would not see it.
func checkSingleCachedInitiator(w *model.World, r *model.Resource) error {
	if r.Diskless != model.NVMeInitiator {
		return nil
	}
	for other := range w.Resources.Under(r.Definition) {
		if other.Diskless != model.NVMeInitiator || model.Key(other.Node) == model.Key(r.Node) {
			continue
		}
		if len(cachesAbove(r.Stack, v1.LayerTypeNvme))+len(cachesAbove(other.Stack, v1.LayerTypeNvme)) == 0 {
			continue
		}
		return apierror.New(v1.FailInUse, "Resource '%s' cannot have another NVMe initiator on node '%s'.",
			r.Definition, r.Node).
			Because("there is an initiator on node '%s', and with a cache above NVME, "+
				"nodes do not see each other's writes", other.Node).
			Fix("Delete the resource on that node first ('resource delete %s %s'), which writes its cache back. "+
				"If the node is permanently lost, run 'node lost'.",
				other.Node, r.Definition).
			Ref("RscDfn", r.Definition).Ref("Node", other.Node)
	}
	return nil
}

// Warnings returns warnings about the layers of a new replica.
func Warnings(r *model.Resource) []v1.ApiCallRc {
	var out []v1.ApiCallRc
	if r.BorrowedSharedSpace != "" {
		out = append(out, v1.ApiCallRc{
			RetCode:    v1.WarnResourceDeactivated,
			Message:    "Resource '" + r.Definition + "' on node '" + r.Node + "' is inactive.",
			Cause:      "the storage pool is shared, and another node is using these volumes",
			Correction: "Activate it on this node with 'resource make-available'.",
		})
	}
	for _, l := range cachesAbove(r.Stack, v1.LayerTypeLuks) {
		if !model.HasLayer(LocalLayers(r.Stack, r.Diskless), l) {
			continue
		}
		out = append(out, v1.ApiCallRc{
			RetCode: v1.WarnInvalidConfig,
			Message: "The cache of the layer " + string(l) + " of resource '" + r.Definition + "' on node '" +
				r.Node + "' is not encrypted.",
			Cause:      "The layer is above LUKS, so its cache device holds plain text.",
			Correction: "Use a self-encrypting cache device, or no cache.",
			ObjRefs:    map[string]string{"RscDfn": r.Definition, "Node": r.Node},
		})
	}
	return out
}
