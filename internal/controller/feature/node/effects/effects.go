// Package effects serves the requests about nodes that need their satellites: joining, leaving and unused disks.
package effects

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/feature"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/node"
	trasheffects "github.com/holdfast-storage/holdfast/internal/controller/feature/trash/effects"
	"github.com/holdfast-storage/holdfast/internal/controller/operation/runtime"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
)

// Service holds the dependencies of the effects.
type Service struct {
	*runtime.Env
	// CreateJoinToken creates a join token for a node. RequireJoinToken means that new satellites need a token.
	CreateJoinToken  func(node string) (string, error)
	RequireJoinToken bool
	Trash            *trasheffects.Service
}

// Effects returns what the service registers.
func (s *Service) Effects() feature.Effects {
	return feature.Effects{
		Title:  node.Title,
		Routes: s.routes(),
	}
}

func (s *Service) routes() []route.Route {
	return []route.Route{
		route.Act("POST /v1/nodes/{node}/join-token", s.createJoinToken, route.Spec{
			Name: "Node.JoinToken", Access: authz.Administrators, Mask: v1.MaskNode | v1.MaskModify,
			Summary: "Create a join token for a node.",
		}),
		route.Act("PUT /v1/nodes/{node}/leave", s.leaveCluster, route.Spec{
			Name: "Node.Leave", Access: authz.Administrators, Mask: v1.MaskNode | v1.MaskDelete,
			Summary: "Release a satellite from the cluster and delete its node.",
		}),
		route.Act("PUT /v1/nodes/{node}/reconnect", s.reconnect, route.Spec{
			Name: "Node.Reconnect", Access: authz.Administrators, Mask: v1.MaskNode | v1.MaskModify,
			Summary: "Connect to a satellite again.",
		}),
		route.Fetch("GET /v1/physical-storage", s.listAllDevices, route.Spec{
			Name: "PhysicalStorage.List", Access: authz.Readers, Query: "offset limit",
			Summary: "List the unused disks of all nodes.",
		}),
		route.Fetch("GET /v1/physical-storage/{node}", s.listNodeDevices, route.Spec{
			Name: "PhysicalStorage.ListNode", Access: authz.Readers,
			Summary: "List the unused disks of a node.",
		}),
		route.Act("POST /v1/physical-storage/{node}", s.createDevicePool, route.Spec{
			Name: "PhysicalStorage.Create", Access: authz.Administrators, Status: 201,
			Mask:    v1.MaskPhysicalDevice | v1.MaskCreate,
			Summary: "Create an LVM or ZFS pool on unused disks.",
		}),
	}
}
