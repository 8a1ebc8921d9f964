package scrub

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func routes() []route.Route {
	return []route.Route{
		route.Read("GET /v1/view/scrubs", list, route.Spec{
			Name: "Scrub.List", Access: authz.Readers, Query: "offset limit",
			Summary: "List the running and the last scrub of each replicated resource.",
		}),
		route.Read("GET /v1/resource-definitions/{resource}/scrub", get, route.Spec{
			Name: "Scrub.Get", Access: authz.Readers,
			Summary: "Get the running and the last scrub of a resource.",
		}),
		route.Write("POST /v1/resource-definitions/{resource}/scrub", start, route.Spec{
			Access: authz.Operators, Mask: v1.MaskModify | v1.MaskResourceDefinition, BodyOptional: true,
			NoWait:  true,
			Summary: "Start to compare the replicas of a resource, and repair differences.",
		}),
		route.Command("DELETE /v1/resource-definitions/{resource}/scrub", cancel, route.Spec{
			Name: "Scrub.Cancel", Access: authz.Operators, Mask: v1.MaskModify | v1.MaskResourceDefinition,
			NoWait:  true,
			Summary: "Cancel the scrub of a resource.",
		}),
	}
}

func list(w *model.World, r *route.Request) ([]v1.ScrubStatus, error) {
	out := []v1.ScrubStatus{}
	for d := range w.Definitions.All {
		if replica.IsReplicated(d) && d.Deleting == nil {
			out = append(out, StatusOf(w, d))
		}
	}
	return route.Page(r, out), nil
}

func get(w *model.World, r *route.Request) (v1.ScrubStatus, error) {
	d, err := apicall.FindDefinition(w, r.Param("resource"))
	if err != nil {
		return v1.ScrubStatus{}, err
	}
	return StatusOf(w, d), nil
}

func start(tx *model.Tx, r *route.Request, in *v1.ScrubRequest) ([]v1.ApiCallRc, error) {
	d, err := apicall.FindDefinition(tx.World, r.Param("resource"))
	if err != nil {
		return nil, err
	}
	s, err := Start(tx, d, *in)
	if err != nil {
		return nil, err
	}
	rc := v1.ApiCallRc{RetCode: v1.Modified, ObjRefs: map[string]string{v1.RefOperation: s.Operation, "RscDfn": d.Name},
		Message: "The replicas of resource '" + d.Name + "' on " + describe.List(s.Nodes) + " will be compared."}
	switch {
	case s.Request.Keep != "":
		rc.Details = "A replica that differs is resynced from " + s.Request.Keep + "."
	case s.Request.NoRepair || len(s.Nodes) == 2:
		rc.Details = "Differences are reported, but not repaired."
	default:
		rc.Details = "A replica that differs from the majority is resynced."
	}
	return []v1.ApiCallRc{rc}, nil
}

func cancel(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	d, err := apicall.FindDefinition(tx.World, r.Param("resource"))
	if err != nil {
		return nil, err
	}
	running := StatusOf(tx.World, d).Running
	if running == nil {
		return []v1.ApiCallRc{apicall.Info(v1.InfoNoop, "Resource '"+d.Name+"' is not being scrubbed.")}, nil
	}
	op, _ := tx.Operations.Get(running.ID)
	rc := apicall.Info(v1.Modified, "The scrub of resource '"+d.Name+"' is canceled.")
	rc.Details = "DRBD finishes a resync that has already started."
	return []v1.ApiCallRc{rc}, Kind().RequestCancel(tx, op)
}
