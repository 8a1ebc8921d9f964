package rest

import (
	"context"
	"net/http"
	"slices"
	"strings"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/extfile"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

// Files deploys external files to the nodes.
type Files interface {
	// Settle sends pending changes to the nodes and returns a message for each file that is not in its
	// desired state.
	Settle(ctx context.Context) []v1.ApiCallRc
	// Inspect returns the state of a file on a node.
	Inspect(ctx context.Context, peer link.Peer, f wire.ExternalFile) (wire.FileState, error)
}

// filePath returns the file path in a request. Some clients omit the leading slash.
func filePath(r *http.Request) string { return "/" + strings.TrimLeft(r.PathValue("file"), "/") }

// deployFileChange sends the changes to the nodes and returns their messages for the file in the request.
func (s *Server) deployFileChange(r *http.Request) []v1.ApiCallRc {
	path := filePath(r)
	return slices.DeleteFunc(s.cfg.Files.Settle(r.Context()), func(rc v1.ApiCallRc) bool {
		return rc.ObjRefs["ExtFile"] != path
	})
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
	state, err := s.cfg.Files.Inspect(r.Context(), peer, f)
	if err != nil {
		return state, satelliteError(n.Name, err)
	}
	return state, nil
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
	f, err := extfile.Find(s.cfg.Engine.World(), filePath(r))
	if err != nil {
		return nil, err
	}
	state, err := s.inspectFile(r, extfile.ToLinkFile(f))
	if err != nil {
		return nil, err
	}
	return v1.ExtFileStatusResult{ActualPath: state.ActualPath, ContentMatch: state.ContentMatches}, nil
}
