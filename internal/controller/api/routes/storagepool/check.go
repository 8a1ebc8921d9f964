package storagepool

import (
	"cmp"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// checkNodeType keeps special nodes and their kinds of pools to each other.
func checkNodeType(n *model.Node, k v1.ProviderKind) error {
	needs := capability.Of(k).NodeType
	if needs == string(n.Type) || needs == "" && !n.Type.Special() {
		return nil
	}
	return apierror.New(v1.FailInvalidNodeType, "Node '%s' cannot have a storage pool of kind %s.", n.Name, k).
		Because("field 'provider_kind' does not fit the node type %s", n.Type).Fix("Use a node of type %s.", cmp.Or(needs, string(model.NodeSatellite)))
}
