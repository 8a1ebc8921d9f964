// Package effects inspects DRBD on the nodes for a diagnosis, and starts the automatic repairs.
package effects

import (
	"context"
	"sync"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/doctor"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/controller/operation/runtime"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Service holds the dependencies of the effects.
type Service struct {
	*runtime.Env
	// repairs holds a repairBackoff by resource key.
	repairs sync.Map
}

// Effects returns what the service registers.
func (s *Service) Effects() feature.Effects {
	return feature.Effects{
		Title:  doctor.Title,
		Routes: s.routes(),
		Timers: []operation.Timer{
			{Name: "automatic repair", PerResource: operation.CheckInterval, Run: s.checkResource},
		},
	}
}

func (s *Service) routes() []route.Route {
	return []route.Route{
		route.Fetch("GET /v1/doctor", s.diagnoseAll, route.Spec{
			Access: authz.Readers, Query: "resources",
			Summary: "Diagnose the replication of resources.",
		}),
		route.Fetch("GET /v1/resource-definitions/{resource}/doctor", s.diagnoseResource, route.Spec{
			Name: "Doctor.Get", Access: authz.Readers,
			Summary: "Diagnose the replication of one resource.",
		}),
		route.Act("PUT /v1/resource-definitions/{resource}/doctor", s.repairResource, route.Spec{
			Name: "Doctor.Repair", Access: authz.Tenants, NotFor: authz.Platform,
			Mask:    v1.MaskResourceDefinition | v1.MaskModify,
			Summary: "Repair the replication of a resource, for example after a split brain.",
		}),
	}
}

// diagnose inspects all nodes of a resource and returns the problems found.
func (s *Service) diagnose(ctx context.Context, w *model.World, d *model.Definition) v1.Diagnosis {
	inspections := map[string]doctor.Inspection{}
	for node, in := range link.Inspect(ctx, s.Satellites.Peer, s.Satellites.Fence(), d.Name,
		doctor.NodesToInspect(w, d.Name)) {
		inspection := doctor.Inspection{Response: in.Response}
		if in.Err != nil {
			inspection.Failure = in.Err.Error()
		}
		if _, online := s.Satellites.Peer(node); in.Err != nil && !online {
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
func (s *Service) diagnoseAll(ctx context.Context, r *route.Request) ([]v1.Diagnosis, error) {
	w := s.World()
	filter := route.NameFilter(r, "resources")
	out := []v1.Diagnosis{}
	for d := range w.Definitions.All {
		if !isDiagnosable(d) || !filter.Has(d.Name) {
			continue
		}
		if doctor.LooksHealthy(w, d.Name) {
			out = append(out, doctor.HealthyDiagnosis(w, d))
			continue
		}
		out = append(out, s.diagnose(ctx, w, d))
	}
	return out, nil
}

func (s *Service) diagnoseResource(ctx context.Context, r *route.Request) (v1.Diagnosis, error) {
	d, err := apicall.FindDefinition(s.World(), r.Param("resource"))
	if err != nil {
		return v1.Diagnosis{}, err
	}
	return s.diagnose(ctx, s.World(), d), nil
}

// findReplicatedDefinition returns the resource in the path, unless it is not replicated.
func (s *Service) findReplicatedDefinition(r *route.Request) (*model.Definition, error) {
	d, err := apicall.FindDefinition(s.World(), r.Param("resource"))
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

func (s *Service) repairResource(ctx context.Context, r *route.Request, in *v1.DoctorRequest) (v1.Plan, error) {
	d, err := s.findReplicatedDefinition(r)
	if err != nil {
		return v1.Plan{}, err
	}
	diagnosis := s.diagnose(ctx, s.World(), d)
	return s.Requests.Submit(ctx, r, func(tx *model.Tx, _ *route.Request) ([]v1.ApiCallRc, error) {
		return doctor.Apply(tx, d, diagnosis, *in)
	})
}
