package connection

import (
	"maps"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// checkPaths validates new path properties of the form Paths/NAME/NODE=INTERFACE. NODE must be one of the two
// nodes and must have the interface; otherwise the path would have no effect.
func checkPaths(w *model.World, a, b string, override map[string]string) error {
	for _, key := range slices.Sorted(maps.Keys(override)) {
		parts := strings.Split(strings.TrimPrefix(key, "/"), "/")
		if len(parts) != 3 || parts[0] != "Paths" {
			continue
		}
		nodeName, nic := parts[2], override[key]
		if model.Key(nodeName) != model.Key(a) && model.Key(nodeName) != model.Key(b) {
			return apierror.New(v1.FailInvalidProp, "Path '%s' does not belong to this connection.", parts[1]).
				Because("property '%s' names node '%s', but the connection is between '%s' and '%s'",
					key, nodeName, a, b).
				Fix("Use Paths/%s/%s and Paths/%s/%s.", parts[1], a, parts[1], b)
		}
		n, ok := w.Nodes.Get(nodeName)
		if ok && !slices.ContainsFunc(n.Interfaces, func(i model.NetInterface) bool {
			return model.Key(i.Name) == model.Key(nic)
		}) {
			return apicall.NotFound(v1.FailNotFoundNetInterface, describe.InterfaceName(n.Name, nic), "Node", n.Name,
				"NetIf", nic)
		}
	}
	return nil
}
