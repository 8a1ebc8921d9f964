package storagepool

import (
	"cmp"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// checkNodeType ensures that special nodes have only their own kinds of storage pools, and that those kinds
// exist only on special nodes.
func checkNodeType(n *model.Node, k v1.ProviderKind) error {
	required := capability.Of(k).NodeType
	if required == string(n.Type) || (required == "" && !n.Type.IsSpecial()) {
		return nil
	}
	return apierror.New(v1.FailInvalidNodeType, "Node '%s' cannot have a storage pool of kind %s.", n.Name, k).
		Because("field 'provider_kind' is incompatible with the node type %s", n.Type).
		Fix("Use a node of type %s.", cmp.Or(required, string(model.NodeSatellite)))
}
