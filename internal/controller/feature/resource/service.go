package resource

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// applyStorageServiceDefaults sets the storage pool and the layers that are implied for a replica on a storage
// service.
func applyStorageServiceDefaults(w *model.World, spec *replica.Spec, layersGiven bool) {
	requested := spec.Props[model.KeyPool]
	for p := range w.Pools.Under(spec.Node) {
		caps := capability.Of(p.Kind)
		ebsInitiator := spec.EBSInitiator && p.Kind == v1.ProviderKindEbsInit
		implied := requested == "" && (caps.NodeType != "" || ebsInitiator)
		if !implied && model.Key(requested) != model.Key(p.Name) {
			continue
		}
		if implied {
			spec.Pool = p.Name
		}
		spec.ServiceProvidesLayers = caps.Stack != nil
		if spec.ServiceProvidesLayers && !layersGiven {
			spec.Stack = caps.Stack
		}
		return
	}
}
