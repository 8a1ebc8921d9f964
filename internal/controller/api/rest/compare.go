package rest

import (
	"net/http"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/apicall"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// compare says what the nodes would do by the definitions as they are.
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

// refuseUnseen refuses where nobody can know what a node would do, and tells whether it has.
func (s *Server) refuseUnseen(w http.ResponseWriter, r *http.Request, mask v1.Code) bool {
	var silent []string
	for _, c := range s.cfg.Compare(r.Context()) {
		if c.Err != nil {
			silent = append(silent, c.Node)
		}
	}
	if len(silent) == 0 {
		return false
	}
	s.fail(w, r, apierror.New(v1.FailNotConnected, "The nodes still get no orders.").
		Because("it is not known what would change on %s, which cannot be asked", strings.Join(silent, ", ")).
		Fix("Start their satellites and compare again; or agree unseen, with '--ignore-unreachable'."), mask)
	return true
}

// agree lets nodes get orders again that were held back. With the parameter 'unseen' that includes
// nodes that could not say what they would do.
func (s *Server) agree(w http.ResponseWriter, r *http.Request) {
	const mask = v1.MaskControllerConfig | v1.MaskModify
	switch why := s.cfg.Engine.World().ControllerStatus().SafeModeReason; {
	case why == "":
		s.done(w, r, mask, apicall.Info(v1.WarnNoEffect, "The nodes get their orders already; nothing was done."))
	case r.URL.Query().Get("ignore_unreachable") != "true" && s.refuseUnseen(w, r, mask):
	case dryRun(r):
		s.done(w, r, mask, apicall.Info(v1.Modified, "The nodes would get orders again."))
	default:
		if err := s.cfg.Engine.LeaveSafeMode(r.Context(), actor(r)); err != nil {
			s.fail(w, r, err, mask)
			return
		}
		s.done(w, r, mask, apicall.Info(v1.Modified, "The nodes get orders again, by the definitions as they are."))
	}
}
