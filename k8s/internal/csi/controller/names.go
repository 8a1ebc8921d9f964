package controller

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-storage/holdfast/client"
)

// checkNameAvailable rejects a volume that is named after its claim if that name already refers to other
// data. Tenants choose the names of claims, and different claims can collide: db-1 in the namespace shop and
// 1 in the namespace shop-db both map to shop-db-1.
func (s *Server) checkNameAvailable(ctx context.Context, spec volumeSpec, requestedName string) error {
	if !spec.class.NameByClaim {
		return nil
	}
	rd, err := s.cfg.Client.ResourceDefinitions.Get(ctx, spec.id)
	if client.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return rpcError(err, "cannot get volume %s", spec.id)
	}
	if rd.Props[propClaimNamespace] != spec.class.ClaimNamespace || rd.Props[propClaim] != spec.class.ClaimName {
		return status.Errorf(codes.AlreadyExists, "parameter usePvcName: volume %s was not created for this claim, "+
			"so its data is left untouched; choose another name for the claim", spec.id)
	}
	if s.cfg.Kube == nil {
		return nil
	}
	// A claim that is deleted and immediately recreated would get a volume that Kubernetes is about to
	// delete.
	volumes, err := s.cfg.Kube.Volumes(ctx, spec.id)
	if err != nil {
		return status.Errorf(codes.Unavailable, "cannot list the persistent volumes of volume %s: %v", spec.id, err)
	}
	for _, pv := range volumes {
		if pv.Name != requestedName && pv.ReclaimPolicy == "Delete" {
			return status.Errorf(codes.FailedPrecondition,
				"parameter usePvcName: volume %s will be deleted with persistent volume %s of an earlier claim; "+
					"Kubernetes will retry after the deletion", spec.id, pv.Name)
		}
	}
	return nil
}
