package rest

import (
	"context"
	"net/http"

	"golang.org/x/sync/errgroup"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// checkUnused rejects the deletion of an unreplicated resource or one of its volumes if a device is open on
// any node. Without DRBD, the controller learns of an open device only at the next scan. Without this check,
// the other nodes would destroy their disks before the node with the open device rejects the deletion.
func (s *Server) checkUnused(r *http.Request, rt routes.Route, req routes.Request) error {
	name := req.Param("resource")
	allNodes := rt.Method == http.MethodDelete && name != "" && req.Param("node") == ""
	if !allNodes || replica.UnreplicatedNodes(s.cfg.Engine.World(), name) == nil {
		return nil
	}
	tx, err := s.cfg.Engine.Preview(actor(r), func(tx *model.Tx) error {
		if _, err := rt.Write(tx, &req); err != nil {
			return err
		}
		return authorizeChange(r, tx)
	})
	if err != nil {
		return nil //nolint:nilerr // the change itself fails in the same way
	}
	var nodes errgroup.Group
	for node, set := range s.changedInstructions(tx.Base(), tx.World, tx.Touched()) {
		nodes.Go(func() error { return s.checkUnusedOn(r.Context(), node, name, *set) })
	}
	return nodes.Wait()
}

// checkUnusedOn has a node plan a deletion and returns an error if the node finds an open device. A node that
// does not respond does not prevent the deletion; it checks again before it destroys its own disk.
func (s *Server) checkUnusedOn(ctx context.Context, node, resource string, set wire.Set) error {
	peer, online := s.cfg.Satellites.Peer(node)
	if !online {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, planTimeout)
	defer cancel()
	plan, _ := peer.Plan(ctx, wire.PlanRequest{Set: set})
	for _, step := range plan.Steps {
		if p := step.Problem; p != nil && p.RetCode.Number() == v1.FailInUse.Number() {
			return apierror.New(v1.FailInUse, "Resource '%s' on node '%s' is in use.", resource, node).
				Because("%s", p.Cause).Fix("Unmount it or stop the application that uses it, then repeat the command.").
				Ref("RscDfn", resource).Ref("Node", node)
		}
	}
	return nil
}
