package replica

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// HasOnlySnapshots reports whether a resource has snapshots, but neither volumes nor replicas, as at a second site.
// Replicas would keep the snapshots from being restored into it.
func HasOnlySnapshots(w *model.World, d *model.Definition) bool {
	if len(d.Volumes) > 0 || len(Replicas(w, d.Name)) > 0 {
		return false
	}
	for range w.UserSnapshots(d.Name) {
		return true
	}
	return false
}

// RestoreAdvice says how a resource that has only snapshots gets replicas.
func RestoreAdvice(d *model.Definition) string {
	return "Run 'snapshot resource restore --from-resource " + d.Name + " --from-snapshot SNAPSHOT --to-resource " +
		d.Name + "'."
}

func checkNotOnlySnapshots(w *model.World, d *model.Definition) error {
	if !HasOnlySnapshots(w, d) {
		return nil
	}
	return apierror.New(v1.FailInvalidResourceState, "Cannot add a replica to resource '%s'.", d.Name).
		Because("it has only snapshots, so the replica would have no data").Fix("%s", RestoreAdvice(d)).
		Ref("RscDfn", d.Name)
}
