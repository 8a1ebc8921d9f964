package backup

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// isOfCurrentResource reports whether a backup was made of the resource that has its name now. The UUID remains valid
// after a recovery, which changes the ID of the cluster. Without it, only a snapshot or a volume is proof.
func isOfCurrentResource(w *model.World, b *backupmanifest.Backup) bool {
	d, ok := w.Definitions.Get(b.Resource)
	if !ok {
		return false
	}
	recorded := b.Manifest.Extended()
	if recorded.ResourceUUID != "" {
		return recorded.ResourceUUID == d.UUID
	}
	for r := range w.Resources.Under(d.Name) {
		isSource := func(v model.Volume) bool { return v.UUID == recorded.Sources[volumeKey(v.Number)] }
		if slices.ContainsFunc(r.Volumes, isSource) {
			return true
		}
	}
	s, ok := w.Snapshots.Get(d.Name, b.SnapshotName())
	return ok && s.UUID == b.Manifest.SnapshotUUID
}

// isOfCluster reports whether this cluster has created a backup, or has recovered its resource.
func isOfCluster(w *model.World, b *backupmanifest.Backup) bool {
	return b.Manifest.Cluster == w.Props()["Cluster/LocalID"] || isOfCurrentResource(w, b)
}

// checkSingleResource fails if backups that were selected by name belong to different resources.
func checkSingleResource(rem string, backups []*backupmanifest.Backup) error {
	unrelated := backupmanifest.Unrelated(backups)
	if len(unrelated) < 2 {
		return nil
	}
	var candidates []string
	for _, b := range unrelated {
		candidates = append(candidates, fmt.Sprintf("'%s' (%.64s, resource group '%.64s')", b.ID(),
			b.Manifest.Identity(), cmp.Or(b.Manifest.Extended().Placement.Group, "unknown")))
	}
	return apierror.New(v1.FailInvalidRequest, "The name '%s' is ambiguous.", backups[0].Resource).
		Because("%d different resources have had it; their newest backups are %s", len(candidates),
			strings.Join(candidates, ", ")).
		Fix("Choose a backup by its ID; 'backup list %s --show-id --details' shows all of them.", rem).
		Ref("Remote", rem)
}

// sourceOf returns the identity of the resource from which a snapshot was received, or "".
func sourceOf(s *model.SnapshotDefinition) string {
	if s == nil || len(s.Sources) == 0 {
		return ""
	}
	return s.Sources[0]
}

// recordLineage records that a resource has received the data of a downloaded snapshot.
func recordLineage(tx *model.Tx, s *model.SnapshotDefinition) {
	if d, ok := tx.Definitions.Get(s.Definition); ok && !slices.Equal(d.RestoredFrom, s.Sources) {
		next := *d
		next.RestoredFrom = s.Sources
		tx.PutDefinition(&next)
	}
}
