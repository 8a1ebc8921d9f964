package snapshotting

import (
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Waits says what a node's part of a snapshot waits for to be made, or gone, or found again,
// and what helps; empty where it waits for nothing.
func Waits(w *model.World, s *model.SnapshotDefinition, n model.SnapshotNode) (why, fix string) {
	if n.Created != nil && n.Deleting == nil && !w.SnapshotLost(s, n) {
		return "", ""
	}
	if !w.Online(n.Node) {
		return "node '" + n.Node + "' is not online: " + describe.WhyOffline(w, n.Node),
			"Start the satellite, or use 'node lost " + n.Node + "' if the host will never come back."
	}
	st, known := w.SnapshotStatus.Get(s.Definition, n.Node)
	rep, told := st.Snapshot(n.UUID)
	switch {
	case told && rep.Problem != nil:
		why, fix = rep.Problem.Message, rep.Problem.Correction
		if rep.Problem.Cause != "" {
			why = strings.TrimSuffix(why, ".") + ": " + rep.Problem.Cause
		}
		return why, fix
	case told && n.Deleting != nil:
		return "the satellite is removing it", ""
	case told:
		return "the satellite is taking it", ""
	case known && st.Progress == model.ProgressFailed && st.Problem != nil:
		return "the satellite is held up: " + st.Problem.Message, st.Problem.Correction
	}
	return "the satellite of node '" + n.Node + "' has said nothing of the snapshot yet",
		"If this lasts, the satellite there may be of a version that knows no snapshots; update it."
}

// Underway tells whether a node has yet to take or to remove a part of a definition's snapshots.
func Underway(w *model.World, definition, node string) bool {
	return slices.ContainsFunc(On(w, node, definition), func(s *model.SnapshotDefinition) bool {
		n, _ := s.On(node)
		return n.Created == nil || n.Deleting != nil
	})
}
