package explain

import (
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// keptApart says why a replica is kept from others.
func keptApart(w *model.World, _ *model.Definition, r *model.Resource) (missing, why, fix string) {
	for _, d := range replica.KeptApart(w, r) {
		missing = join(missing, "does not connect to "+describe.NodeNames(d.Nodes)+" ("+string(d.Because)+")")
		why, fix = join(why, d.Why), join(fix, d.Fix)
	}
	return missing, why, fix
}
