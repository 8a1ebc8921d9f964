package snapshotting

import (
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// WaitReason returns what a node's part of a snapshot is waiting for in order to be taken, removed or found
// again, and a correction. Both are empty if it is not waiting.
func WaitReason(w *model.World, s *model.SnapshotDefinition, n model.SnapshotNode) (reason, fix string) {
	if n.Created != nil && n.Deleting == nil && !w.SnapshotLost(s, n) {
		return "", ""
	}
	if !w.Online(n.Node) {
		return "node '" + n.Node + "' is not online: " + describe.OfflineReason(w, n.Node),
			"Start the satellite, or use 'node lost " + n.Node + "' if the host is permanently lost."
	}
	st, known := w.SnapshotStatus.Get(s.Definition, n.Node)
	rep, reported := st.Snapshot(n.UUID)
	switch {
	case reported && rep.Problem != nil:
		reason, fix = rep.Problem.Message, rep.Problem.Correction
		if rep.Problem.Cause != "" {
			reason = strings.TrimSuffix(reason, ".") + ": " + rep.Problem.Cause
		}
		return reason, fix
	case reported && n.Deleting != nil:
		return "the satellite is removing it", ""
	case reported:
		return "the satellite is taking it", ""
	case known && st.Progress == model.ProgressFailed && st.Problem != nil:
		return "the satellite is blocked: " + st.Problem.Message, st.Problem.Correction
	}
	return "the satellite of node '" + n.Node + "' has not reported on the snapshot yet",
		"If this persists, the satellite may be a version without snapshot support; upgrade it."
}

// HasPendingWork reports whether a node has yet to take or remove a part of a definition's snapshots.
func HasPendingWork(w *model.World, definition, node string) bool {
	return slices.ContainsFunc(OnNode(w, node, definition), func(s *model.SnapshotDefinition) bool {
		n, _ := s.OnNode(node)
		return n.Created == nil || n.Deleting != nil
	})
}
