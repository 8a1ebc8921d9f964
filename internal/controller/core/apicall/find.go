package apicall

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// FindNode returns the named node, or a not-found error.
func FindNode(w *model.World, n string) (*model.Node, error) {
	if got, ok := w.Nodes.Get(n); ok {
		return got, nil
	}
	return nil, NotFound(v1.FailNotFoundNode, describe.NodeName(n), "Node", n)
}

// FindDefinition returns the named resource definition, or a not-found error.
func FindDefinition(w *model.World, n string) (*model.Definition, error) {
	if d, ok := w.Definitions.Get(n); ok {
		return d, nil
	}
	return nil, NotFound(v1.FailNotFoundResourceDefinition, describe.DefinitionName(n), "RscDfn", n)
}

// OfflineError returns the error for a request that needs the satellite of an offline node.
func OfflineError(w *model.World, n string) error {
	return apierror.New(v1.FailNotConnected, "No active connection to satellite '%s'.", n).
		Because("%s", describe.OfflineReason(w, n)).Fix("%s", describe.OfflineCorrection(w, n)).
		Ref("Node", n)
}
