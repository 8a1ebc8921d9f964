package effects

import (
	"cmp"
	"context"
	"slices"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/settings"
	"github.com/holdfast-storage/holdfast/internal/controller/operation/runtime"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

// fileTimeout limits how long a node may take to install or inspect external files.
const fileTimeout = 20 * time.Second

// AwaitFile waits for the nodes that have or had an external file, and returns a warning for each node on which
// it is not in its desired state.
func (s *Service) AwaitFile(ctx context.Context, change engine.Outcome, path string) (out []v1.ApiCallRc) {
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
		timeout := s.Engine.Await(ctx, func(w *model.World) bool {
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
func (s *Service) inspectFile(ctx context.Context, r *route.Request, f wire.ExternalFile) (wire.FileState, error) {
	n, err := apicall.FindNode(s.World(), r.Param("node"))
	if err != nil {
		return wire.FileState{}, err
	}
	peer, ok := s.Satellites.Peer(n.Name)
	if !ok {
		return wire.FileState{}, apicall.OfflineError(s.World(), n.Name)
	}
	ctx, cancel := context.WithTimeout(ctx, fileTimeout)
	defer cancel()
	resp, err := peer.Files(ctx,
		wire.FilesRequest{Fence: s.Satellites.Fence(), Files: []wire.ExternalFile{f}, CheckOnly: true})
	if err != nil {
		return wire.FileState{}, runtime.SatelliteError(n.Name, err)
	}
	return resp.Files[f.Path], nil
}

// checkFile reports whether a node would accept a file. The file does not have to exist yet.
func (s *Service) checkFile(ctx context.Context, r *route.Request) (v1.ExtFileCheckResult, error) {
	path := settings.FilePath(r)
	if f := name.CheckExternalFile(path); f != nil {
		return v1.ExtFileCheckResult{}, f
	}
	state, err := s.inspectFile(ctx, r, wire.ExternalFile{Path: path})
	if err != nil {
		return v1.ExtFileCheckResult{}, err
	}
	return v1.ExtFileCheckResult{Allowed: state.Allowed}, nil
}

func (s *Service) fileStatus(ctx context.Context, r *route.Request) (v1.ExtFileStatusResult, error) {
	f, err := settings.FindFile(s.World(), settings.FilePath(r))
	if err != nil {
		return v1.ExtFileStatusResult{}, err
	}
	state, err := s.inspectFile(ctx, r, desired.File(f))
	if err != nil {
		return v1.ExtFileStatusResult{}, err
	}
	return v1.ExtFileStatusResult{ActualPath: state.ActualPath, ContentMatch: state.ContentMatches}, nil
}
