package rest

import (
	"context"
	"net/http"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/doctor"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Diagnose inspects all nodes of a resource and returns the problems found.
func Diagnose(ctx context.Context, s Satellites, w *model.World, d *model.Definition) v1.Diagnosis {
	inspections := map[string]doctor.Inspection{}
	for node, in := range link.Inspect(ctx, s.Peer, s.Fence(), d.Name, doctor.NodesToInspect(w, d.Name)) {
		inspection := doctor.Inspection{Response: in.Response}
		if in.Err != nil {
			inspection.Failure = in.Err.Error()
		}
		if _, online := s.Peer(node); in.Err != nil && !online {
			inspection.Failure = describe.OfflineReason(w, node)
		}
		inspections[node] = inspection
	}
	return doctor.Diagnose(w, d, inspections)
}

// isDiagnosable reports whether the doctor can examine a resource definition. A definition that has never had
// a replica has no layers, so there is nothing to examine.
func isDiagnosable(d *model.Definition) bool {
	exists := d.Deleting == nil || d.Rollback != nil
	return exists && len(d.Stack) > 0
}

// diagnoseAll diagnoses all resources. It inspects the nodes only for resources with a reported problem,
// because inspecting every resource would be slow in a large cluster.
func (s *Server) diagnoseAll(r *http.Request) (any, error) {
	w := s.cfg.Engine.World()
	filter := route.NameFilter(&route.Request{Query: r.URL.Query()}, "resources")
	out := []v1.Diagnosis{}
	for d := range w.Definitions.All {
		if !isDiagnosable(d) || !filter.Has(d.Name) {
			continue
		}
		if doctor.LooksHealthy(w, d.Name) {
			out = append(out, doctor.HealthyDiagnosis(w, d))
			continue
		}
		out = append(out, Diagnose(r.Context(), s.cfg.Satellites, w, d))
	}
	return out, nil
}

// findDefinition returns the resource definition named in the request path.
func (s *Server) findDefinition(r *http.Request) (*model.Definition, error) {
	n := r.PathValue("resource")
	if d, ok := s.cfg.Engine.World().Definitions.Get(n); ok {
		return d, nil
	}
	return nil, apicall.NotFound(v1.FailNotFoundResourceDefinition, describe.DefinitionName(n), "RscDfn", n)
}

// findReplicatedDefinition is like findDefinition but rejects a resource that is not replicated.
func (s *Server) findReplicatedDefinition(r *http.Request) (*model.Definition, error) {
	d, err := s.findDefinition(r)
	if err != nil {
		return nil, err
	}
	if !replica.IsReplicated(d) {
		return nil, apierror.New(v1.FailInvalidRequest, "Resource '%s' is not replicated.", d.Name).
			Because("it has no DRBD layer, so there are no replicas that could diverge").
			Fix("Use 'resource list' to see its state.").Ref("RscDfn", d.Name)
	}
	return d, nil
}

func (s *Server) diagnoseResource(r *http.Request) (any, error) {
	d, err := s.findDefinition(r)
	if err != nil {
		return nil, err
	}
	return Diagnose(r.Context(), s.cfg.Satellites, s.cfg.Engine.World(), d), nil
}

const doctorMask = v1.MaskResourceDefinition | v1.MaskModify

func (s *Server) repairResource(w http.ResponseWriter, r *http.Request) {
	var in v1.DoctorRequest
	if err := decode(r, &in, false); err != nil {
		s.fail(w, r, err, doctorMask)
		return
	}
	d, err := s.findReplicatedDefinition(r)
	if err != nil {
		s.fail(w, r, err, doctorMask)
		return
	}
	diagnosis := Diagnose(r.Context(), s.cfg.Satellites, s.cfg.Engine.World(), d)
	rt := route.Route{
		Method: r.Method,
		Mask:   doctorMask,
		Write: func(tx *model.Tx, _ *route.Request) ([]v1.ApiCallRc, error) {
			return doctor.Apply(tx, d, diagnosis, in)
		},
	}
	req := &route.Request{Query: r.URL.Query()}
	if isDryRun(r) {
		s.preview(w, r, rt, req)
		return
	}
	rcs, err := s.commit(r, rt, req)
	if err != nil {
		s.fail(w, r, err, doctorMask)
		return
	}
	s.respondRCs(w, http.StatusOK, doctorMask, rcs)
}
