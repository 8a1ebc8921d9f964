package snapshotting

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/protection"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// IsAvoided reports whether a part must not be read because it is suspect, and another node has a part that is not.
func IsAvoided(w *model.World, s *model.SnapshotDefinition, part model.SnapshotNode) bool {
	return part.Suspicion != "" && slices.ContainsFunc(s.Nodes, func(o model.SnapshotNode) bool {
		exists := o.Created != nil && o.Deleting == nil && !w.SnapshotLost(s, o)
		return exists && o.Suspicion == "" && w.Online(o.Node)
	})
}

// SuspectWarning returns the warning for a request that reads a suspect part.
func SuspectWarning(s *model.SnapshotDefinition, node string) v1.ApiCallRc {
	return v1.ApiCallRc{RetCode: v1.MaskWarn,
		Message:    "Snapshot '" + s.Name + "' of resource '" + s.Definition + "' may contain damaged blocks.",
		Cause:      "it is read on node '" + node + "', where it was taken of a replica that may have had wrong data",
		Correction: "Check the data with its file system or application, or use another snapshot or backup.",
		ObjRefs:    map[string]string{"RscDfn": s.Definition, "Snapshot": s.Name, "Node": node}}
}

// MarkDataSuspect records why all replicas of a resource may have the same damage. No scrub could find that, so only
// a user removes the mark. Until then, its new snapshots and backups are suspect.
func MarkDataSuspect(tx *model.Tx, resource, cause string) {
	if d, ok := tx.Definitions.Get(resource); ok {
		next := *d
		next.Props = replica.WithProp(d.Props, prop.KeySuspectData, cause)
		tx.PutDefinition(&next)
	}
}

// maxCopySources bounds Definition.CopiedFrom in a long chain of clones. The latest sources are kept.
const maxCopySources = 32

// RecordCopy records that a resource gets the data of a part, so that later findings about its source reach it.
func RecordCopy(tx *model.Tx, resource string, s *model.SnapshotDefinition, part model.SnapshotNode) {
	d, _ := tx.Definitions.Get(resource)
	sources := slices.Clone(d.CopiedFrom)
	for _, source := range sourcesOf(tx.World, s, part) {
		if source.ResourceUUID != d.UUID && !slices.Contains(sources, source) {
			sources = append(sources, source)
		}
	}
	if len(sources) > len(d.CopiedFrom) {
		next := *d
		next.CopiedFrom = sources[max(0, len(sources)-maxCopySources):]
		tx.PutDefinition(&next)
	}
}

func sourcesOf(w *model.World, s *model.SnapshotDefinition, part model.SnapshotNode) []model.CopySource {
	if len(s.Sources) > 0 && s.Taken != nil {
		return []model.CopySource{{ResourceUUID: s.Sources[0], Taken: *s.Taken}}
	}
	d, ok := w.Definitions.Get(s.Definition)
	if !ok || part.Created == nil {
		return nil
	}
	own := model.CopySource{ResourceUUID: d.UUID, Node: part.Node, Taken: *part.Created}
	return append(slices.Clip(d.CopiedFrom), own)
}

// OutlastsRetention reports whether an expired snapshot must be kept, because it is protected, or because all newer
// snapshots are more likely to be damaged. The latter applies to at most two snapshots of a resource.
func OutlastsRetention(w *model.World, s *model.SnapshotDefinition) bool {
	for o := range w.UserSnapshots(s.Definition) {
		if o.Deleting == nil && Sequence(o) > Sequence(s) && trust(o) >= trust(s) {
			return protection.IsSet(s.Props)
		}
	}
	return true
}

// trust ranks a snapshot by its best part: intact, of a replica in doubt, or of data that was suspect already.
func trust(s *model.SnapshotDefinition) (best int) {
	for _, part := range s.Nodes {
		if part.Suspicion == "" {
			return 2
		}
		if part.Suspicion != model.SuspicionInherited {
			best = 1
		}
	}
	return best
}
