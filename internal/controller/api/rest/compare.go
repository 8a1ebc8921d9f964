package rest

import (
	"errors"
	"net/http"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/recovery"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// compare returns the steps that each node would perform to reach the desired state in the database.
func (s *Server) compare(r *http.Request) (any, error) {
	w := s.cfg.Engine.World()
	out := v1.Comparison{SafeMode: w.ControllerStatus().SafeModeReason, Nodes: s.comparePlans(r, w)}
	if out.SafeMode == "" {
		return out, nil
	}
	answers := s.cfg.Inventories(r.Context())
	_, err := s.cfg.Engine.Preview(actor(r), func(tx *model.Tx) error {
		for _, rc := range recovery.Merge(tx, answers, v1.RecoveryRequest{}) {
			if rc.RetCode == v1.Created || rc.RetCode.IsError() {
				out.Missing = append(out.Missing, rc.Message)
			}
		}
		return errConflicts // only the findings are needed, so the rules do not have to run
	})
	if !errors.Is(err, errConflicts) {
		return nil, err
	}
	return out, nil
}

// comparePlans returns the steps that each node would perform to reach the desired state in w.
func (s *Server) comparePlans(r *http.Request, w *model.World) []v1.NodePlan {
	out := []v1.NodePlan{}
	for _, c := range s.cfg.Compare(r.Context(), w) {
		n := v1.NodePlan{Node: c.Node, Reachable: c.Err == nil, Steps: planSteps(c.Steps)}
		if c.Err != nil {
			n.Reason = c.Err.Error()
		}
		out = append(out, n)
	}
	return out
}

// checkAllReachable returns an error if any node cannot report its planned steps.
func (s *Server) checkAllReachable(r *http.Request) error {
	var unreachableNodes []string
	for _, c := range s.cfg.Compare(r.Context(), s.cfg.Engine.World()) {
		if c.Err != nil {
			unreachableNodes = append(unreachableNodes, c.Node)
		}
	}
	if len(unreachableNodes) == 0 {
		return nil
	}
	return apierror.New(v1.FailNotConnected, "The controller remains in safe mode.").
		Because("the satellites of %s cannot be reached, so it is unknown what would change on those nodes",
			strings.Join(unreachableNodes, ", ")).
		Fix("Start the satellites and compare again, or confirm without them by using '--ignore-unreachable'.")
}

// leaveSafeMode makes the controller resume sending instructions to the nodes. It fails if a node cannot
// report its planned steps, unless the ignore_unreachable parameter is set.
func (s *Server) leaveSafeMode(w http.ResponseWriter, r *http.Request) {
	const mask = v1.MaskControllerConfig | v1.MaskModify
	if s.cfg.Engine.World().ControllerStatus().SafeModeReason == "" {
		s.respondOrPlan(w, r, mask,
			apicall.Info(v1.WarnNoEffect, "The controller is not in safe mode; nothing was changed."))
		return
	}
	if r.URL.Query().Get("ignore_unreachable") != "true" {
		if err := s.checkAllReachable(r); err != nil {
			s.fail(w, r, err, mask)
			return
		}
	}
	if isDryRun(r) {
		s.respondOrPlan(w, r, mask, apicall.Info(v1.Modified, "The controller would leave safe mode."))
		return
	}
	if err := s.cfg.Engine.LeaveSafeMode(r.Context(), actor(r)); err != nil {
		s.fail(w, r, err, mask)
		return
	}
	s.respondOrPlan(w, r, mask, apicall.Info(v1.Modified,
		"The controller has left safe mode and is applying the desired state in its database to the nodes."))
}
