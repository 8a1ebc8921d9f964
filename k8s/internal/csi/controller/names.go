package controller

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-storage/holdfast/client"
)

// nameIsFree refuses a volume that is named after its claim while that name means other data. Tenants choose
// these names, and the claims shop/db-1 and shop-db/1 give the same.
func (s *Server) nameIsFree(ctx context.Context, o order, requested string) error {
	if !o.class.NameByClaim {
		return nil
	}
	rd, err := s.cfg.Client.ResourceDefinitions.Get(ctx, o.id)
	if client.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return failed(err, "look for volume %s", o.id)
	}
	if rd.Props[propClaimSpace] != o.class.ClaimNamespace || rd.Props[propClaim] != o.class.ClaimName {
		return status.Errorf(codes.AlreadyExists, "parameter usePvcName: volume %s was not made for this claim, so its data is left alone; give the claim another name", o.id)
	}
	if s.cfg.Kube == nil {
		return nil
	}
	// A claim that is made anew at once would get a volume that Kubernetes is about to delete.
	volumes, err := s.cfg.Kube.Volumes(ctx, o.id)
	if err != nil {
		return status.Errorf(codes.Unavailable, "look for the persistent volumes of volume %s: %v", o.id, err)
	}
	for _, pv := range volumes {
		if pv.Name != requested && pv.Policy == "Delete" {
			return status.Errorf(codes.FailedPrecondition, "parameter usePvcName: volume %s goes with persistent volume %s of an earlier claim; Kubernetes tries again when that is deleted", o.id, pv.Name)
		}
	}
	return nil
}
