package node

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/node/maintenance"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func maintenanceRoutes() []route.Route {
	return []route.Route{
		route.Write("POST /v1/nodes/{node}/maintenance/enter", enterMaintenance, route.Spec{
			Name: "Node.EnterMaintenance", Access: authz.Administrators, Mask: v1.MaskModify | v1.MaskNode,
			BodyOptional: true, NoWait: true,
			Summary: "Start to put a node into maintenance mode, if its resources stay available.",
		}),
		route.Write("POST /v1/nodes/{node}/maintenance/exit", exitMaintenance, route.Spec{
			Name: "Node.ExitMaintenance", Access: authz.Administrators, Mask: v1.MaskModify | v1.MaskNode,
			BodyOptional: true, NoWait: true,
			Summary: "End the maintenance mode of a node once its replicas have caught up.",
		}),
	}
}

func enterMaintenance(tx *model.Tx, r *route.Request, in *v1.MaintenanceEnter) ([]v1.ApiCallRc, error) {
	n, err := apicall.FindNode(tx.World, r.Param("node"))
	if err != nil {
		return nil, err
	}
	id, warnings, err := maintenance.Enter(tx, n, *in)
	if err != nil {
		return nil, err
	}
	if id == "" {
		return append(warnings, apicall.Info(v1.InfoNoop, "Node '"+n.Name+"' is in maintenance mode already.")), nil
	}
	return append(maintenanceReply(n, id, "is entering maintenance mode; its services move to other nodes."),
		warnings...), nil
}

func exitMaintenance(tx *model.Tx, r *route.Request, in *v1.MaintenanceExit) ([]v1.ApiCallRc, error) {
	n, err := apicall.FindNode(tx.World, r.Param("node"))
	if err != nil {
		return nil, err
	}
	if n.Maintenance == nil {
		return []v1.ApiCallRc{apicall.Info(v1.InfoNoop, "Node '"+n.Name+"' is not in maintenance mode.")}, nil
	}
	if in.Owner != "" && in.Owner != n.Maintenance.Owner {
		return []v1.ApiCallRc{apicall.Info(v1.InfoNoop,
			"Node '"+n.Name+"' stays in maintenance mode, which has another owner.")}, nil
	}
	id, err := maintenance.Exit(tx, n, *in)
	if err != nil {
		return nil, err
	}
	return maintenanceReply(n, id, "is leaving maintenance mode."), nil
}

func maintenanceReply(n *model.Node, operation, predicate string) []v1.ApiCallRc {
	return []v1.ApiCallRc{{RetCode: v1.Modified, Message: "Node '" + n.Name + "' " + predicate,
		ObjRefs: map[string]string{"Node": n.Name, v1.RefOperation: operation}}}
}
