package explain

import (
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// explainIsolation explains why a replica is isolated from its peers.
func explainIsolation(w *model.World, _ *model.Definition, r *model.Resource) (missing, reason, fix string) {
	for _, isolation := range replica.Isolations(w, r) {
		missing = join(missing,
			"it is isolated from "+describe.NodeNames(isolation.Nodes)+" ("+isolation.Reason.Label()+")")
		reason, fix = join(reason, isolation.Cause), join(fix, isolation.Fix)
	}
	return missing, reason, fix
}
