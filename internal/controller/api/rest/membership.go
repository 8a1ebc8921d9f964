package rest

import (
	"net/http"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/node"
	"github.com/holdfast-storage/holdfast/internal/controller/satlink"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// issueJoinTokens returns a join token message for each new node that needs one. It also returns the nodes
// that need no token; the request waits only for those to connect.
func (s *Server) issueJoinTokens(all []string) (out []v1.ApiCallRc, withoutToken []string) {
	if !s.cfg.RequireJoinToken {
		return nil, all
	}
	for _, name := range all {
		n, ok := s.cfg.Engine.World().Nodes.Get(name)
		if !ok || n.Identity != "" {
			withoutToken = append(withoutToken, name)
			continue
		}
		out = append(out, s.joinTokenRC(name))
	}
	return out, withoutToken
}

// joinTokenRC creates a join token and returns the message that contains it. The token is not shown anywhere
// else.
func (s *Server) joinTokenRC(name string) v1.ApiCallRc {
	token, err := s.cfg.CreateJoinToken(name)
	if err != nil {
		return v1.ApiCallRc{
			RetCode: v1.FailUnknownError,
			Message: "Cannot create a join token for node '" + name + "'.",
			Cause:   err.Error(),
		}
	}
	return v1.ApiCallRc{
		RetCode: v1.Modified,
		Message: "Run on node '" + name + "' within an hour: holdfast-satellite join " + token,
		ObjRefs: map[string]string{"Node": name},
	}
}

func (s *Server) createJoinToken(w http.ResponseWriter, r *http.Request) {
	const mask = v1.MaskNode | v1.MaskModify
	n, err := s.findNode(r)
	if err != nil {
		s.fail(w, r, err, mask)
		return
	}
	if isDryRun(r) || s.cfg.CreateJoinToken == nil {
		s.respondOrPlan(w, r, mask, v1.ApiCallRc{
			RetCode: v1.Modified,
			Message: "A join token for node '" + n.Name + "' can be created.",
		})
		return
	}
	s.respondRCs(w, http.StatusOK, mask, []v1.ApiCallRc{s.joinTokenRC(n.Name)})
}

// leaveCluster releases a node's satellite from the cluster and deletes the node.
func (s *Server) leaveCluster(w http.ResponseWriter, r *http.Request) {
	const mask = v1.MaskNode | v1.MaskDelete
	n, err := s.findNode(r)
	if err != nil {
		s.fail(w, r, err, mask)
		return
	}
	var rcs []v1.ApiCallRc
	remove := func(tx *model.Tx) (err error) {
		rcs, err = node.Leave(tx, n.Name)
		return err
	}
	// Check first that the node can be deleted: the satellite must not be released if the node remains.
	notices, err := s.checkVacating(r, remove)
	if err != nil {
		s.fail(w, r, err, mask)
		return
	}
	if isDryRun(r) {
		s.respondOrPlan(w, r, mask, v1.ApiCallRc{
			RetCode: v1.Deleted,
			Message: "Node '" + n.Name + "' can leave the cluster.",
		})
		return
	}
	peer, ok := s.cfg.Satellites.Peer(n.Name)
	if !ok {
		s.fail(w, r, offlineError(s.cfg.Engine.World(), n.Name), mask)
		return
	}
	if err := peer.Leave(r.Context(), wire.LeaveRequest{Fence: s.cfg.Satellites.Fence()}); err != nil {
		s.fail(w, r, satelliteError(n.Name, err), mask)
		return
	}
	if _, err := s.cfg.Engine.Do(r.Context(), actor(r), remove); err != nil {
		s.fail(w, r, err, mask)
		return
	}
	s.respondRCs(w, http.StatusOK, mask, append(rcs, notices...))
}

// rotateAuthority replaces the CA of the link between the controller and the satellites.
func (s *Server) rotateAuthority(w http.ResponseWriter, r *http.Request) {
	const mask = v1.MaskControllerConfig | v1.MaskModify
	if s.cfg.Engine.World().ControllerStatus().SafeModeReason != "" {
		s.fail(w, r, apierror.New(v1.FailInvalidRequest, "Cannot rotate the cluster's certificate authority.").
			Because("the controller is in safe mode, and a newer database backup would not have the new one").
			Fix("End safe mode first; see 'controller compare'."), mask)
		return
	}
	if isDryRun(r) {
		if _, err := s.cfg.Engine.Preview(actor(r), satlink.RotateAuthority); err != nil {
			s.fail(w, r, err, mask)
			return
		}
		s.respondOrPlan(w, r, mask, apicall.Info(v1.Modified, "The cluster's certificate authority can be rotated."))
		return
	}
	out, err := s.cfg.Engine.Do(r.Context(), actor(r), satlink.RotateAuthority)
	if err != nil {
		s.fail(w, r, err, mask)
		return
	}
	rc := apicall.Info(v1.Modified,
		"The cluster has a new certificate authority with the fingerprint "+out.World.ClusterCA().Cluster+".")
	rc.Details = "Each node switches to it when it connects; 'holdfast status' shows the nodes that have not. " +
		"The nodes reject a controller with an earlier database backup, so an automatic backup follows, if enabled."
	s.respondRCs(w, http.StatusOK, mask, []v1.ApiCallRc{rc})
}
