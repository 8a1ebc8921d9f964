package resource

import (
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// implyService fills in the pool and the layers that a replica at a storage service has anyway.
func implyService(w *model.World, nr *replica.Spec, layersGiven bool) {
	named := nr.Props[model.KeyPool]
	for p := range w.Pools.Under(nr.Node) {
		row := capability.Of(p.Kind)
		implied := named == "" && (row.NodeType != "" || nr.EBSInitiator && p.Kind == v1.ProviderKindEbsInit)
		if !implied && model.Key(named) != model.Key(p.Name) {
			continue
		}
		if implied {
			nr.Pool = p.Name
		}
		if nr.ServiceProvidesLayers = row.Stack != nil; nr.ServiceProvidesLayers && !layersGiven {
			nr.Stack = row.Stack
		}
		return
	}
}
