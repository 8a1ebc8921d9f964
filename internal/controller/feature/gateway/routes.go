package gateway

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Routes returns the endpoints for one kind of target. Package effects serves them, because it has the nodes check each
// change first.
func Routes(kind model.TargetKind) []route.Route {
	p, path := protocolOf(kind), "/api/v2/"+string(kind)
	return []route.Route{
		route.Read("GET "+path, p.list, route.Spec{
			Access:  authz.Readers,
			Summary: "List the targets of this protocol.",
		}),
		route.Write("POST "+path, p.create, route.Spec{
			Access: authz.Operators, Status: 201, Mask: mask | v1.MaskCreate, Response: "GatewayTarget",
			Summary: "Create and start a target.",
		}),
		route.Read("GET "+path+"/{target}", p.get, route.Spec{
			Access:  authz.Readers,
			Summary: "Get a target.",
		}),
		route.Write("PUT "+path+"/{target}", p.modify, route.Spec{
			Access: authz.Operators, Mask: mask | v1.MaskModify, Response: "GatewayTarget",
			Summary: "Change a target.",
		}),
		route.Command("DELETE "+path+"/{target}", p.remove, route.Spec{
			Access: authz.Operators, Mask: mask | v1.MaskDelete, Query: "force", Response: "struct{}",
			Summary: "Delete a target and its data.",
		}),
		route.Command("POST "+path+"/{target}/start", p.start, route.Spec{
			Access: authz.Operators, Mask: mask | v1.MaskModify, Response: "GatewayTarget",
			Summary: "Start a target.",
		}),
		route.Command("POST "+path+"/{target}/stop", p.stop, route.Spec{
			Access: authz.Operators, Mask: mask | v1.MaskModify, Response: "GatewayTarget",
			Summary: "Stop a target.",
		}),
		route.Command("POST "+path+"/{target}/upgrade", p.upgrade, route.Spec{
			Access: authz.Operators, Mask: mask | v1.MaskModify, Response: "GatewayTarget",
			Summary: "Take over a target that LINSTOR Gateway created.",
		}),
		route.Command("POST "+path+"/{target}/revert", p.revert, route.Spec{
			Access: authz.Operators, Mask: mask | v1.MaskModify, ChangesFiles: true, Response: "GatewayTarget",
			Summary: "Return a target to LINSTOR Gateway.",
		}),
		route.Read("GET "+path+"/{target}/{volume}", p.getVolume, route.Spec{
			Access:  authz.Readers,
			Summary: "Get a volume of a target.",
		}),
		route.Write("PUT "+path+"/{target}/{volume}", p.putVolume, route.Spec{
			Access: authz.Operators, Mask: mask | v1.MaskModify, Response: "GatewayVolumeResponse",
			Summary: "Add a volume to a target, or grow one.",
		}),
		route.Command("DELETE "+path+"/{target}/{volume}", p.removeVolume, route.Spec{
			Access: authz.Operators, Mask: mask | v1.MaskModify, Response: "struct{}",
			Summary: "Delete a volume of a target.",
		}),
	}
}

func statusRoutes() []route.Route {
	events := route.EventSource{Initial: initialTargetEvents, Changes: targetEvents}
	return []route.Route{
		route.Read("GET /api/v2/status", apiStatus, route.Spec{
			Access:  authz.Readers,
			Summary: "Check that the gateway API is served.",
		}),
		route.Events("GET /api/v2/events", events, route.Spec{
			Access:  authz.Readers,
			Summary: "Follow changes of targets.",
		}),
	}
}

func apiStatus(*model.World, *route.Request) (map[string]string, error) {
	return map[string]string{"status": "ok"}, nil
}
