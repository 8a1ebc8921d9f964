package satlink

import (
	"context"
	"reflect"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/gateway"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// changesFiles reports whether a change may affect the gateway targets or external files of a node. They
// depend only on stored state.
func changesFiles(old, now *model.World, t model.Touched) bool {
	if t.Files || t.All {
		return true
	}
	for _, node := range t.DirectNodes {
		hasOtherCertificate := certificateOf(old, node) != certificateOf(now, node)
		if hasOtherCertificate || old.InMaintenance(node) != now.InMaintenance(node) {
			return true
		}
	}
	for _, name := range t.Definitions {
		if t.Durable && (hasFiles(old, name) || hasFiles(now, name)) {
			return true
		}
	}
	return false
}

func hasFiles(w *model.World, definition string) bool {
	for f := range w.Files.All {
		if d, ok := w.Definitions.Get(definition); ok && desired.ReferencesFile(d, f.Path) {
			return true
		}
	}
	_, isTarget := w.TargetOf(definition)
	return isTarget
}

// addFileChanges adds the file instructions that differ from those that were sent last.
func (s *session) addFileChanges(w *model.World, set *wire.Set) {
	if req := gateway.Request(w, s.node.Name); set.Full || !reflect.DeepEqual(req, s.sentServices) {
		set.Services, s.sentServices = &req, req
	}
	if req := desired.Files(w, s.node.Name); set.Full || req.Fingerprint != s.sentFiles {
		set.Files, s.sentFiles = &req, req.Fingerprint
	}
}

// applyFileReport stores the state of the node's files, if a report changes it.
func (s *session) applyFileReport(ctx context.Context, rep wire.Report) error {
	if withFileReport(s.m.cfg.Engine.World(), s.node.Name, rep) == nil {
		return nil
	}
	return s.record(ctx, "files", func(tx *model.Tx) error {
		if next := withFileReport(tx.World, s.node.Name, rep); next != nil {
			tx.SetNodeStatus(next)
		}
		return nil
	})
}

// withFileReport returns the status of a node after a report, or nil if it stays the same.
func withFileReport(w *model.World, node string, rep wire.Report) *model.NodeStatus {
	old, ok := w.NodeStatus.Get(node)
	if !ok || (rep.Services == nil && rep.Files == nil) {
		return nil
	}
	next := *old
	if r := rep.Services; r != nil {
		next.Services, next.LocalServices, next.Stopping = r.Services, r.LocalServices, r.Stopping
		next.TargetProblems, next.TargetFingerprints, next.Outdated = r.Problems, r.Fingerprints, r.Outdated
		next.InvalidFiles, next.TargetFiles = r.InvalidFiles, r.TargetFiles
	}
	if r := rep.Files; r != nil {
		next.FilesFingerprint, next.FileProblems = r.Fingerprint, map[string]string{}
		if !reflect.DeepEqual(old.TLS, r.TLS) {
			next.TLS = r.TLS // the rules compare the pointers
		}
		for path, state := range r.Files {
			if state.Problem != "" {
				next.FileProblems[path] = state.Problem
			}
		}
		if r.Problem != "" {
			next.FileProblems[model.AllFiles] = r.Problem
		}
	}
	if reflect.DeepEqual(old.NodeFiles, next.NodeFiles) {
		return nil
	}
	return &next
}
