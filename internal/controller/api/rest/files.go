package rest

import (
	"context"
	"net/http"
	"slices"
	"strings"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/extfile"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

// Files has nodes keep their external files.
type Files interface {
	// Settle tells the nodes what has changed, and answers what is not as it shall be.
	Settle(ctx context.Context) []v1.ApiCallRc
	// Look asks a node how a file is there.
	Look(ctx context.Context, peer link.Peer, f wire.ExternalFile) (wire.FileState, error)
}

// filePath is the path that a call is about. Some clients leave out its first slash.
func filePath(r *http.Request) string { return "/" + strings.TrimLeft(r.PathValue("file"), "/") }

// filesTold tells the nodes what a call has changed about a file, and answers what they say.
func (s *Server) filesTold(r *http.Request) []v1.ApiCallRc {
	path := filePath(r)
	return slices.DeleteFunc(s.cfg.Files.Settle(r.Context()), func(rc v1.ApiCallRc) bool { return rc.ObjRefs["ExtFile"] != path })
}

// look asks the node of a call how a file is there.
func (s *Server) look(r *http.Request, f wire.ExternalFile) (wire.FileState, error) {
	n, err := s.node(r)
	if err != nil {
		return wire.FileState{}, err
	}
	peer, ok := s.cfg.Satellites.Peer(n.Name)
	if !ok {
		return wire.FileState{}, offline(s.cfg.Engine.World(), n.Name)
	}
	state, err := s.cfg.Files.Look(r.Context(), peer, f)
	if err != nil {
		return state, satelliteFault(n.Name, err)
	}
	return state, nil
}

// fileCheck tells whether a node would take a file, which need not be known yet.
func (s *Server) fileCheck(r *http.Request) (any, error) {
	path := filePath(r)
	if f := name.CheckExternalFile(path); f != nil {
		return nil, f
	}
	state, err := s.look(r, wire.ExternalFile{Path: path})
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
	state, err := s.look(r, extfile.Wire(f))
	if err != nil {
		return nil, err
	}
	return v1.ExtFileStatusResult{ActualPath: state.Actual, ContentMatch: state.Same}, nil
}
