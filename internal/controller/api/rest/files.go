package rest

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/settings"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

// fileTimeout limits how long a node may take to install or inspect external files.
const fileTimeout = 20 * time.Second

// filePath returns the file path in a request. Some clients omit the leading slash.
func filePath(r *http.Request) string { return "/" + strings.TrimLeft(r.PathValue("file"), "/") }

// awaitFile waits for the nodes that have or had an external file, and returns a warning for each node on which
// it is not in its desired state.
func (s *Server) awaitFile(ctx context.Context, change engine.Outcome, path string) (out []v1.ApiCallRc) {
	ctx, cancel := context.WithTimeout(ctx, fileTimeout)
	defer cancel()
	for n := range change.World.Nodes.All {
		hasFile := func(w *model.World) bool {
			return slices.ContainsFunc(desired.Files(w, n.Name).Files,
				func(f wire.ExternalFile) bool { return f.Path == path })
		}
		if removesFile := change.World.Online(n.Name) && hasFile(change.Base); !removesFile && !hasFile(change.World) {
			continue
		}
		var st *model.NodeStatus
		timeout := s.cfg.Engine.Await(ctx, func(w *model.World) bool {
			st, _ = w.NodeStatus.Get(n.Name)
			return !w.Online(n.Name) || st.FilesFingerprint == desired.Files(w, n.Name).Fingerprint
		})
		rc := v1.ApiCallRc{RetCode: v1.WarnNotConnected, ObjRefs: map[string]string{"Node": n.Name, "ExtFile": path},
			Message: "The external file '" + path + "' is not up to date on node '" + n.Name + "'."}
		switch {
		case st == nil || st.State != model.ConnOnline:
			rc.Cause, rc.Correction = "the satellite is not connected", "The file is updated when it reconnects."
		case timeout != nil:
			rc.Cause, rc.Correction = "the satellite has not reported a result yet", "'status' shows if it fails."
		default:
			rc.RetCode, rc.Cause = v1.WarnInvalidConfig, cmp.Or(st.FileProblems[path], st.FileProblems[model.AllFiles])
			rc.Correction = "Fix the problem; the satellite retries every minute."
		}
		if rc.Cause != "" {
			out = append(out, rc)
		}
	}
	return out
}

// inspectFile returns the state of a file on the node named in the request.
func (s *Server) inspectFile(r *http.Request, f wire.ExternalFile) (wire.FileState, error) {
	n, err := s.findNode(r)
	if err != nil {
		return wire.FileState{}, err
	}
	peer, ok := s.cfg.Satellites.Peer(n.Name)
	if !ok {
		return wire.FileState{}, offlineError(s.cfg.Engine.World(), n.Name)
	}
	ctx, cancel := context.WithTimeout(r.Context(), fileTimeout)
	defer cancel()
	resp, err := peer.Files(ctx,
		wire.FilesRequest{Fence: s.cfg.Satellites.Fence(), Files: []wire.ExternalFile{f}, CheckOnly: true})
	if err != nil {
		return wire.FileState{}, satelliteError(n.Name, err)
	}
	return resp.Files[f.Path], nil
}

// checkFile reports whether a node would accept a file. The file does not have to exist yet.
func (s *Server) checkFile(r *http.Request) (any, error) {
	path := filePath(r)
	if f := name.CheckExternalFile(path); f != nil {
		return nil, f
	}
	state, err := s.inspectFile(r, wire.ExternalFile{Path: path})
	if err != nil {
		return nil, err
	}
	return v1.ExtFileCheckResult{Allowed: state.Allowed}, nil
}

func (s *Server) fileStatus(r *http.Request) (any, error) {
	f, err := settings.FindFile(s.cfg.Engine.World(), filePath(r))
	if err != nil {
		return nil, err
	}
	state, err := s.inspectFile(r, desired.File(f))
	if err != nil {
		return nil, err
	}
	return v1.ExtFileStatusResult{ActualPath: state.ActualPath, ContentMatch: state.ContentMatches}, nil
}
