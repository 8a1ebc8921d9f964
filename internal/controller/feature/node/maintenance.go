package node

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/node/maintenance"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// MaintenanceRoutes returns the endpoints that enter and exit the maintenance mode.
func MaintenanceRoutes() []route.Route {
	const path, mask = "/nodes/{node}/maintenance/", v1.MaskModify | v1.MaskNode
	return []route.Route{
		{Method: "POST", Path: path + "enter", Mask: mask, Body: route.New[v1.MaintenanceEnter], BodyOptional: true,
			Write: enterMaintenance, NoWait: true},
		{Method: "POST", Path: path + "exit", Mask: mask, Body: route.New[v1.MaintenanceExit], BodyOptional: true,
			Write: exitMaintenance, NoWait: true},
	}
}

func enterMaintenance(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	n, err := apicall.FindNode(tx.World, r.Param("node"))
	if err != nil {
		return nil, err
	}
	id, warnings, err := maintenance.Enter(tx, n, *r.Body.(*v1.MaintenanceEnter))
	if err != nil {
		return nil, err
	}
	return append(maintenanceReply(n, id, "is entering maintenance mode; its services move to other nodes."),
		warnings...), nil
}

func exitMaintenance(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	n, err := apicall.FindNode(tx.World, r.Param("node"))
	if err != nil {
		return nil, err
	}
	if n.Maintenance == nil {
		return []v1.ApiCallRc{apicall.Info(v1.InfoNoop, "Node '"+n.Name+"' is not in maintenance mode.")}, nil
	}
	id, err := maintenance.Exit(tx, n, *r.Body.(*v1.MaintenanceExit))
	if err != nil {
		return nil, err
	}
	return maintenanceReply(n, id, "is leaving maintenance mode."), nil
}

func maintenanceReply(n *model.Node, operation, predicate string) []v1.ApiCallRc {
	return []v1.ApiCallRc{{RetCode: v1.Modified, Message: "Node '" + n.Name + "' " + predicate,
		ObjRefs: map[string]string{"Node": n.Name, v1.RefOperation: operation}}}
}
