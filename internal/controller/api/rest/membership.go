package rest

import (
	"net/http"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/node"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// invited answers for new nodes that need a join token with the token; nobody has to wait for
// them. The other ones are nodes.
func (s *Server) invited(all []string) (out []v1.ApiCallRc, nodes []string) {
	if !s.cfg.JoinToken {
		return nil, all
	}
	for _, name := range all {
		n, ok := s.cfg.Engine.World().Nodes.Get(name)
		if !ok || n.Identity != "" {
			nodes = append(nodes, name)
			continue
		}
		out = append(out, s.invitation(name))
	}
	return out, nodes
}

// invitation is the answer with a join token. It is the only place where the token is shown.
func (s *Server) invitation(name string) v1.ApiCallRc {
	token, err := s.cfg.Invite(name)
	if err != nil {
		return v1.ApiCallRc{RetCode: v1.FailUnknownError, Message: "No join token was made for node '" + name + "'.", Cause: err.Error()}
	}
	return v1.ApiCallRc{RetCode: v1.Modified, Message: "Run on node '" + name + "' within an hour: holdfast-satellite join " + token,
		ObjRefs: map[string]string{"Node": name}}
}

func (s *Server) joinToken(w http.ResponseWriter, r *http.Request) {
	const mask = v1.MaskNode | v1.MaskModify
	n, err := s.node(r)
	if err != nil {
		s.fail(w, r, err, mask)
		return
	}
	if dryRun(r) || s.cfg.Invite == nil {
		s.done(w, r, mask, v1.ApiCallRc{RetCode: v1.Modified, Message: "A join token for node '" + n.Name + "' can be made."})
		return
	}
	s.answer(w, http.StatusOK, mask, []v1.ApiCallRc{s.invitation(n.Name)})
}

// leaveCluster lets a node's satellite go, and deletes the node.
func (s *Server) leaveCluster(w http.ResponseWriter, r *http.Request) {
	const mask = v1.MaskNode | v1.MaskDelete
	n, err := s.node(r)
	if err != nil {
		s.fail(w, r, err, mask)
		return
	}
	var rcs []v1.ApiCallRc
	remove := func(tx *model.Tx) (err error) {
		rcs, err = node.Leave(tx, n.Name)
		return err
	}
	// The satellite must not be let go of a node that stays.
	if _, err := s.cfg.Engine.Preview(actor(r), remove); err != nil {
		s.fail(w, r, err, mask)
		return
	}
	if dryRun(r) {
		s.done(w, r, mask, v1.ApiCallRc{RetCode: v1.Deleted, Message: "Node '" + n.Name + "' can leave the cluster."})
		return
	}
	peer, ok := s.cfg.Satellites.Peer(n.Name)
	if !ok {
		s.fail(w, r, offline(s.cfg.Engine.World(), n.Name), mask)
		return
	}
	if err := peer.Leave(r.Context(), wire.LeaveRequest{Fence: s.cfg.Satellites.Fence()}); err != nil {
		s.fail(w, r, satelliteFault(n.Name, err), mask)
		return
	}
	if _, err := s.cfg.Engine.Do(r.Context(), actor(r), remove); err != nil {
		s.fail(w, r, err, mask)
		return
	}
	s.answer(w, http.StatusOK, mask, rcs)
}
