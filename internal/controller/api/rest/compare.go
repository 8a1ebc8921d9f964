package rest

import (
	"net/http"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/apicall"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// compare returns the steps that each node would perform to apply the current definitions.
func (s *Server) compare(r *http.Request) (any, error) {
	out := v1.Comparison{SafeMode: s.cfg.Engine.World().ControllerStatus().SafeModeReason, Nodes: []v1.NodePlan{}}
	for _, c := range s.cfg.Compare(r.Context()) {
		n := v1.NodePlan{Node: c.Node, Reachable: c.Err == nil, Steps: planSteps(c.Steps)}
		if c.Err != nil {
			n.Reason = c.Err.Error()
		}
		out.Nodes = append(out.Nodes, n)
	}
	return out, nil
}

// rejectIfUnreachable writes an error response if any node cannot report its planned steps. It reports
// whether it rejected the request.
func (s *Server) rejectIfUnreachable(w http.ResponseWriter, r *http.Request, mask v1.Code) bool {
	var unreachableNodes []string
	for _, c := range s.cfg.Compare(r.Context()) {
		if c.Err != nil {
			unreachableNodes = append(unreachableNodes, c.Node)
		}
	}
	if len(unreachableNodes) == 0 {
		return false
	}
	s.fail(w, r, apierror.New(v1.FailNotConnected, "The controller remains in safe mode.").
		Because("the changes on %s are unknown because the satellites cannot be reached",
			strings.Join(unreachableNodes, ", ")).
		Fix("Start the satellites and compare again, or confirm without them by using '--ignore-unreachable'."), mask)
	return true
}

// leaveSafeMode makes the controller resume sending instructions to the nodes. It fails if a node cannot
// report its planned steps, unless the ignore_unreachable parameter is set.
func (s *Server) leaveSafeMode(w http.ResponseWriter, r *http.Request) {
	const mask = v1.MaskControllerConfig | v1.MaskModify
	switch reason := s.cfg.Engine.World().ControllerStatus().SafeModeReason; {
	case reason == "":
		s.respondDone(w, r, mask,
			apicall.Info(v1.WarnNoEffect, "The controller is not in safe mode; nothing was changed."))
	case r.URL.Query().Get("ignore_unreachable") != "true" && s.rejectIfUnreachable(w, r, mask):
	case isDryRun(r):
		s.respondDone(w, r, mask, apicall.Info(v1.Modified, "The controller would leave safe mode."))
	default:
		if err := s.cfg.Engine.LeaveSafeMode(r.Context(), actor(r)); err != nil {
			s.fail(w, r, err, mask)
			return
		}
		s.respondDone(w, r, mask, apicall.Info(v1.Modified,
			"The controller has left safe mode and is applying the current definitions to the nodes."))
	}
}
