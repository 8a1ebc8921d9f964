package replica

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// HasFailedDisk reports whether the disk of a replica was detached after an I/O error, or its storage is missing
// or dead.
func HasFailedDisk(w *model.World, r *model.Resource) bool {
	if !HasActiveDisk(r) {
		return false
	}
	if prop.IsTrue(r.Props[KeySkipDisk]) || storageFault(w, r) != "" {
		return true
	}
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	if !ok || st.Problem == nil || r.Created == nil {
		return false
	}
	code := st.Problem.RetCode.Number()
	isMissing := code == v1.FailNotFoundVolume.Number() || code == v1.FailStoragePoolConfigurationError.Number()
	return isMissing && slices.ContainsFunc(st.Volumes, IsMissingDisk)
}
