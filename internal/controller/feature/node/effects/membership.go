package effects

import (
	"context"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/node"
	"github.com/holdfast-storage/holdfast/internal/controller/operation/runtime"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// IssueJoinTokens returns a join token message for each new node that needs one. It also returns the nodes
// that need no token; the request waits only for those to connect.
func (s *Service) IssueJoinTokens(all []string) (out []v1.ApiCallRc, withoutToken []string) {
	if !s.RequireJoinToken {
		return nil, all
	}
	for _, name := range all {
		n, ok := s.World().Nodes.Get(name)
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
func (s *Service) joinTokenRC(name string) v1.ApiCallRc {
	token, err := s.CreateJoinToken(name)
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

func (s *Service) createJoinToken(_ context.Context, r *route.Request, _ *route.NoBody) (v1.Plan, error) {
	n, err := apicall.FindNode(s.World(), r.Param("node"))
	if err != nil {
		return v1.Plan{}, err
	}
	if r.DryRun {
		return route.Reply(v1.ApiCallRc{
			RetCode: v1.Modified,
			Message: "A join token for node '" + n.Name + "' can be created.",
		}), nil
	}
	return v1.Plan{Messages: []v1.ApiCallRc{s.joinTokenRC(n.Name)}}, nil
}

// leaveCluster releases a node's satellite from the cluster and deletes the node.
func (s *Service) leaveCluster(ctx context.Context, r *route.Request, _ *route.NoBody) (v1.Plan, error) {
	n, err := apicall.FindNode(s.World(), r.Param("node"))
	if err != nil {
		return v1.Plan{}, err
	}
	var rcs []v1.ApiCallRc
	remove := func(tx *model.Tx) (err error) {
		rcs, err = node.Leave(tx, n.Name)
		return err
	}
	// Check first that the node can be deleted: the satellite must not be released if the node remains.
	notices, err := s.Trash.CheckVacating(ctx, r, remove)
	if err != nil {
		return v1.Plan{}, err
	}
	if r.DryRun {
		return route.Reply(v1.ApiCallRc{
			RetCode: v1.Deleted,
			Message: "Node '" + n.Name + "' can leave the cluster.",
		}), nil
	}
	peer, ok := s.Satellites.Peer(n.Name)
	if !ok {
		return v1.Plan{}, apicall.OfflineError(s.World(), n.Name)
	}
	if err := peer.Leave(ctx, wire.LeaveRequest{Fence: s.Satellites.Fence()}); err != nil {
		return v1.Plan{}, runtime.SatelliteError(n.Name, err)
	}
	if _, err := s.Engine.Do(ctx, r.Actor, remove); err != nil {
		return v1.Plan{}, err
	}
	return v1.Plan{Messages: append(rcs, notices...)}, nil
}

func (s *Service) reconnect(_ context.Context, r *route.Request, _ *route.NoBody) (v1.Plan, error) {
	n, err := apicall.FindNode(s.World(), r.Param("node"))
	if err != nil {
		return v1.Plan{}, err
	}
	if s.World().IsNodeRevoked(n.Name) {
		return v1.Plan{}, apierror.New(v1.FailInvalidRequest, "Node '%s' cannot be reconnected.", n.Name).
			Because("its key is revoked").Fix("%s", describe.RevokedCorrection(n.Name)).Ref("Node", n.Name)
	}
	if n.Evicted {
		return route.Reply(v1.ApiCallRc{
			RetCode:    v1.WarnNodeEvicted,
			Message:    "Node '" + n.Name + "' is evicted and will not be reconnected.",
			Correction: "Use 'node restore " + n.Name + "' first.",
		}), nil
	}
	if !r.DryRun {
		s.Satellites.Reconnect(n.Name)
	}
	return route.Reply(apicall.Info(v1.Modified, "Node '"+n.Name+"' will be reconnected.")), nil
}
