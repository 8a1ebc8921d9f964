package rest

import (
	"context"
	"net/http"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/repair"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Diagnose asks all nodes of a resource and says what is wrong with it.
func Diagnose(ctx context.Context, s Satellites, w *model.World, d *model.Definition) v1.Diagnosis {
	told := map[string]repair.Inspection{}
	for node, in := range link.Inspect(ctx, s.Peer, s.Fence(), d.Name, repair.NodesToInspect(w, d.Name)) {
		t := repair.Inspection{Response: in.Response}
		if in.Err != nil {
			t.Failure = in.Err.Error()
		}
		if _, online := s.Peer(node); in.Err != nil && !online {
			t.Failure = describe.OfflineReason(w, node)
		}
		told[node] = t
	}
	return repair.Diagnose(w, d, told)
}

// looksAfter tells whether the doctor has something to say about a definition: one that
// nobody has placed yet and that has no layers is only a name.
func looksAfter(d *model.Definition) bool {
	exists := d.Deleting == nil || d.Rollback != nil
	return exists && len(d.Stack) > 0
}

// doctorAll asks only about the resources of which something is reported: with many
// of them, asking about each would take long.
func (s *Server) doctorAll(r *http.Request) (any, error) {
	w := s.cfg.Engine.World()
	filter := routes.NameFilter(&routes.Request{Query: r.URL.Query()}, "resources")
	out := []v1.Diagnosis{}
	for d := range w.Definitions.All {
		if !looksAfter(d) || !filter.Has(d.Name) {
			continue
		}
		if repair.LooksHealthy(w, d.Name) {
			out = append(out, repair.HealthyDiagnosis(w, d))
			continue
		}
		out = append(out, Diagnose(r.Context(), s.cfg.Satellites, w, d))
	}
	return out, nil
}

// definition finds the definition that a call is about.
func (s *Server) definition(r *http.Request) (*model.Definition, error) {
	n := r.PathValue("resource")
	if d, ok := s.cfg.Engine.World().Definitions.Get(n); ok {
		return d, nil
	}
	return nil, apicall.NotFound(v1.FailNotFoundResourceDefinition, describe.DefinitionName(n), "RscDfn", n)
}

// replicated finds the definition whose nodes are to be joined.
func (s *Server) replicated(r *http.Request) (*model.Definition, error) {
	d, err := s.definition(r)
	if err != nil {
		return nil, err
	}
	if !replica.IsReplicated(d) {
		return nil, apierror.New(v1.FailInvalidRequest, "Resource '%s' is not replicated.", d.Name).
			Because("its layers have no DRBD, so there are no nodes that could fall out with each other").
			Fix("See 'resource list' for how it is.").Ref("RscDfn", d.Name)
	}
	return d, nil
}

func (s *Server) doctorOne(r *http.Request) (any, error) {
	d, err := s.definition(r)
	if err != nil {
		return nil, err
	}
	return Diagnose(r.Context(), s.cfg.Satellites, s.cfg.Engine.World(), d), nil
}

const doctorMask = v1.MaskResourceDefinition | v1.MaskModify

func (s *Server) doctorOrder(w http.ResponseWriter, r *http.Request) {
	var in v1.DoctorRequest
	if err := decode(r, &in, false); err != nil {
		s.fail(w, r, err, doctorMask)
		return
	}
	d, err := s.replicated(r)
	if err != nil {
		s.fail(w, r, err, doctorMask)
		return
	}
	found := Diagnose(r.Context(), s.cfg.Satellites, s.cfg.Engine.World(), d)
	rt := routes.Route{Method: r.Method, Mask: doctorMask, Write: func(tx *model.Tx, _ *routes.Request) ([]v1.ApiCallRc, error) {
		return repair.Apply(tx, d, found, in)
	}}
	req := &routes.Request{Query: r.URL.Query()}
	if dryRun(r) {
		s.preview(w, r, rt, req)
		return
	}
	rcs, err := s.commit(r, rt, req)
	if err != nil {
		s.fail(w, r, err, doctorMask)
		return
	}
	s.answer(w, http.StatusOK, doctorMask, rcs)
}
